//! Removes the quoted reply from an endpoint's or relay's error, because a reply can repeat a
//! customer's data.
//!
//! The full error belongs in the customer's timeline, which is erased with them.

use prost::Message;
use regex::Regex;
use sojourn_proto::{stored, v1};
use std::sync::LazyLock;

/// Matches the end of Sojourn's own text in an error, including the reply's status. The quoted
/// reply follows it.
static QUOTE_PREFIX_REGEX: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r" answered 3[0-9]{2}( [A-Z][a-z]+)*| answered [0-9]{3}[^:]*| (was refused|got an unexpected reply): [0-9]{3}| failed: response error").ok()
});

/// An error message, cut off after the status code so that the quoted reply is dropped.
pub fn without_quote(error: &str) -> &str {
    QUOTE_PREFIX_REGEX
        .as_ref()
        .and_then(|words| words.find(error))
        .map_or(error, |words| &error[..words.end()])
}

/// Shortens an error to [`without_quote`].
pub fn remove_quote(error: &mut String) {
    error.truncate(without_quote(error).len());
}

/// Removes the quoted reply that earlier releases stored in the reason for disabling an endpoint.
/// Returns `None` if there is nothing to remove.
pub fn endpoint_without_quote(stored: &stored::PutEndpoint) -> Option<stored::PutEndpoint> {
    let mut endpoint = v1::Endpoint::decode(stored.endpoint.clone()).ok()?;
    let why = &mut endpoint.disabled.as_mut()?.why;
    let kept = without_quote(why).len();
    if kept == why.len() {
        return None;
    }
    why.truncate(kept);
    Some(stored::PutEndpoint { endpoint: endpoint.encode_to_vec().into(), ..stored.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_keeps_its_status_code_but_not_the_quoted_reply() {
        for (kept, quote) in [
            ("http://crm:80 answered 410 Gone", ": ann answered 200: no"),
            ("operation `send`: https://sms answered 503 Service Unavailable", ": +31612345678"),
            ("smtp://mail:25: RCPT TO was refused: 421", " <ann@example.org>: busy"),
            ("http://crm answered 303 See Other", " to /ann: redirects"),
            ("DATA got an unexpected reply: 252", " ann"),
            ("connecting failed: Connection refused", ""),
        ] {
            assert_eq!(without_quote(&format!("{kept}{quote}")), kept);
        }
    }
}
