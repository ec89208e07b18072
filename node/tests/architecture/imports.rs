//! Finds the paths by which a Rust source file refers to the rest of its crate.

/// The paths that start with `crate` or `super`, in `use` declarations or anywhere else in the
/// code. Each is returned from the crate's root, as in `shard::decision::Decision`. `module` is the
/// file's own path.
pub fn paths_within_crate(source: &str, module: &[&str]) -> Vec<String> {
    let tokens = tokens(source);
    let mut paths = Vec::new();
    // The name of each open block that is an inline module, and `None` for other blocks.
    let mut blocks = Vec::new();
    let mut rest = &tokens[..];

    loop {
        match rest {
            [] => return paths,
            ["mod", name, "{", after @ ..] => {
                blocks.push(Some(*name));
                rest = after;
            }
            ["crate" | "super", "::" | "as", ..] => {
                let here = module.iter().chain(blocks.iter().flatten()).copied().collect();
                rest = read_tree(rest, here, &mut paths);
            }
            [token, after @ ..] => {
                match *token {
                    "{" => blocks.push(None),
                    "}" => blocks.truncate(blocks.len().saturating_sub(1)),
                    _ => {}
                }
                rest = after;
            }
        }
    }
}

/// Reads a path or a group of paths that continues `path`, and returns the tokens after it.
fn read_tree<'a>(
    mut tokens: &'a [&'a str],
    mut path: Vec<&'a str>,
    found: &mut Vec<String>,
) -> &'a [&'a str] {
    while let [segment, after @ ..] = tokens {
        match *segment {
            "{" => return read_group(after, &path, found),
            "<" => break,
            "crate" => path.clear(),
            "super" => path.truncate(path.len().saturating_sub(1)),
            "self" => {}
            name => path.push(name),
        }

        tokens = after;
        let ["::", next @ ..] = tokens else { break };
        tokens = next;
    }

    found.push(path.join("::"));
    tokens
}

/// Reads the members of a group up to its closing brace, and returns the tokens after that.
fn read_group<'a>(
    mut tokens: &'a [&'a str],
    prefix: &[&'a str],
    found: &mut Vec<String>,
) -> &'a [&'a str] {
    loop {
        tokens = match tokens {
            [] => return tokens,
            ["}", after @ ..] => return after,
            [",", after @ ..] | ["as", _, after @ ..] => after,
            member => read_tree(member, prefix.to_vec(), found),
        };
    }
}

/// Splits code into words and punctuation, without its comments and literal texts.
fn tokens(mut source: &str) -> Vec<&str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut tokens = Vec::new();
    while let Some(first) = source.chars().next() {
        if let Some(after) = skip_comment(source).or_else(|| skip_literal(source)) {
            source = after;
            continue;
        }

        let length = match first {
            ':' if source.starts_with("::") => 2,
            _ if is_word(first) => source.find(|c| !is_word(c)).unwrap_or(source.len()),
            _ => first.len_utf8(),
        };
        let (token, after) = source.split_at(length);
        if !first.is_whitespace() {
            tokens.push(token);
        }
        source = after;
    }
    tokens
}

/// The code after the comment that `source` starts with, if it starts with one.
fn skip_comment(source: &str) -> Option<&str> {
    let end = match source.get(..2)? {
        "//" => "\n",
        "/*" => "*/",
        _ => return None,
    };
    Some(source.split_once(end).map_or("", |(_, after)| after))
}

/// The code after the string or character that `source` starts with, if it starts with one.
fn skip_literal(source: &str) -> Option<&str> {
    if let Some(raw) = source.strip_prefix('r').or_else(|| source.strip_prefix("br")) {
        let quoted = raw.trim_start_matches('#');
        let end = format!("\"{}", &raw[..raw.len() - quoted.len()]);
        return Some(quoted.strip_prefix('"')?.split_once(&end)?.1);
    }

    let mut characters = source.chars();
    let quote = characters.next().filter(|first| ['"', '\''].contains(first))?;
    let is_lifetime = quote == '\''
        && !characters.as_str().starts_with('\\')
        && characters.clone().nth(1) != Some('\'');
    if is_lifetime {
        return None;
    }

    while let Some(character) = characters.next() {
        if character == quote {
            break;
        }
        if character == '\\' {
            characters.next();
        }
    }
    Some(characters.as_str())
}

#[test]
fn every_form_of_import_is_found() {
    for (source, expected) in [
        ("use crate::a::B;", vec!["a::B"]),
        ("pub use crate::a::B as C;", vec!["a::B"]),
        ("use crate::{a, b::{self, C as D, e::*},\n};", vec!["a", "b", "b::C", "b::e::*"]),
        ("use {crate::a, std::fmt, super::b};", vec!["a", "shard::b"]),
        ("fn f() { crate::a::g::<crate::b::C>(); }", vec!["a::g", "b::C"]),
        ("macro_rules! m { () => { $crate::a::g() } }", vec!["a::g"]),
        ("use super::super::a::B;", vec!["a::B"]),
        ("use self::super::super::{a, b};", vec!["a", "b"]),
        ("mod tests { fn f() {} use super::a; } use super::b;", vec!["shard::env::a", "shard::b"]),
        ("use crate::*; use crate as root;", vec!["*", ""]),
    ] {
        assert_eq!(paths_within_crate(source, &["shard", "env"]), expected, "{source}");
    }
}

#[test]
fn comments_and_literals_are_not_imports_and_hide_none() {
    for source in [
        "/// See [`crate::a`].\n",
        "/* crate::a */",
        r#""crate::a \" // \\""#,
        r##"br#"crate::a " \"#"##,
        r#"['"', '\'', '{']"#,
        "pub(crate) fn f<'a>(text: &'a str) {}",
    ] {
        let source = format!("{source} use crate::b;");
        assert_eq!(paths_within_crate(&source, &["shard"]), ["b"], "{source}");
    }
}
