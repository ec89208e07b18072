//! Makes a test call to an endpoint at a user's request, and shows the request and response with
//! their secrets masked.

use super::exchange::{self, Exchange, USER_AGENT_VALUE, UnsignedRequest};
use super::outcome::{check_storable, opt_out_suppression, redacted_headers};
use super::redact::{MASK, Redactor};
use super::{auth, status_line};
use crate::actions::attempt::ActionContext;
use crate::actions::endpoints::EndpointSender;
use crate::actions::sandbox;
use crate::catalog::address::Recipients;
use crate::limits::MAX_EVALUATED_RESPONSE_BYTES;
use crate::messages::recipients;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::Action;
use sojourn_journey::language::action_kind::ActionKind;
use sojourn_journey::language::endpoint::{
    Call, Definition, InputKind, OPERATION, Request, Response, ResponseVerdict, credential,
};
use sojourn_proto::v1::{self, TrialOutcome};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::time::Instant;
use url::Url;

/// The most bytes of a response's body that are shown.
const MAX_SHOWN_BODY_BYTES: usize = 64 * 1024;

/// A validated test call. Before sending it, the caller must check that the workspace may contact
/// its [recipients](EndpointTestCall::recipients).
pub struct EndpointTestCall<'a> {
    context: &'a ActionContext,
    workspace: &'a str,
    endpoint: &'a v1::Endpoint,
    definition: Arc<Definition>,
    action: Action,
    request: Request,
    shown: v1::TrialRequest,
    id: String,
    now: i64,
}

impl<'a> EndpointTestCall<'a> {
    /// Builds the request, without reading any secret.
    ///
    /// # Errors
    /// The operation or its inputs do not fit the endpoint's definition.
    pub fn new(
        context: &'a ActionContext,
        workspace: &'a str,
        endpoint: &'a v1::Endpoint,
        operation: &str,
        inputs: BTreeMap<String, Value>,
    ) -> Result<EndpointTestCall<'a>, String> {
        let sender = context.endpoints.sender(workspace, endpoint);
        let definition = sender.definition()?;
        let action = Action {
            place: String::new(),
            kind: ActionKind::Webhook,
            to: endpoint.name.clone(),
            body: build_action_body(&definition, operation, inputs)?,
            awaited: None,
            fingerprint: None,
            trace: None,
        };
        // No decision depends on this random ID, so simulations need not reproduce it.
        #[allow(clippy::disallowed_methods)]
        let id = format!("try-{}", hex::encode(rand::random::<[u8; 12]>()));
        let now = exchange::seconds_now();
        let call = definition.prepare_call(&action)?;
        let request = call.request(&id, action.body.clone())?;
        let shown = redacted_request(&sender, &definition, &id, now, request.clone())?;
        Ok(EndpointTestCall {
            context,
            workspace,
            endpoint,
            definition,
            action,
            request,
            shown,
            id,
            now,
        })
    }

    /// The normalised addresses that the call may send a message to.
    ///
    /// # Errors
    /// The recipient is a phone number that cannot be read.
    pub fn recipients(&self) -> Result<BTreeSet<String>, String> {
        let declared = self.definition.prepare_call(&self.action)?.recipient();
        let declared = Recipients::read(&declared.unwrap_or_default());
        if declared.is_damaged {
            return Err(recipients::UNREADABLE_PHONE_ERROR.to_owned());
        }
        let mut all = recipients::addresses_in_body(&self.action);
        all.extend(declared.addresses);
        Ok(all)
    }

    /// The request, without sending it.
    pub fn preview(&self) -> v1::TryEndpointResponse {
        self.build_response(TrialOutcome::Previewed, String::new())
    }

    fn build_response(&self, outcome: TrialOutcome, error: String) -> v1::TryEndpointResponse {
        v1::TryEndpointResponse {
            request: Some(self.shown.clone()),
            outcome: outcome.into(),
            error,
            ..Default::default()
        }
    }

    /// Makes one attempt, or captures it in a sandbox. The attempt bypasses the endpoint's queue
    /// and circuit breaker, so it can be used to find out why they are blocked.
    pub async fn send(&self, until: Instant) -> v1::TryEndpointResponse {
        if self.context.is_sandbox(self.workspace) {
            let request = v1::CapturedRequest {
                kind: ActionKind::Webhook.word().to_owned(),
                to: self.endpoint.name.clone(),
                ..sandbox::to_captured_request(self.request.clone())
            };
            self.context.capture(self.workspace, &self.id, request);
            return self.build_response(TrialOutcome::Captured, String::new());
        }
        match tokio::time::timeout_at(until, Box::pin(self.exchange())).await {
            Ok(Ok(tried)) => tried,
            Ok(Err(error)) => self.build_response(TrialOutcome::Retry, error),
            Err(_) => {
                let late = "the endpoint did not respond before the deadline";
                self.build_response(TrialOutcome::Unknown, late.to_owned())
            }
        }
    }

    async fn exchange(&self) -> Result<v1::TryEndpointResponse, String> {
        let call = self.definition.prepare_call(&self.action)?;
        let sender = self.context.endpoints.sender(self.workspace, self.endpoint);
        let timeout = sender.timeout();

        let started = Instant::now();
        let mut exchange = Exchange::new(sender).map_err(|failed| failed.error)?;
        let auth = self.definition.auth.as_ref();
        let sent = exchange.send_at(&self.id, self.now, self.request.clone(), auth);
        let response = match sent.await {
            Ok(response) => response,
            Err(failed) if exchange.is_unanswered => {
                return Ok(self.build_response(TrialOutcome::Unknown, failed.error));
            }
            Err(failed) => return Err(failed.error),
        };

        let status = response.status();
        let redactor = &exchange.redactor;
        let headers = redacted_headers(response.headers(), redactor);
        let (bytes, incomplete) =
            exchange::read_body(response, MAX_EVALUATED_RESPONSE_BYTES, timeout).await;

        let text = String::from_utf8_lossy(&bytes);
        let mut body = redactor.mask_text(&text);
        let truncated = incomplete.is_some() || body.len() > MAX_SHOWN_BODY_BYTES;
        body.truncate(body.floor_char_boundary(MAX_SHOWN_BODY_BYTES));
        let shown = v1::TrialResponse {
            status: status.as_u16().into(),
            headers: match &headers {
                Value::Map(all) => (all.iter())
                    .map(|(name, value)| (name.clone(), redactor.mask_text(&value.to_text())))
                    .collect(),
                _ => BTreeMap::new(),
            },
            body,
            truncated,
            duration_ms: started.elapsed().as_millis().try_into().unwrap_or(u32::MAX),
        };

        let response = Response {
            status: status.as_u16(),
            headers,
            body: redactor.mask_value(match Value::from_json(&bytes) {
                Ok(body) => body,
                Err(_) if text.trim().is_empty() => Value::Null,
                Err(_) => Value::String(text.to_string()),
            }),
        };
        let who = format!("{} answered {}", exchange.origin, status_line(status));
        let judged = if incomplete.is_some() && status.is_success() && call.has_success_rule() {
            let error = format!("{who}, but the response is incomplete or too large to evaluate");
            self.build_response(TrialOutcome::Unknown, error)
        } else {
            self.evaluate_response(&call, &response, &who, redactor).await
        };
        Ok(v1::TryEndpointResponse { response: Some(shown), ..judged })
    }

    /// Reports what a journey would make of a response, and records any opt-out in it.
    async fn evaluate_response(
        &self,
        call: &Call<'_>,
        response: &Response,
        who: &str,
        redactor: &Redactor,
    ) -> v1::TryEndpointResponse {
        let (mut outcome, why) = match call.classify_response(response) {
            ResponseVerdict::Done(result) => {
                let mut done = self.build_response(TrialOutcome::Done, String::new());
                match result.and_then(check_storable) {
                    Ok(Value::Null) => {}
                    Ok(result) => done.result = redactor.mask_text(&result.to_json()),
                    Err(why) => done.warnings.push(format!(
                        "a journey could not use the result: {}",
                        redactor.quote(&why)
                    )),
                }
                return done;
            }
            ResponseVerdict::Retry(why) => (TrialOutcome::Retry, why),
            // Without a definition, only a 410 is final.
            ResponseVerdict::Failed(why)
                if self.endpoint.definition.is_empty() && response.status != 410 =>
            {
                (TrialOutcome::Retry, why)
            }
            ResponseVerdict::Failed(why) => (TrialOutcome::Failed, why),
        };

        let mut warnings = Vec::new();
        if let Some(address) = call.opted_out_recipient(response) {
            outcome = TrialOutcome::Failed;
            let entry = opt_out_suppression(&self.endpoint.name, address);
            let recorded = self.context.authority.suppress(self.workspace, entry).await;
            warnings.push(match recorded {
                Ok(()) => {
                    "the recipient has opted out, and is now on the suppression list".to_owned()
                }
                Err(why) => {
                    format!("the recipient has opted out, but that could not be recorded: {why}")
                }
            });
        }

        let error = match redactor.quote(&why) {
            quoted if quoted.is_empty() || response.body == Value::Null => who.to_owned(),
            quoted => format!("{who}: {quoted}"),
        };
        v1::TryEndpointResponse { warnings, ..self.build_response(outcome, error) }
    }
}

/// Builds the action body for a test call. Inputs that are declared as lists or maps may be given
/// as JSON text.
fn build_action_body(
    definition: &Definition,
    operation: &str,
    mut inputs: BTreeMap<String, Value>,
) -> Result<Vec<u8>, String> {
    match (definition.operations.as_slice(), operation) {
        ([], "") => return Ok(Value::Map(inputs).to_json().into_bytes()),
        ([], _) => {
            return Err("the endpoint has no operations, so leave out the operation".to_owned());
        }
        (all, "") => {
            let names = Vec::from_iter(all.iter().map(|one| one.name.as_str()));
            return Err(format!("name one of the operations: {}", names.join(", ")));
        }
        _ => {}
    }

    let declared = definition.operation(operation).into_iter();
    for input in declared.flat_map(|operation| &operation.inputs) {
        if matches!(input.kind, InputKind::List | InputKind::Map)
            && let Some(Value::String(text)) = inputs.get(&input.name)
            && !text.is_empty()
        {
            let value = Value::from_json(text.as_bytes()).map_err(|why| {
                let name = &input.name;
                let kind = input.kind;
                format!("the input `{name}` must be a {kind} in JSON: {why}")
            })?;
            inputs.insert(input.name.clone(), value);
        }
    }

    inputs.insert(OPERATION.to_owned(), Value::String(operation.to_owned()));
    Ok(Value::Map(inputs).to_json().into_bytes())
}

/// The request as it is sent, with a mask in place of each secret.
fn redacted_request(
    sender: &EndpointSender<'_>,
    definition: &Definition,
    id: &str,
    now: i64,
    request: Request,
) -> Result<v1::TrialRequest, String> {
    let mut base = Url::parse(sender.url())
        .map_err(|why| format!("the endpoint's URL is not valid: {why}"))?;
    if sender.has_credential(credential::URL) {
        base.set_path(MASK);
        base.set_query(None);
    }

    let mut redactor = Redactor::default();
    redactor.add_url(&base, false);
    let request = UnsignedRequest::new(&base, id, now, request).map_err(|failed| failed.error)?;

    let mut headers = BTreeMap::from([("user-agent".to_owned(), USER_AGENT_VALUE.to_owned())]);
    for (name, value) in &request.headers {
        let value = String::from_utf8_lossy(value.as_bytes());
        headers.insert(name.to_string(), value.into_owned());
    }
    if sender.is_signed() {
        headers.insert("webhook-signature".to_owned(), MASK.to_owned());
    }
    if let Some(auth) = &definition.auth {
        let (name, value) = auth::header(auth, MASK);
        headers.insert(name.to_ascii_lowercase(), value);
    }

    Ok(v1::TrialRequest {
        method: request.method.to_string(),
        url: redactor.mask_text(request.url.as_str()),
        headers,
        body: String::from_utf8_lossy(&request.body).into_owned(),
    })
}
