//! The `update`, `create`, `convert` and `tag` actions, which change a record in another
//! application. They are signed and retried like webhooks. docs/reference/language.md describes the
//! body.

use super::attempt::{ActionContext, Attempt};
use super::endpoint_limiter::QueueTicket;
use super::webhook;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use std::collections::BTreeMap;

pub(super) async fn run(
    context: &ActionContext,
    attempt: &Attempt,
    ticket: Option<QueueTicket>,
) -> AttemptResult {
    if let Some(skipped) = skip_without_endpoint(attempt) {
        return skipped;
    }
    webhook::run(context, attempt, ticket, body(attempt)).await
}

/// The result of an action that names no endpoint.
pub(super) fn skip_without_endpoint(attempt: &Attempt) -> Option<AttemptResult> {
    attempt
        .action
        .to
        .is_empty()
        .then(|| AttemptResult::Skipped { reason: "not connected: `to` names no endpoint".into() })
}

/// The request body: the action's fields, with its kind, customer and journey.
pub(super) fn body(attempt: &Attempt) -> Vec<u8> {
    let mut body = attempt.action.fields();
    let key = &attempt.customer.key;
    let text = |text: &str| Value::String(text.to_owned());
    let customer = BTreeMap::from([(key.name.clone(), text(&key.value))]);
    body.insert("action".into(), text(attempt.action.kind.word()));
    body.insert("customer".into(), Value::Map(customer));
    body.insert("journey".into(), text(&attempt.key.journey));
    Value::Map(body).to_json().into_bytes()
}
