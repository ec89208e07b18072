//! Encodes headers so that mail clients show exactly the text that was rendered.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use lettre::message::header::{self, HeaderName, HeaderValue};
use lettre::message::{Mailbox, Mailboxes};
use sojourn_email::encoded_words::MAX_LINE_BYTES;

/// The bytes in one encoded word. RFC 2047 allows 76 characters on its line.
const ENCODED_WORD_BYTES: usize = 39;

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

/// The `Cc` header. Names with punctuation are left out, for the reason given at
/// [`address_header`].
pub(super) fn cc_header(mailboxes: Vec<Mailbox>) -> HeaderValue {
    let is_plain = |name: &String| !name.contains([',', ';', ':', '@', '<', '>', '"']);
    let safe = mailboxes.into_iter().map(|one| Mailbox::new(one.name.filter(is_plain), one.email));
    header::Header::display(&header::Cc::from(safe.collect::<Mailboxes>()))
}

pub(super) fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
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
