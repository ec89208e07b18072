//! Decodes HTML character references: `&amp;`, `&#39;`, `&#x27;` and all other named ones.

use pulldown_cmark::{Event, Parser};

/// The characters for the references `&#128;` to `&#159;`, which HTML reads as Windows-1252.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
/// The most common named references. They are looked up here to avoid starting the Markdown parser
/// for each one.
const ESCAPES: [(&str, char); 4] = [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"')];

/// Decodes a text or an attribute's value. As in browsers, `&copy=1` in a URL is not a reference.
pub fn decode(text: &str) -> String {
    let mut pieces = text.split('&');
    let mut decoded = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match decode_reference(piece) {
            Some((characters, rest)) => {
                decoded.push_str(&characters);
                decoded.push_str(rest);
            }
            None => {
                decoded.push('&');
                decoded.push_str(piece);
            }
        }
    }
    decoded
}

/// Decodes the character reference at the start of `text`, whose `&` has already been consumed.
/// Also returns the remaining text.
pub fn decode_reference(text: &str) -> Option<(String, &str)> {
    let (characters, rest) = decode_numeric(text).or_else(|| decode_named(text))?;
    Some((characters, rest.strip_prefix(';').unwrap_or(rest)))
}

/// A numeric reference, and the text after its digits.
fn decode_numeric(text: &str) -> Option<(String, &str)> {
    let text = text.strip_prefix('#')?;
    let (text, radix) = match text.strip_prefix(['x', 'X']) {
        Some(hex) => (hex, 16),
        None => (text, 10),
    };
    let end = text.find(|c: char| !c.is_digit(radix));
    let (digits, rest) = text.split_at(end.unwrap_or(text.len()));
    if digits.is_empty() {
        return None;
    }
    let character = match u32::from_str_radix(digits, radix) {
        Ok(0) | Err(_) => None,
        Ok(number @ 128..=159) => WINDOWS_1252.chars().nth(number as usize - 128),
        Ok(number) => char::from_u32(number),
    };
    Some((character.unwrap_or('\u{FFFD}').to_string(), rest))
}

/// Parses a named reference such as `amp`, and returns its characters and the text after the name.
fn decode_named(text: &str) -> Option<(String, &str)> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric());
    let (name, rest) = text.split_at(end.unwrap_or(text.len()));
    if name.is_empty() || rest.starts_with('=') {
        return None;
    }
    if let Some((_, character)) = ESCAPES.iter().find(|(escape, _)| *escape == name) {
        return Some((character.to_string(), rest));
    }
    // Let the Markdown parser decode the reference, because it already has HTML's table of named
    // references.
    let reference = format!("&{name};");
    let texts = Parser::new(&reference).filter_map(|event| match event {
        Event::Text(text) => Some(text.into_string()),
        _ => None,
    });
    let characters: String = texts.collect();
    // HTML lets only its legacy references, for `&<>"` and Latin-1, omit the semicolon.
    let is_legacy = |c: char| "&<>\"".contains(c) || ('\u{A0}'..='\u{FF}').contains(&c);
    let complete = rest.starts_with(';') || characters.chars().all(is_legacy);
    (characters != reference && complete).then_some((characters, rest))
}
