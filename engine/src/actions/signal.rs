//! `signal`: a signal to the same customer or to another, and those that Sojourn sends of itself. Their ids come from the action,
//! so that one that is sent again is known.

use super::attempt::{ActionContext, Attempt, defer};
use super::backoff::Backoff;
use crate::convert::signal::Violation;
use crate::linking::Records;
use crate::request::{CustomerKey, Input, Reply};
use futures::future::BoxFuture;
use sojourn_journey::decide::AttemptResult;
use sojourn_journey::signal::Identifier;
use sojourn_journey::value::Value;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The application that they come from.
const SOURCE: &str = "sojourn";
/// How often one is tried that nothing was waiting for.
const NOTIFY_ATTEMPTS: u32 = 5;

/// Takes signals to their customers, wherever these are decided.
pub trait SignalSender: Send + Sync {
    /// Sends one.
    fn send(&self, customer: CustomerKey, input: Input) -> BoxFuture<'_, Reply>;

    /// The way to single records, for merges.
    fn records(&self) -> Arc<dyn Records>;

    /// Whether anything in a workspace listens to this type.
    fn is_wanted(&self, workspace: &str, kind: &str) -> bool;
}

/// The signal that a `signal` action says.
pub(crate) fn of(attempt: &Attempt) -> Result<v1::Signal, String> {
    let to = recipient(attempt)?;
    let mut body = match Value::from_json(&attempt.action.body) {
        Ok(Value::Map(body)) => body,
        Ok(_) | Err(_) => BTreeMap::new(),
    };
    let json = |value: Option<Value>| value.map_or_else(Vec::new, |v| v.to_json().into_bytes());
    Ok(v1::Signal {
        id: attempt.idempotency_key(),
        source: SOURCE.to_owned(),
        r#type: body
            .remove("type")
            .map_or_else(String::new, |t| t.to_text()),
        identifiers: vec![v1::Identifier {
            name: to.name,
            value: to.value,
        }],
        data: json(body.remove("data")).into(),
        attributes: json(body.remove("attributes")).into(),
        ..v1::Signal::default()
    })
}

/// Sends it.
pub(super) async fn run(context: &ActionContext, attempt: &Attempt) -> AttemptResult {
    let failed = |error: String| AttemptResult::Failed { error };
    let signal = match of(attempt) {
        Ok(signal) => signal,
        Err(error) => return failed(error),
    };
    let (customer, input) = match Input::signal(&attempt.customer.workspace, signal) {
        Ok(checked) => checked,
        Err(wrong) => return failed(listed(&wrong)),
    };
    match context.signals.send(customer, input).await {
        Reply::Receipt(receipt) => AttemptResult::Done {
            detail: word(&receipt).to_owned(),
        },
        Reply::Refused(error) | Reply::NotFound(error) => failed(error),
        other => {
            // it may have arrived: with the same id it is the same signal
            let error = format!("the customer's shard did not respond ({other:?})");
            let soon = Backoff::new(1, 500, 60_000);
            defer(attempt, error, &soon, Duration::ZERO, Duration::ZERO)
        }
    }
}

/// Whose it is: `name=value`, or the customer of the journey.
fn recipient(attempt: &Attempt) -> Result<Identifier, String> {
    let to = attempt.action.to.trim();
    if to.is_empty() {
        return Ok(attempt.customer.key.clone());
    }
    let expected = || format!("`to` is {to:?}: expected NAME=VALUE, as in email=ann@example.org");
    let (name, value) = to.split_once('=').ok_or_else(expected)?;
    Identifier::new(name.trim(), value.trim()).map_err(|why| format!("{}: {why}", expected()))
}

fn listed(wrong: &[Violation]) -> String {
    let each = wrong
        .iter()
        .map(|v| format!("{}: {}", v.field, v.description));
    each.collect::<Vec<_>>().join("; ")
}

fn word(receipt: &v1::Receipt) -> &'static str {
    if receipt.duplicate {
        "sent before"
    } else {
        "sent"
    }
}

/// Says something to the customer of an action. Nothing waits for it: after some tries it is given up, and logged.
pub(super) async fn notify(
    context: &ActionContext,
    attempt: &Attempt,
    kind: &str,
    id: String,
    data: BTreeMap<String, Value>,
) {
    let key = &attempt.customer.key;
    let signal = v1::Signal {
        id,
        source: SOURCE.to_owned(),
        r#type: kind.to_owned(),
        identifiers: vec![v1::Identifier {
            name: key.name.clone(),
            value: key.value.clone(),
        }],
        data: Value::Map(data).to_json().into_bytes().into(),
        ..v1::Signal::default()
    };
    let backoff = Backoff::new(NOTIFY_ATTEMPTS, 200, 5_000);
    for n in 1..=NOTIFY_ATTEMPTS {
        let workspace = &attempt.customer.workspace;
        let Ok((customer, input)) = Input::signal(workspace, signal.clone()) else {
            break;
        };
        match context.signals.send(customer, input).await {
            Reply::Receipt(_) => return,
            Reply::Refused(_) | Reply::NotFound(_) => break,
            _ if backoff.is_last(n) => break,
            _ => tokio::time::sleep(backoff.pause(n, Duration::ZERO)).await,
        }
    }
    tracing::warn!(
        kind,
        journey = attempt.key.journey,
        "gave up sending a signal"
    );
}
