//! Encodes headers so that mail clients show exactly the text that was rendered.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use lettre::message::header::{self, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Mailboxes};

/// The longest address or word that is written on one line. RFC 5322 allows 998 characters, including the header's name.
const LINE_BYTES: usize = 900;
/// The bytes in one encoded word. RFC 2047 allows 76 characters on its line.
const WORD_BYTES: usize = 39;
/// How many words of a subject may be decoded, which bounds the work for a huge one.
const AUTHORED_WORDS: usize = 100;

/// A header with one address. lettre writes an ASCII name with punctuation in base64, which some clients decode before they
/// split the header at commas, so such a name is quoted here.
pub(super) fn address_header<H: header::Header + From<Mailboxes>>(mailbox: Mailbox) -> HeaderValue {
    let written = mailbox.to_string();
    let is_printable = written.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    if written.starts_with('"')
        && is_printable
        && !written.contains("=?")
        && written.len() <= LINE_BYTES
    {
        return HeaderValue::dangerous_new_pre_encoded(H::name(), written.clone(), written);
    }
    H::from(Mailboxes::from(mailbox)).display()
}

pub(super) fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
}

/// Decodes the RFC 2047 encoded words that the author wrote in `source`. Encoded words that come from template values stay
/// literal.
pub(super) fn decode_authored(subject: &str, source: &str) -> String {
    let decode = |word: &str| {
        let line = format!("Subject: {word}");
        let (header, _) = mailparse::parse_header(line.as_bytes()).ok()?;
        Some(header.get_value()).filter(|text| text != word)
    };
    let (mut text, mut follows_encoded) = (String::new(), false);
    for (index, word) in subject.split(' ').enumerate() {
        let is_authored = index < AUTHORED_WORDS
            && word.len() <= LINE_BYTES
            && word.contains("=?")
            && source.contains(word);
        let decoded = if is_authored { decode(word) } else { None };
        // The space between two encoded words is not part of the text.
        if index > 0 && !(follows_encoded && decoded.is_some()) {
            text.push(' ');
        }
        text.push_str(decoded.as_deref().unwrap_or(word));
        follows_encoded = decoded.is_some();
    }
    text
}

/// Builds the `Subject` header. lettre does not encode ASCII, so mail clients would decode a literal `=?utf-8?q?hidden?=` in a
/// customer's value. A subject that contains `=?` is therefore encoded whole. In display names, lettre already encodes these
/// characters.
pub(super) fn subject_header(subject: &str) -> HeaderValue {
    if !subject.contains("=?") {
        return header("Subject", subject);
    }
    let (mut words, mut rest) = (Vec::new(), subject);
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.floor_char_boundary(WORD_BYTES));
        words.push(format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(word)));
        rest = after;
    }
    let name = HeaderName::new_from_ascii_str("Subject");
    HeaderValue::dangerous_new_pre_encoded(name, subject.to_owned(), words.join("\r\n "))
}
