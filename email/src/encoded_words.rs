//! Decodes the RFC 2047 encoded words in the subject of a template or action.

use regex::Regex;
use std::sync::LazyLock;

/// The longest address or word that is written on one line. RFC 5322 allows 998 characters,
/// including the header's name.
pub const MAX_LINE_BYTES: usize = 900;
/// How many words of a subject may be decoded, which bounds the work for a huge one.
const MAX_DECODED_WORDS: usize = 100;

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
pub fn decode_words_from_source(subject: &str, source: &str) -> String {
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
