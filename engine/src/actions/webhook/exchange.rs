//! Sends one request to an endpoint, signed (Standard Webhooks 1.0) and authenticated.

use super::redact::Redactor;
use super::{AttemptFailure, unavailable_failure, unsent_failure};
use crate::actions::endpoints::EndpointSender;
use crate::actions::signature::sign;
use crate::clock;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use sojourn_journey::language::endpoint::{Auth, Payload, Request, credential};
use std::time::Duration;
use url::Url;

pub(super) const FORM_CONTENT_TYPE: &str = "application/x-www-form-urlencoded";
pub(in crate::actions) const USER_AGENT_VALUE: &str =
    concat!("sojourn/", env!("CARGO_PKG_VERSION"));

/// The requests of one attempt, with the secrets that they have used.
pub(super) struct Exchange<'a> {
    pub sender: EndpointSender<'a>,
    pub redactor: Redactor,
    /// The endpoint's scheme, host and port. Errors show nothing else of its URL, which may be a
    /// secret.
    pub origin: String,
    /// Whether the request may have reached the endpoint, although no response came back.
    pub is_unanswered: bool,
    base: Url,
}

/// Why only a part of a body was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IncompleteBody {
    TooLarge,
    Interrupted,
}

/// A request before it is signed and authenticated.
pub(super) struct UnsignedRequest {
    pub method: Method,
    pub url: Url,
    pub headers: HeaderMap,
    pub body: Bytes,
}

impl UnsignedRequest {
    pub fn new(
        base: &Url,
        id: &str,
        now: i64,
        request: Request,
    ) -> Result<UnsignedRequest, AttemptFailure> {
        let mut url = base.clone();
        if !request.path.is_empty() {
            url.set_path(&[base.path().trim_end_matches('/'), &request.path].concat());
        }
        if !request.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&request.query);
        }

        let method = Method::from_bytes(request.method.as_bytes())
            .map_err(|why| unsent_failure(why.to_string()))?;
        let (content_type, body) = match request.payload {
            Payload::Empty => (None, Bytes::new()),
            Payload::Json(json) => (Some("application/json"), Bytes::from(json)),
            Payload::Form(fields) => (Some(FORM_CONTENT_TYPE), Bytes::from(encode_form(&fields))),
        };

        let mut headers = HeaderMap::new();
        match content_type {
            Some(content_type) => set_header(&mut headers, "content-type", content_type)?,
            // Some servers refuse a POST that does not state its length.
            None if method != Method::GET => set_header(&mut headers, "content-length", "0")?,
            None => {}
        }
        for (name, value) in &request.headers {
            set_header(&mut headers, name, value)?;
        }
        set_header(&mut headers, "webhook-id", id)?;
        set_header(&mut headers, "webhook-timestamp", &now.to_string())?;
        Ok(UnsignedRequest { method, url, headers, body })
    }
}

/// The current time in seconds since 1970.
pub(super) fn seconds_now() -> i64 {
    clock::wall().0.div_euclid(1_000_000)
}

impl<'a> Exchange<'a> {
    pub fn new(sender: EndpointSender<'a>) -> Result<Exchange<'a>, AttemptFailure> {
        let base = Url::parse(sender.url())
            .map_err(|why| unsent_failure(format!("the endpoint's URL is not valid: {why}")))?;
        let mut exchange = Exchange {
            sender,
            redactor: Redactor::default(),
            origin: base.origin().ascii_serialization(),
            is_unanswered: false,
            base,
        };
        let is_secret = exchange.sender.has_credential(credential::URL);
        if is_secret {
            let url = Url::parse(&exchange.credential(credential::URL)?)
                .ok()
                .filter(|url| url.origin() == exchange.base.origin());
            exchange.base = url.ok_or_else(|| {
                unsent_failure(format!(
                    "the credential `url` must be a URL at {}, like the endpoint's own",
                    exchange.origin
                ))
            })?;
        }
        exchange.redactor.add_url(&exchange.base, is_secret);
        Ok(exchange)
    }

    /// Starts a request, if its address is allowed.
    pub fn request_builder(
        &self,
        method: Method,
        url: Url,
    ) -> Result<reqwest::RequestBuilder, String> {
        let request = self.sender.client(&url)?.request(method, url);
        Ok(request.timeout(self.sender.timeout()).header("user-agent", USER_AGENT_VALUE))
    }

    /// Sends the request, and sends it once more with a new access token if the first one is
    /// rejected.
    pub async fn send(
        &mut self,
        id: &str,
        request: Request,
        auth: Option<&Auth>,
    ) -> Result<reqwest::Response, AttemptFailure> {
        self.send_at(id, seconds_now(), request, auth).await
    }

    /// As [`Exchange::send`], with `now` as the request's timestamp.
    pub async fn send_at(
        &mut self,
        id: &str,
        now: i64,
        request: Request,
        auth: Option<&Auth>,
    ) -> Result<reqwest::Response, AttemptFailure> {
        let UnsignedRequest { method, url, mut headers, body } =
            UnsignedRequest::new(&self.base, id, now, request)?;
        if let Some(secret) = self.sender.secret().map_err(unsent_failure)? {
            let signature = sign(&secret, id, now, &body).map_err(unsent_failure)?;
            set_header(&mut headers, "webhook-signature", &signature)?;
        }

        let mut rejected: Option<(String, reqwest::Response)> = None;
        loop {
            let mut access_token = None;
            if let Some(auth) = auth {
                let token = rejected.as_ref().map(|(token, _)| token.clone());
                let authorization = self.authorize(auth, token.as_deref()).await?;
                set_header(&mut headers, &authorization.name, &authorization.value)?;
                access_token = authorization.access_token;
            }
            let is_first = match rejected.take() {
                Some((token, response)) if Some(&token) == access_token.as_ref() => {
                    return Ok(response);
                }
                earlier => earlier.is_none(),
            };
            let request =
                self.request_builder(method.clone(), url.clone()).map_err(unsent_failure)?;
            let sent = request.headers(headers.clone()).body(body.clone()).send().await;
            self.is_unanswered = sent.as_ref().is_err_and(|error| !error.is_connect());
            let response = sent
                .map_err(|e| unavailable_failure(self.describe_transport_error(&self.origin, e)))?;
            match access_token {
                Some(token) if is_first && response.status() == StatusCode::UNAUTHORIZED => {
                    rejected = Some((token, response));
                }
                _ => return Ok(response),
            }
        }
    }

    /// Explains why there is no response, using the innermost cause.
    pub fn describe_transport_error(&self, origin: &str, error: reqwest::Error) -> String {
        if error.is_timeout() {
            let seconds = self.sender.timeout().as_secs_f64();
            return format!("{origin} did not respond within {seconds} s");
        }
        let error = error.without_url();
        let mut cause: &dyn std::error::Error = &error;
        while let Some(inner) = cause.source() {
            cause = inner;
        }
        let what = if error.is_connect() { "cannot be reached" } else { "did not respond" };
        format!("{origin} {what}: {cause}")
    }
}

fn set_header(headers: &mut HeaderMap, name: &str, value: &str) -> Result<(), AttemptFailure> {
    let parsed =
        (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_bytes(value.as_bytes()));
    let (Ok(parsed_name), Ok(mut parsed_value)) = parsed else {
        return Err(unsent_failure(format!(
            "the value for the header `{name}` contains a line break or another control character"
        )));
    };
    // This keeps the value out of the HTTP library's debug logs.
    parsed_value.set_sensitive(true);
    headers.insert(parsed_name, parsed_value);
    Ok(())
}

pub(super) fn encode_form<T: AsRef<str>>(fields: &[(T, T)]) -> String {
    let mut form = form_urlencoded::Serializer::new(String::new());
    for (name, value) in fields {
        form.append_pair(name.as_ref(), value.as_ref());
    }
    form.finish()
}

/// Reads a body until it exceeds `limit` bytes, waiting at most `idle` for each chunk.
pub(super) async fn read_body(
    mut response: reqwest::Response,
    limit: usize,
    idle: Duration,
) -> (Vec<u8>, Option<IncompleteBody>) {
    let mut body = Vec::new();
    while body.len() <= limit {
        match tokio::time::timeout(idle, response.chunk()).await {
            Ok(Ok(Some(chunk))) => body.extend_from_slice(&chunk),
            Ok(Ok(None)) => return (body, None),
            Ok(Err(_)) | Err(_) => return (body, Some(IncompleteBody::Interrupted)),
        }
    }
    (body, Some(IncompleteBody::TooLarge))
}
