//! Sends a request that belongs to no journey, such as an alert, with an endpoint's signature and
//! credentials.

use super::exchange::{self, Exchange};
use super::outcome::redacted_headers;
use super::parse_retry_after;
use crate::actions::endpoints::EndpointSender;
use crate::actions::sandbox;
use crate::clock;
use crate::limits::MAX_WEBHOOK_ANSWER_BYTES;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::Action;
use sojourn_journey::language::action_kind::ActionKind;
use sojourn_journey::language::endpoint::{Response, ResponseVerdict};
use sojourn_proto::v1::CapturedRequest;
use std::time::Duration;

/// A one-off request to an endpoint, such as an alert.
pub struct Notice {
    /// The idempotency key.
    pub id: String,
    /// The JSON body for an endpoint without operations.
    pub body: Vec<u8>,
    /// For an endpoint with operations, a JSON object with the key `operation` and the inputs.
    pub call: Vec<u8>,
}

/// Why a notice was not delivered.
pub struct NoticeError {
    /// The reason, without secrets.
    pub error: String,
    /// How long the endpoint asked to wait.
    pub retry_after: Duration,
}

impl From<String> for NoticeError {
    fn from(error: String) -> NoticeError {
        let retry_after = Duration::ZERO;
        NoticeError { error, retry_after }
    }
}

impl Notice {
    fn action(&self) -> Action {
        Action {
            place: String::new(),
            kind: ActionKind::Webhook,
            to: String::new(),
            body: self.call.clone(),
            awaited: None,
            fingerprint: None,
            trace: None,
        }
    }

    /// Builds the request as a sandbox shows it, without sending it.
    ///
    /// # Errors
    /// The operation or its inputs do not fit the endpoint's definition.
    pub fn preview(&self, sender: &EndpointSender<'_>) -> Result<CapturedRequest, String> {
        let definition = sender.definition()?;
        let call = definition.prepare_call(&self.action())?;
        let request = call.request(&self.id, self.body.clone())?;
        Ok(sandbox::to_captured_request(request))
    }

    /// Makes one attempt. It bypasses the endpoint's queue, because the notice may be an alert that
    /// this queue is stuck.
    ///
    /// # Errors
    /// The endpoint cannot be reached or did not accept the request. The message contains no
    /// secrets.
    pub async fn send(&self, sender: EndpointSender<'_>) -> Result<(), NoticeError> {
        let definition = sender.definition()?;
        let timeout = sender.timeout();
        let call = definition.prepare_call(&self.action())?;
        let request = call.request(&self.id, self.body.clone())?;

        let mut exchange = Exchange::new(sender).map_err(|failed| failed.error)?;
        let response = exchange
            .send(&self.id, request, definition.auth.as_ref())
            .await
            .map_err(|failed| failed.error)?;
        let status = response.status();
        if status.is_success() && !call.has_success_rule() {
            return Ok(());
        }

        let retry_after = response
            .headers()
            .get(http::header::RETRY_AFTER)
            .and_then(|value| value.to_str().ok())
            .map_or(Duration::ZERO, |text| parse_retry_after(text, clock::wall()));
        let headers = redacted_headers(response.headers(), &exchange.redactor);
        let (bytes, _) = exchange::read_body(response, MAX_WEBHOOK_ANSWER_BYTES, timeout).await;
        let text = |_| Value::String(String::from_utf8_lossy(&bytes).into_owned());
        let body = Value::from_json(&bytes).unwrap_or_else(text);

        match call.classify_response(&Response {
            status: status.as_u16(),
            headers,
            body: exchange.redactor.mask_value(body),
        }) {
            ResponseVerdict::Done(_) => Ok(()),
            ResponseVerdict::Retry(why) | ResponseVerdict::Failed(why) => {
                let why = exchange.redactor.quote(&why);
                let error = format!("{} answered {status}: {why}", exchange.origin)
                    .trim_end_matches([':', ' '])
                    .to_owned();
                Err(NoticeError { error, retry_after })
            }
        }
    }
}
