//! Encodes headers so that mail clients show exactly the text that was rendered.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use lettre::message::header::{self, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Mailboxes};
use regex::Regex;
use std::sync::LazyLock;

/// The longest address or word that is written on one line. RFC 5322 allows 998 characters,
/// including the header's name.
const MAX_LINE_BYTES: usize = 900;
/// The bytes in one encoded word. RFC 2047 allows 76 characters on its line.
const ENCODED_WORD_BYTES: usize = 39;
/// How many words of a subject may be decoded, which bounds the work for a huge one.
const MAX_DECODED_WORDS: usize = 100;

/// A header with one address. lettre writes an ASCII name with punctuation in base64, which some
/// clients decode before they split the header at commas, so such a name is quoted here.
pub(super) fn address_header<H: header::Header + From<Mailboxes>>(mailbox: Mailbox) -> HeaderValue {
    let written = mailbox.to_string();
    let is_printable = written.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    if written.starts_with('"')
        && is_printable
        && !written.contains("=?")
        && written.len() <= MAX_LINE_BYTES
    {
        return HeaderValue::dangerous_new_pre_encoded(H::name(), written.clone(), written);
    }
    H::from(Mailboxes::from(mailbox)).display()
}

pub(super) fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
}

/// Captures the start of an encoded word, up to its first placeholder or tag.
static ENCODED_WORD_START: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(=\?[^? ]+\?[bBqQ]\?[^? {]*)\{[{%]").expect("the pattern is valid")
});

/// If `text` starts with an encoded word that has this [`ENCODED_WORD_START`], returns the word's
/// length and its decoded text.
fn decode_interpolated_word(text: &str, opening: &str) -> Option<(usize, String)> {
    let (filled, _) = text.strip_prefix(opening)?.split_once("?=")?;
    let is_utf8 = opening.to_ascii_lowercase().starts_with("=?utf-8?");
    if filled.len() > MAX_LINE_BYTES || !(is_utf8 || filled.is_ascii()) {
        return None;
    }
    // Values are inserted without encoding, and the decoder would drop their non-ASCII characters.
    let escape = |byte: u8| {
        if byte.is_ascii_graphic() { char::from(byte).to_string() } else { format!("={byte:02X}") }
    };
    let escaped = String::from_iter(filled.bytes().map(escape));
    let decoded = decode_encoded_word(&format!("{opening}{escaped}?="))?;
    Some((opening.len() + filled.len() + "?=".len(), decoded))
}

fn decode_encoded_word(word: &str) -> Option<String> {
    let line = format!("Subject: {word}");
    let (header, _) = mailparse::parse_header(line.as_bytes()).ok()?;
    Some(header.get_value()).filter(|text| text != word)
}

/// Decodes the RFC 2047 encoded words that the author wrote in `source`. Encoded words that come
/// from template values stay literal.
pub(super) fn decode_words_from_source(subject: &str, source: &str) -> String {
    let found = ENCODED_WORD_START.captures_iter(source).take(MAX_DECODED_WORDS);
    let openings = Vec::from_iter(found.filter_map(|found| found.get(1)));

    let mut text = String::new();
    let mut rest = subject;
    let mut follows_encoded = false;
    for _ in 0..MAX_DECODED_WORDS {
        if !rest.contains("=?") {
            break;
        }

        let (space, next) = rest.split_at(usize::from(rest.starts_with(' ')));
        let word = next.split(' ').next().unwrap_or_default();
        let decoded =
            if word.len() <= MAX_LINE_BYTES && word.contains("=?") && source.contains(word) {
                decode_encoded_word(word).map(|decoded| (word.len(), decoded))
            } else {
                None
            };
        let filled =
            || openings.iter().find_map(|one| decode_interpolated_word(next, one.as_str()));
        let decoded = decoded.or_else(filled);

        // The space between two encoded words is not part of the text.
        if !(follows_encoded && decoded.is_some()) {
            text.push_str(space);
        }
        follows_encoded = decoded.is_some();
        let (length, shown) = decoded.unwrap_or_else(|| (word.len(), word.to_owned()));
        text.push_str(&shown);
        rest = &next[length..];
    }
    text + rest
}

/// Builds the `Subject` header. lettre does not encode ASCII, so mail clients would decode a
/// literal `=?utf-8?q?hidden?=` in a customer's value. A subject that contains `=?` is therefore
/// encoded whole. In display names, lettre already encodes these characters.
pub(super) fn subject_header(subject: &str) -> HeaderValue {
    if !subject.contains("=?") {
        return header("Subject", subject);
    }
    let mut words = Vec::new();
    let mut rest = subject;
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.floor_char_boundary(ENCODED_WORD_BYTES));
        words.push(format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(word)));
        rest = after;
    }
    let name = HeaderName::new_from_ascii_str("Subject");
    HeaderValue::dangerous_new_pre_encoded(name, subject.to_owned(), words.join("\r\n "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_encoded_word_may_contain_a_placeholder() {
        for (source, value, expected) in [
            ("=?UTF-8?Q?F=C3=BCr_{{ x }}?=", "Ann", "Für Ann"),
            ("a =?utf-8?q?{{ x }}=21?= b", "Zoë Li", "a Zoë Li! b"),
            ("=?utf-8?q?a?= =?iso-8859-1?q?=FC{{ x }}?=", "b", "aüb"),
            ("=?utf-8?B?{{ x }}?=", "Wm/Dqw==", "Zoë"),
            ("=?utf-8?q?a?= {{ x }}", "=?utf-8?q?b?=", "a =?utf-8?q?b?="),
            (" a  {{ x }} ", "=?", " a  =? "),
        ] {
            let subject = source.replace("{{ x }}", value);
            assert_eq!(decode_words_from_source(&subject, source), expected);
        }
    }
}
