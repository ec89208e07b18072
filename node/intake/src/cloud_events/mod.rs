//! `POST /events`: accepts CloudEvents 1.0 over HTTP in binary, structured and batch mode.
//!
//! Events stay unparsed text until they are converted one at a time, which keeps large numbers
//! exact and memory bounded.

mod register;

pub(crate) use register::register;

use crate::limits;
use crate::signals::answer::{self, SignalResponses};
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Response;
use serde::Deserializer as _;
use serde::de::{Error as _, SeqAccess, Visitor};
use serde_json::value::{RawValue, to_raw_value};
use sha2::{Digest, Sha256};
use sojourn_engine::access::AccessState;
use sojourn_formats::{cloud_event_from_json, is_text_media_type};
use sojourn_node_runtime::access::{self, Caller};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::{CallContext, parse_traceparent};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The header that names the workspace.
const WORKSPACE_HEADER: &str = "sojourn-workspace";

/// The content mode of a request.
#[derive(Clone, Copy)]
enum ContentMode {
    Structured,
    Batch,
    /// The body is the data, and the attributes are in `ce-` headers.
    Binary,
}

/// Why a request is refused as a whole.
type Refusal = (StatusCode, String);

fn bad_request(message: impl Into<String>) -> Refusal {
    (StatusCode::BAD_REQUEST, message.into())
}

fn invalid_json_error(error: serde_json::Error) -> Refusal {
    bad_request(format!("the body is not valid JSON: {error}"))
}

fn media_type(headers: &HeaderMap) -> String {
    let value = headers.get(header::CONTENT_TYPE).and_then(|v| v.to_str().ok()).unwrap_or_default();
    let media = value.split(';').next().unwrap_or_default();
    media.trim().to_ascii_lowercase()
}

/// The source that a service account's events get: its first allowed source, or else its name.
fn service_account_source(state: &AccessState, caller: &Caller) -> Option<String> {
    let account = caller.principal_record(state).filter(|p| p.account.is_some())?;
    Some(match caller.allowed_sources(state) {
        Some(sources) => sources.into_iter().next().unwrap_or_default(),
        None => account.name.clone(),
    })
}

/// Replaces an event's source, so that one application cannot make another's events look like
/// duplicates. The original source becomes part of the ID, because IDs are unique only within it.
fn replace_source(source: Option<&str>, mut signal: v1::Signal) -> v1::Signal {
    if let Some(source) = source {
        let original = std::mem::replace(&mut signal.source, source.to_owned());
        let hash = Sha256::digest(original.as_bytes());
        signal.id = format!("{}.{}", hex::encode(&hash[..8]), signal.id);
    }
    signal
}

/// Handles `POST /events`.
pub async fn receive_events(
    State(api): State<Arc<ApiContext>>,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Response {
    let body = match body {
        Ok(body) => body,
        Err(rejection) => return answer::unreadable_body_response(&rejection),
    };

    let named = headers.get(WORKSPACE_HEADER).and_then(|v| v.to_str().ok());
    let state = api.catalog.access();
    let space = match validate_workspace(named.unwrap_or_else(|| caller.default_workspace(&state)))
    {
        Ok(space) => space.to_owned(),
        Err(status) => return answer::error_response(StatusCode::BAD_REQUEST, status.message()),
    };

    let source = service_account_source(&state, &caller);
    let call =
        CallContext { caller, trace: parse_traceparent(&headers), ..CallContext::internal() };
    let mut check = access::signals::SourceCheck::new(&api, &call, "/events");
    if let Err(status) = check.check(&api, &space, source.as_deref().unwrap_or_default()) {
        return access::routes::refusal_response(&status);
    }

    let mode = match media_type(&headers).as_str() {
        "application/cloudevents+json" => ContentMode::Structured,
        "application/cloudevents-batch+json" => ContentMode::Batch,
        _ if headers.contains_key("ce-specversion") => ContentMode::Binary,
        other => {
            let text = format!(
                "the content type {other:?} is not supported: expected application/cloudevents+json, \
                 application/cloudevents-batch+json, or the headers ce-specversion, ce-id, ce-source and ce-type"
            );
            return answer::error_response(StatusCode::UNSUPPORTED_MEDIA_TYPE, &text);
        }
    };

    let convert = |event: &RawValue| {
        let mut signal = cloud_event_from_json(event.get()).map_err(|error| error.in_body())?;
        call.add_trace(&mut signal);
        Ok::<_, String>(replace_source(source.as_deref(), signal))
    };
    let signals = match mode {
        ContentMode::Binary => {
            binary_to_structured(&headers, &body).map(|event| vec![convert(&event)])
        }
        ContentMode::Structured => parse_structured(&body).map(|event| vec![convert(event)]),
        ContentMode::Batch => {
            parse_batch(&body).map(|events| events.into_iter().map(convert).collect())
        }
    };
    let signals = match signals {
        Ok(signals) => signals,
        Err((code, text)) => return answer::error_response(code, &text),
    };

    match (SignalResponses::send(&api, &space, signals).await, mode) {
        (Ok(answers), ContentMode::Batch) => answers.into_batch_response(),
        (Ok(answers), ContentMode::Structured | ContentMode::Binary) => {
            answers.into_single_response()
        }
        (Err(refused), _) => refused,
    }
}

fn is_array(body: &[u8]) -> bool {
    body.trim_ascii_start().starts_with(b"[")
}

fn parse_structured(body: &[u8]) -> Result<&RawValue, Refusal> {
    if is_array(body) {
        return Err(bad_request(
            "the body is an array; send a batch with the content type application/cloudevents-batch+json",
        ));
    }
    serde_json::from_slice(body).map_err(invalid_json_error)
}

/// Splits a batch into its events, and stops reading at the first one past the limit.
fn parse_batch(body: &[u8]) -> Result<Vec<&RawValue>, Refusal> {
    struct BatchVisitor<'v, 'de>(&'v mut Vec<&'de RawValue>);

    impl<'de> Visitor<'de> for BatchVisitor<'_, 'de> {
        type Value = ();

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("an array of events")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut events: A) -> Result<(), A::Error> {
            while let Some(event) = events.next_element()? {
                self.0.push(event);
                if self.0.len() > limits::MAX_BATCH_SIGNALS {
                    return Err(A::Error::custom("too many events"));
                }
            }
            Ok(())
        }
    }

    if !is_array(body) {
        return Err(bad_request("the body of a batch must be a JSON array"));
    }
    let mut events = Vec::new();
    let mut reader = serde_json::Deserializer::from_slice(body);
    let read = reader.deserialize_seq(BatchVisitor(&mut events));
    if events.len() > limits::MAX_BATCH_SIGNALS {
        let most = limits::MAX_BATCH_SIGNALS;
        let text = format!("a batch may have at most {most} events; send several batches");
        return Err((StatusCode::PAYLOAD_TOO_LARGE, text));
    }
    read.and_then(|()| reader.end()).map_err(invalid_json_error)?;
    Ok(events)
}

/// Converts a request in binary mode to the structured form of its event.
fn binary_to_structured(headers: &HeaderMap, body: &[u8]) -> Result<Box<RawValue>, Refusal> {
    let string = |text: &str| to_raw_value(text).map_err(invalid_json_error);
    let mut event = BTreeMap::new();
    for (name, value) in headers {
        if let Some(attribute) = name.as_str().strip_prefix("ce-") {
            let text = std::str::from_utf8(value.as_bytes())
                .map_err(|_| bad_request(format!("the header {name} is not valid UTF-8")))?;
            event.insert(attribute, string(&percent_decode(&unquote(text)))?);
        }
    }
    let media = media_type(headers);
    if !media.is_empty() {
        event.insert("datacontenttype", string(&media)?);
    }
    if !body.is_empty() {
        let data = if is_text_media_type(&media) {
            let text = std::str::from_utf8(body);
            string(text.map_err(|_| bad_request("the body is not valid UTF-8"))?)?
        } else {
            serde_json::from_slice(body).map_err(invalid_json_error)?
        };
        event.insert("data", data);
    }
    to_raw_value(&event).map_err(invalid_json_error)
}

/// Unescapes a header value that is one quoted string (RFC 9110, 5.6.4), and returns any other
/// value unchanged.
fn unquote(value: &str) -> String {
    let unquoted = || {
        let mut chars = value.strip_prefix('"')?.chars();
        let mut text = String::new();
        loop {
            match chars.next()? {
                '"' => return chars.next().is_none().then_some(text),
                '\\' => text.push(chars.next()?),
                other => text.push(other),
            }
        }
    };
    unquoted().unwrap_or_else(|| value.to_owned())
}

/// Decodes one round of percent-encoding (HTTP binding, 3.1.3.2). A `%` that starts no valid code
/// is kept.
fn percent_decode(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut out = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        let code = bytes.get(at + 1..at + 3).filter(|_| *byte == b'%');
        match code.and_then(|code| hex::decode(code).ok()) {
            Some(decoded) => {
                out.extend(decoded);
                at += 3;
            }
            None => {
                out.push(*byte);
                at += 1;
            }
        }
    }
    String::from_utf8(out).unwrap_or_else(|_| text.to_owned())
}

/// Handles the CloudEvents webhook validation handshake. Any origin and any requested rate are
/// accepted.
pub async fn validation_handshake(headers: HeaderMap) -> Response {
    let asked = |name: &str| headers.get(name).cloned();
    let mut response = Response::default();
    let sent = response.headers_mut();
    sent.insert(header::ALLOW, header::HeaderValue::from_static("POST"));
    if let Some(origin) = asked("webhook-request-origin") {
        sent.insert("webhook-allowed-origin", origin);
        let rate = asked("webhook-request-rate");
        let any = header::HeaderValue::from_static("*");
        sent.insert("webhook-allowed-rate", rate.unwrap_or(any));
    }
    response
}
