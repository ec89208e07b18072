//! The fixed headers that a relay adds to every email.

use sojourn_proto::v1::RelayHeader;
use url::Url;

const MAX_HEADERS_PER_RELAY: usize = 20;
/// The longest line of an email (RFC 5322, 2.1.1).
const MAX_HEADER_LINE_BYTES: usize = 998;

/// Headers that describe one email or its recipients, and so cannot be the same for all.
const RESERVED_NAMES: [&str; 14] = [
    "auto-submitted",
    "bcc",
    "cc",
    "date",
    "dkim-signature",
    "from",
    "message-id",
    "mime-version",
    "received",
    "reply-to",
    "return-path",
    "sender",
    "subject",
    "to",
];
const RESERVED_PREFIXES: [&str; 3] = ["content-", "list-unsubscribe", "resent-"];

/// Validates headers, and returns the lines that go before an email's own.
///
/// # Errors
/// There are too many headers, or one is malformed or reserved.
pub fn encode_extra_headers(headers: &[RelayHeader]) -> Result<String, String> {
    if headers.len() > MAX_HEADERS_PER_RELAY {
        return Err(format!("expected at most {MAX_HEADERS_PER_RELAY} headers"));
    }
    headers.iter().map(encode_header).collect()
}

/// Adds the lines that the provider at `url` needs. Postmark replaces an email's `Message-ID`
/// unless it is told not to, and a reply then cannot name the email that it answers.
pub(super) fn with_provider_headers(mut lines: String, url: &str) -> String {
    let host = Url::parse(url).ok().and_then(|url| url.host_str().map(str::to_ascii_lowercase));
    let is_postmark = host.is_some_and(|host| host.ends_with(".postmarkapp.com"));
    if is_postmark && !lines.to_ascii_lowercase().contains("x-pm-keepid:") {
        lines.push_str("X-PM-KeepID: true\r\n");
    }
    lines
}

fn encode_header(RelayHeader { name, value }: &RelayHeader) -> Result<String, String> {
    let line = format!("{name}: {value}");
    if line.len() > MAX_HEADER_LINE_BYTES {
        return Err(format!("a header can have at most {MAX_HEADER_LINE_BYTES} bytes"));
    }

    let is_name_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if name.is_empty() || !name.bytes().all(is_name_byte) {
        return Err(format!("{name:?} is not a header name: expected one such as List-Id"));
    }
    if is_reserved(&name.to_ascii_lowercase()) {
        return Err(format!("`{name}` belongs to each email, so a relay cannot set it"));
    }

    if value.trim().is_empty() || !value.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
        return Err(format!("`{name}` needs a value of one line, in ASCII characters"));
    }
    if value.contains("{{") || value.contains("{%") {
        return Err(format!("`{name}` is the same for every email, so it cannot use Liquid"));
    }
    Ok(line + "\r\n")
}

fn is_reserved(lowercase_name: &str) -> bool {
    RESERVED_NAMES.contains(&lowercase_name)
        || RESERVED_PREFIXES.iter().any(|prefix| lowercase_name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(name: &str, value: &str) -> RelayHeader {
        RelayHeader { name: name.to_owned(), value: value.to_owned() }
    }

    #[test]
    fn valid_headers_are_written_exactly_as_given() {
        let headers =
            [header("List-Id", "News <news.x.test>"), header("X-Tag", r#"{"a":{"b":1}}"#)];
        assert_eq!(
            encode_extra_headers(&headers).unwrap(),
            "List-Id: News <news.x.test>\r\nX-Tag: {\"a\":{\"b\":1}}\r\n"
        );
    }

    #[test]
    fn postmark_is_told_to_keep_message_ids_unless_the_relay_has_that_header() {
        for (host, own, expected) in [
            ("smtp-broadcasts.postmarkapp.com", "", "X-PM-KeepID: true\r\n"),
            ("smtp.postmarkapp.com", "X-PM-KeepID: false\r\n", "X-PM-KeepID: false\r\n"),
            ("mail.example.org", "", ""),
        ] {
            assert_eq!(
                with_provider_headers(own.to_owned(), &format!("smtp://{host}:587")),
                expected
            );
        }
    }

    #[test]
    fn malformed_and_reserved_headers_are_refused() {
        for refused in [
            header("", "x"),
            header("X Tag", "x"),
            header("BCC", "a@x.test"),
            header("List-Unsubscribe-Post", "x"),
            header("X-Tag", " "),
            header("X-Tag", "one\r\ntwo"),
            header("X-Tag", "Müller"),
            header("X-Tag", "{{ customer.id }}"),
            header("X-Tag", &"x".repeat(992)),
        ] {
            assert!(encode_header(&refused).is_err(), "{refused:?}");
        }
        assert!(encode_extra_headers(&vec![header("X-Tag", "x"); 21]).is_err());
    }
}
