//! Asks an endpoint for an email's attachment, within the endpoint's limits and with its
//! credentials.

use super::exchange::Exchange;
use super::{AttemptFailure, permanent_failure, unsent_failure};
use crate::actions::attempt::{ActionContext, Attempt};
use crate::actions::breaker::EndpointHealth;
use crate::actions::endpoints::EndpointSender;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::Action;
use sojourn_journey::language::action_kind::ActionKind;
use sojourn_journey::language::endpoint::OPERATION;
use std::collections::BTreeMap;
use std::time::Duration;

/// Why a request got no response.
pub(in crate::actions) struct FileRequestError {
    pub why: String,
    /// Whether another attempt would fail in the same way.
    pub is_final: bool,
}

/// Calls an operation, and returns the response with its body unread. Returns `None` if the
/// endpoint does not exist.
pub(in crate::actions) async fn request_file(
    context: &ActionContext,
    attempt: &Attempt,
    name: &str,
    (operation, inputs): (&str, &BTreeMap<String, Value>),
    id: &str,
) -> Option<Result<reqwest::Response, FileRequestError>> {
    let endpoints = &context.endpoints;
    let workspace = &*attempt.customer.workspace;
    let ticket = endpoints.limiter(workspace, name)?.enqueue(attempt.priority);
    let mut turn = endpoints.acquire_permit(ticket, workspace, name).await?;
    turn.set_action_id(xxhash_rust::xxh3::xxh3_64(id.as_bytes()));
    turn.set_log_context(attempt);

    let mut fields = inputs.clone();
    fields.insert(OPERATION.to_owned(), Value::String(operation.to_owned()));
    let call = Action {
        kind: ActionKind::Webhook,
        to: name.to_owned(),
        body: Value::Map(fields).to_json().into_bytes(),
        ..attempt.action.clone()
    };

    let endpoint = turn.endpoint().clone();
    let sent = Box::pin(send(endpoints.sender(workspace, &endpoint), &call, id)).await;
    Some(match sent {
        Ok(response) => {
            turn.finish(health_after(response.status()));
            Ok(response)
        }
        Err(failure) => {
            turn.finish(failure.health);
            let why = format!("endpoint `{name}`: {}", failure.error);
            Err(FileRequestError { why, is_final: failure.is_final })
        }
    })
}

async fn send(
    sender: EndpointSender<'_>,
    action: &Action,
    id: &str,
) -> Result<reqwest::Response, AttemptFailure> {
    let invalid = |why: String| permanent_failure(why, EndpointHealth::Unsent);
    let definition = sender.definition().map_err(unsent_failure)?;
    let call = definition.prepare_call(action).map_err(invalid)?;
    if call.operation.is_none() {
        return Err(invalid("it has no operations".to_owned()));
    }

    let request = call.request(id, Vec::new()).map_err(invalid)?;
    let mut exchange = Exchange::new(sender)?;
    exchange.send(id, request, definition.auth.as_ref()).await
}

/// A missing or expired file says nothing about the endpoint, so even 410 does not disable it.
fn health_after(status: http::StatusCode) -> EndpointHealth {
    if status.is_server_error() || status == http::StatusCode::TOO_MANY_REQUESTS {
        let error = format!("the request for an attachment returned {status}");
        EndpointHealth::Failing { error, rest: Duration::ZERO }
    } else if status.is_client_error() {
        EndpointHealth::Declined
    } else {
        EndpointHealth::Done
    }
}
