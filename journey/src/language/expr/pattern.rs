//! Compiles the pattern of `matches`.
//!
//! CEL prescribes RE2 syntax. The `regex` crate reads nearly the same syntax, but its `\w`, `\d`,
//! `\s` and `\b` cover all of Unicode, so they match more than the author expects and make short
//! patterns too large. Patterns are therefore translated before they are compiled. `.`, `\p{…}` and
//! literals are Unicode in both dialects.

use super::allowance;
use crate::problem::shorten;
use regex_automata::meta::{BuildError, Regex};
use regex_automata::util::syntax;

/// The maximum size of a compiled pattern, in bytes.
const MAX_COMPILED_PATTERN_BYTES: usize = 256 * 1024;
/// How deeply a pattern may nest: 32 levels, and 4 that the translation from RE2 may add.
const MAX_NESTING: u32 = 36;

/// A compiled pattern. It uses the `regex` crate's underlying engine, because only the engine
/// reports its memory usage.
#[derive(Debug)]
pub(super) struct Pattern {
    regex: Regex,
    /// The pattern's first run of ordinary characters.
    first_literal: String,
}

impl Pattern {
    /// Compiles an RE2 pattern, or says what is wrong with it.
    pub fn compile(pattern: &str) -> Result<Pattern, String> {
        let regex = build_regex(&translate_from_re2(pattern))?
            .map_err(|error| explain_pattern_error(pattern, &error))?;
        Ok(Pattern { regex, first_literal: first_literal(pattern) })
    }

    /// A text that matches, if the pattern is as simple as those that the console writes.
    pub fn example(&self) -> Option<&str> {
        Some(self.first_literal.as_str()).filter(|text| self.is_match(text))
    }

    pub fn is_match(&self, text: &str) -> bool {
        self.regex.is_match(text)
    }
}

fn first_literal(pattern: &str) -> String {
    let mut characters = pattern.trim_start_matches("(?i)").trim_start_matches(['^', '(']).chars();
    let mut literal = String::new();
    while let Some(character) = characters.next() {
        match character {
            '|' | ')' | '$' => break,
            '\\' => literal.extend(characters.next()),
            _ => literal.push(character),
        }
    }
    literal
}

fn explain_pattern_error(pattern: &str, error: &BuildError) -> String {
    let pattern = shorten(pattern);
    let Some(error) = error.syntax_error() else {
        return format!(
            "the regular expression `{pattern}` is too large; replace counted repetitions such as `{{2,40}}` with `+` \
             and check the length with `size(…)`"
        );
    };
    // The last line has the reason; the lines before it quote the translated pattern.
    let text = error.to_string();
    let reason = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
    format!("`{pattern}` is not a valid regular expression: {reason}")
}

/// Compiles a regex and charges it to the definition's allowance, even if compilation fails. The
/// outer error means that the allowance has run out.
fn build_regex(pattern: &str) -> Result<Result<Regex, BuildError>, String> {
    let limits = Regex::config()
        .nfa_size_limit(Some(MAX_COMPILED_PATTERN_BYTES))
        .hybrid_cache_capacity(MAX_COMPILED_PATTERN_BYTES);
    let built = Regex::builder()
        .configure(limits)
        .syntax(syntax::Config::new().nest_limit(MAX_NESTING))
        .build(pattern);
    allowance::spend(0, built.as_ref().map_or(MAX_COMPILED_PATTERN_BYTES, Regex::memory_usage))?;
    Ok(built)
}

/// RE2's meaning of a class escape. The `regex` crate nests classes, so these also work inside
/// `[…]`.
fn ascii_class(escape: char) -> Option<&'static str> {
    Some(match escape {
        'd' => "[0-9]",
        'D' => "[^0-9]",
        'w' => "[0-9A-Za-z_]",
        'W' => "[^0-9A-Za-z_]",
        's' => r"[\t\n\f\r\x20]",
        'S' => r"[^\t\n\f\r\x20]",
        _ => return None,
    })
}

/// Rewrites an RE2 pattern so that the `regex` crate gives it the same meaning.
fn translate_from_re2(pattern: &str) -> String {
    let mut out = String::with_capacity(pattern.len());
    let mut rest = pattern;
    let mut open_classes = 0_usize;
    while let Some(next) = take_char(&mut rest) {
        match next {
            '\\' => translate_escape(&mut rest, open_classes > 0, &mut out),
            '[' => {
                open_classes += 1;
                out.push('[');
                // A `]` at the start of a class is a literal.
                for opening in ['^', ']'] {
                    if let Some(after) = rest.strip_prefix(opening) {
                        out.push(opening);
                        rest = after;
                    }
                }
            }
            ']' => {
                open_classes = open_classes.saturating_sub(1);
                out.push(']');
            }
            // In `[.-\w]` the hyphen must not form a range with the `[` that replaces `\w`.
            '-' if open_classes > 0 && starts_with_class(rest) && !out.ends_with('-') => {
                out.push_str(r"\-");
            }
            other => out.push(other),
        }
    }
    out
}

/// Translates the escape whose backslash has just been read.
fn translate_escape(rest: &mut &str, in_class: bool, out: &mut String) {
    let Some(escape) = take_char(rest) else {
        return out.push('\\');
    };
    if let Some(class) = ascii_class(escape) {
        return out.push_str(class);
    }
    match escape {
        'b' | 'B' if !in_class => {
            let named = ["{start}", "{end}", "{start-half}", "{end-half}"];
            let name = named.into_iter().find(|name| rest.starts_with(name)).unwrap_or_default();
            *rest = &rest[name.len()..];
            out.extend(["(?-u:\\", if escape == 'b' { "b" } else { "B" }, name, ")"]);
        }
        'Q' if !in_class => {
            let (literal, after) = rest.split_once(r"\E").unwrap_or((*rest, ""));
            out.push_str(&regex::escape(literal));
            *rest = after;
        }
        // `\<` and `\>` are literals in RE2, but word boundaries in the `regex` crate.
        '<' => out.push_str(r"\x3C"),
        '>' => out.push_str(r"\x3E"),
        '-' => out.push_str(r"\x2D"),
        other => out.extend(['\\', other]),
    }
}

fn starts_with_class(text: &str) -> bool {
    text.strip_prefix('\\').and_then(|rest| rest.chars().next()).and_then(ascii_class).is_some()
}

fn take_char(text: &mut &str) -> Option<char> {
    let mut chars = text.chars();
    let first = chars.next();
    *text = chars.as_str();
    first
}
