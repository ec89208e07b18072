//! Splits a template into tokens. It applies whitespace control, drops comments and expands
//! `{% liquid %}`.

use super::values::is_space;
use super::{MAX_TAGS, ParseError, scan};
use crate::language::template::find_closing_braces;
use crate::problem::shorten;
use std::ops::Range;

/// The name of the synthetic tag that marks the end of a `{% liquid %}` block. No real tag can have
/// this name.
pub(super) const LIQUID_BLOCK_END: &str = "%}";

#[derive(Clone, Copy, PartialEq)]
pub(super) enum TokenKind<'s> {
    Text,
    Raw,
    Output,
    Tag(&'s str),
}

#[derive(Clone, Copy)]
pub(super) struct Token<'s> {
    pub at: usize,
    pub kind: TokenKind<'s>,
    /// The token's content without delimiters and, for a tag, without its name.
    pub content: &'s str,
}

impl<'s> Token<'s> {
    fn tag(at: usize, text: &'s str) -> Token<'s> {
        let text = text.trim();
        let rest = text
            .strip_prefix('#')
            .unwrap_or_else(|| text.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_'));
        Token { at, kind: TokenKind::Tag(&text[..text.len() - rest.len()]), content: rest.trim() }
    }

    pub fn source_text(&self) -> String {
        match (self.kind, self.content) {
            (TokenKind::Text | TokenKind::Raw, text) => text.to_owned(),
            (TokenKind::Output, content) => format!("{{{{ {content} }}}}"),
            (TokenKind::Tag(name), "") => format!("{{% {name} %}}"),
            (TokenKind::Tag(name), content) => format!("{{% {name} {content} %}}"),
        }
    }

    pub fn error(&self, why: impl AsRef<str>) -> ParseError {
        let content = &shorten(self.content);
        (self.at, format!("`{}` {}", Token { content, ..*self }.source_text(), why.as_ref()))
    }

    pub fn unclosed_error(&self, name: &str) -> ParseError {
        self.error(format!("is never closed; add `{{% end{name} %}}`"))
    }

    pub fn expect_no_arguments(&self) -> Result<(), ParseError> {
        match self.kind {
            _ if self.content.is_empty() => Ok(()),
            TokenKind::Tag("else") => Err(self.error("takes no condition; write `{% elsif … %}`")),
            _ => Err(self.error("takes no arguments; remove them")),
        }
    }
}

struct Lexer<'s> {
    source: &'s str,
    at: usize,
    /// Whether the last tag ended with a hyphen.
    trims_next: bool,
    tokens: Vec<Token<'s>>,
}

/// Splits a template into tokens. Without `whitespace_control`, the hyphen in `{{-x}}` is a minus
/// sign.
pub(super) fn tokens(source: &str, whitespace_control: bool) -> Result<Vec<Token<'_>>, ParseError> {
    let mut lexer = Lexer { source, at: 0, trims_next: false, tokens: Vec::new() };
    loop {
        let next = lexer.next_opening();
        let end = next.unwrap_or(source.len());
        let mut content = &source[lexer.at..end];
        if lexer.trims_next {
            content = content.trim_start_matches(is_space);
        }
        let at = end - content.len();
        let trims = whitespace_control && source.as_bytes().get(end + 2) == Some(&b'-');
        if trims {
            content = content.trim_end_matches(is_space);
        }
        if !content.is_empty() {
            lexer.tokens.push(Token { at, kind: TokenKind::Text, content });
        }

        match next {
            None => break,
            Some(at) if source[at..].starts_with("{{") => lexer.lex_output(at, trims)?,
            Some(at) => lexer.lex_tag(at)?,
        }
    }

    let mut tags = lexer.tokens.iter().filter(|token| token.kind != TokenKind::Text);
    match tags.nth(MAX_TAGS) {
        Some(token) => {
            Err((token.at, format!("has more than {MAX_TAGS} tags; use a loop for repeated parts")))
        }
        None => Ok(lexer.tokens),
    }
}

/// The byte ranges of the tags and outputs, up to the first that is not valid.
pub(in crate::language::template) fn markup_ranges(source: &str) -> Vec<Range<usize>> {
    let mut lexer = Lexer { source, at: 0, trims_next: false, tokens: Vec::new() };
    let ranges = std::iter::from_fn(|| {
        let start = lexer.next_opening()?;
        if source[start..].starts_with("{{") {
            lexer.lex_output(start, false).ok()?;
        } else {
            lexer.lex_tag(start).ok()?;
        }
        Some(start..lexer.at)
    });
    ranges.collect()
}

impl<'s> Lexer<'s> {
    fn next_opening(&self) -> Option<usize> {
        self.source[self.at..]
            .match_indices('{')
            .map(|(at, _)| self.at + at)
            .find(|at| self.source[at + 1..].starts_with(['{', '%']))
    }

    /// Moves past a tag or output, and returns its content.
    fn consume_delimited(&mut self, start: usize, length: usize) -> &'s str {
        let content = &self.source[start..start + length];
        self.at = start + length + 2;
        self.trims_next = content.ends_with('-');
        content.strip_suffix('-').unwrap_or(content)
    }

    fn lex_output(&mut self, at: usize, trims: bool) -> Result<(), ParseError> {
        let start = at + 2 + usize::from(trims);
        let rest = &self.source[start..];
        // The first `}}` closes the output, unless it is in a string or a map of a journey
        // expression.
        let is_outside = |end: &usize| {
            !rest[..*end].contains('{')
                && scan::top_level_offsets(&rest[..=*end]).any(|at| at == *end)
        };
        let Some(length) = rest.find("}}").filter(is_outside).or_else(|| find_closing_braces(rest))
        else {
            return Err((
                at,
                "has `{{` without `}}` after it; check its quotes and braces".to_owned(),
            ));
        };
        let content = self.consume_delimited(start, length).trim();
        self.tokens.push(Token { at, kind: TokenKind::Output, content });
        Ok(())
    }

    fn read_tag(&mut self, at: usize) -> Result<Token<'s>, ParseError> {
        let Some(length) = self.source[at + 2..].find("%}") else {
            return Err((at, "has `{%` without `%}` after it; close the tag, or write `{{ \"{%\" }}` to print it".to_owned()));
        };
        let text = self.consume_delimited(at + 2, length);
        Ok(Token::tag(at, text.strip_prefix('-').unwrap_or(text)))
    }

    fn lex_tag(&mut self, at: usize) -> Result<(), ParseError> {
        let token = self.read_tag(at)?;
        match token.kind {
            TokenKind::Tag("raw") => {
                let content = self.read_verbatim(token, "raw")?;
                self.tokens.push(Token { at, kind: TokenKind::Raw, content });
            }
            TokenKind::Tag("doc") => {
                if find_tag(self.read_verbatim(token, "doc")?, "doc").is_some() {
                    return Err(token.error("cannot be nested; use `{% comment %}`"));
                }
            }
            TokenKind::Tag("comment") => self.skip_comment(token)?,
            TokenKind::Tag("#") => {
                let mut lines = token.content.lines().skip(1).map(str::trim);
                if lines.any(|line| !line.is_empty() && !line.starts_with('#')) {
                    return Err(token.error("needs `#` at the start of every line"));
                }
            }
            TokenKind::Tag("liquid") => self.read_liquid_block(token)?,
            _ => self.tokens.push(token),
        }
        Ok(())
    }

    /// The unparsed text up to a block's end tag.
    fn read_verbatim(&mut self, open: Token<'s>, name: &str) -> Result<&'s str, ParseError> {
        open.expect_no_arguments()?;
        let rest = &self.source[self.at..];
        let length =
            find_tag(rest, &format!("end{name}")).ok_or_else(|| open.unclosed_error(name))?;
        self.read_tag(self.at + length)?;
        Ok(&rest[..length])
    }

    fn skip_comment(&mut self, open: Token<'s>) -> Result<(), ParseError> {
        let unclosed = || open.unclosed_error("comment");
        let mut depth = 1;
        while depth > 0 {
            let at = self.next_opening().ok_or_else(unclosed)?;
            if self.source[at..].starts_with("{{") {
                self.at = at + self.source[at..].find('}').ok_or_else(unclosed)?;
                continue;
            }
            let token = self.read_tag(at)?;
            match token.kind {
                TokenKind::Tag("comment") => depth += 1,
                TokenKind::Tag("endcomment") => depth -= 1,
                TokenKind::Tag("raw") => _ = self.read_verbatim(token, "raw")?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Each line of `{% liquid %}` is a tag.
    fn read_liquid_block(&mut self, open: Token<'s>) -> Result<(), ParseError> {
        let mut at = open.at + self.source[open.at..self.at].rfind(open.content).unwrap_or(0);
        let mut comments = 0;
        self.tokens.push(Token { content: "", ..open });
        for line in open.content.split('\n') {
            let mut token = Token::tag(at, line);
            at += line.len() + 1;
            let is_nested = token.kind == TokenKind::Tag("liquid");
            while token.kind == TokenKind::Tag("liquid") {
                token = Token::tag(token.at, token.content);
            }

            match token.kind {
                TokenKind::Tag("comment") => comments += 1,
                TokenKind::Tag("endcomment") if comments > 0 => comments -= 1,
                _ if comments > 0 => {}
                TokenKind::Tag("#") => {}
                TokenKind::Tag("") if token.content.is_empty() => {}
                _ if is_nested => self.tokens.extend([
                    Token { content: "", ..open },
                    token,
                    liquid_block_end(token.at),
                ]),
                _ => self.tokens.push(token),
            }
        }

        if comments > 0 {
            return Err(open.error("has a comment that is never closed; add `endcomment`"));
        }
        self.tokens.push(liquid_block_end(open.at));
        Ok(())
    }
}

fn liquid_block_end<'s>(at: usize) -> Token<'s> {
    Token { at, kind: TokenKind::Tag(LIQUID_BLOCK_END), content: "" }
}

fn find_tag(text: &str, name: &str) -> Option<usize> {
    text.match_indices("{%").map(|(at, _)| at).find(|at| {
        let rest = text[at + 2..].trim_start_matches('-').trim_start().strip_prefix(name);
        rest.is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
    })
}
