//! An HTTP request to a hook, and the decoding of its body.

use super::form::{self, Fields};
use super::{MAX_EVENTS_PER_REQUEST, UnreadableRequest, invalid_json_error, too_many_events_error};
use percent_encoding::percent_decode_str;
use serde::Deserializer as _;
use serde::de::{Error as _, SeqAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::Read as _;

/// A request to a hook.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The method, in upper case.
    pub method: String,
    /// The URL that the sender used, with its query.
    pub url: String,
    /// The part of the path below the hook's URL, without a leading slash.
    pub path: String,
    /// The query, without the question mark.
    pub query: String,
    /// The headers, by lower-case name.
    pub headers: BTreeMap<String, String>,
    /// The body, decompressed.
    pub body: Vec<u8>,
}

pub(super) fn looks_like_json(body: &[u8]) -> bool {
    matches!(body.trim_ascii_start().first(), Some(b'{' | b'['))
}

/// Reverses a `Content-Encoding`. `limit` is the most bytes that the result may have.
///
/// # Errors
/// The encoding is not gzip, the data is damaged, or the result is too large.
pub fn decompress(encoding: &str, body: &[u8], limit: usize) -> Result<Vec<u8>, UnreadableRequest> {
    let mut plain = Vec::new();
    match encoding.trim().to_ascii_lowercase().as_str() {
        _ if body.is_empty() => {}
        "" | "identity" => plain.extend_from_slice(body),
        // Some senders put a character set here, and some proxies decompress the body but keep the
        // header.
        _ if looks_like_json(body) => plain.extend_from_slice(body),
        "gzip" | "x-gzip" => {
            let mut reader = flate2::read::MultiGzDecoder::new(body).take(limit as u64 + 1);
            reader.read_to_end(&mut plain).map_err(|error| {
                UnreadableRequest::Malformed(format!("the body is not valid gzip: {error}"))
            })?;
        }
        other => {
            return Err(UnreadableRequest::Unsupported(format!(
                "the content encoding {other:?} is not supported; use gzip or none"
            )));
        }
    }
    if plain.len() > limit {
        return Err(UnreadableRequest::TooLarge(format!(
            "the body is too large: the limit is {limit} bytes after decompression"
        )));
    }
    Ok(plain)
}

impl Request {
    /// A header's value, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    /// Whether the request only checks that the URL works. A query counts as content if the hook
    /// accepts the method.
    pub fn is_probe(&self, accepts_method: bool) -> bool {
        self.body.is_empty() && (self.query.is_empty() || !accepts_method)
    }

    /// Removes the headers, query fields and path segments that contain one of these signatures or
    /// secrets.
    pub fn remove_credentials(&mut self, given: &[String]) {
        let has_secret = |text: &str| {
            let spaced = text.replace('+', " ");
            let decoded =
                [text, spaced.as_str()].map(|t| percent_decode_str(t).decode_utf8_lossy());
            given.iter().filter(|secret| !secret.is_empty()).any(|secret| {
                let secret = secret.as_str();
                text.contains(secret) || decoded.iter().any(|text| text.contains(secret))
            })
        };
        self.headers.retain(|_, value| !has_secret(value));
        let fields: Vec<_> = self.query.split('&').filter(|f| !has_secret(f)).collect();
        self.query = fields.join("&");
        let segments = self.path.split('/').map(|s| if has_secret(s) { "[hidden]" } else { s });
        self.path = segments.collect::<Vec<_>>().join("/");
    }

    pub(super) fn query_fields(&self) -> Result<Fields, UnreadableRequest> {
        form::parse_urlencoded(self.query.as_bytes(), None)
    }

    /// The fields of the body, if it is a form.
    pub(super) fn form_fields(&self) -> Result<Option<Fields>, UnreadableRequest> {
        let content_type = self.header("content-type");
        let media = content_type.split(';').next().unwrap_or_default();
        match media.trim().to_ascii_lowercase().as_str() {
            // curl labels every body as a form unless told otherwise.
            "application/x-www-form-urlencoded" if !looks_like_json(&self.body) => {
                let charset = form::header_parameter(content_type, "charset");
                form::parse_urlencoded(&self.body, charset.as_deref()).map(Some)
            }
            "multipart/form-data" if !looks_like_json(&self.body) => {
                form::parse_multipart(&self.body, content_type).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// The content as JSON text: the body, its form fields or, without a body, the query's fields.
    pub(super) fn json(&self) -> Result<Cow<'_, [u8]>, UnreadableRequest> {
        let fields =
            if self.body.is_empty() { Some(self.query_fields()?) } else { self.form_fields()? };
        Ok(match fields {
            Some(fields) => Cow::Owned(form::to_nested_object(fields).to_string().into_bytes()),
            None => Cow::Borrowed(self.body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.body)),
        })
    }
}

/// Splits a JSON array into its elements, and stops at the first one past the limit.
pub(super) fn split_json_array(array: &RawValue) -> Result<Vec<&RawValue>, UnreadableRequest> {
    struct ElementCollector<'v, 'de>(&'v mut Vec<&'de RawValue>);

    impl<'de> Visitor<'de> for ElementCollector<'_, 'de> {
        type Value = ();

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("an array of events")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut events: A) -> Result<(), A::Error> {
            while let Some(event) = events.next_element()? {
                self.0.push(event);
                if self.0.len() > MAX_EVENTS_PER_REQUEST {
                    return Err(A::Error::custom("too many events"));
                }
            }
            Ok(())
        }
    }

    let mut events = Vec::new();
    let read = serde_json::Deserializer::from_str(array.get())
        .deserialize_seq(ElementCollector(&mut events));
    match read {
        Ok(()) => Ok(events),
        Err(_) if events.len() > MAX_EVENTS_PER_REQUEST => Err(too_many_events_error()),
        Err(error) => Err(invalid_json_error(&error)),
    }
}
