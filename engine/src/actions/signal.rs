//! Sends the signals of `signal`, `add_tags` and `remove_tags` actions, and Sojourn's own
//! notifications. Their IDs derive from the action, so repeats are deduplicated.

use super::attempt::{ActionContext, Attempt, defer_during_outage};
use super::backoff::Backoff;
use crate::convert::signal::Violation;
use crate::erasure::late::is_customer_erased;
use crate::request::linking::Records;
use crate::request::{CustomerInput, CustomerKey, Reply};
use crate::shard::decision::Decision;
use crate::shard::queries::read;
use futures::future::BoxFuture;
use sojourn_journey::data::signal::{Identifier, TAGGED};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::problem::shorten;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The `source` field of the signals that Sojourn sends itself.
const SOURCE: &str = "sojourn";
/// The maximum number of attempts at a notification that the shard's owner rejects.
const MAX_NOTIFY_ATTEMPTS: u32 = 5;
/// How long a notification waits for its shard to have a reachable owner.
const MAX_OUTAGE_WAIT: Duration = Duration::from_secs(24 * 3_600);

/// Routes signals to the nodes that own their customers.
pub trait SignalSender: Send + Sync {
    fn send(&self, customer: CustomerKey, input: CustomerInput) -> BoxFuture<'_, Reply>;

    /// Access to individual records, for merges.
    fn records(&self) -> Arc<dyn Records>;

    /// Whether anything in a workspace listens to this type.
    fn has_listener_for(&self, workspace: &str, kind: &str) -> bool;
}

/// An action's signal. It is refused if its recipient was erased at or after `known_since`.
pub(crate) fn from_attempt(attempt: &Attempt, known_since: Time) -> Result<v1::Signal, String> {
    Ok(for_recipient(attempt, recipient(attempt)?, known_since))
}

/// Like [`from_attempt`], for one of the customers in the action's group.
pub(crate) fn for_recipient(attempt: &Attempt, to: Identifier, known_since: Time) -> v1::Signal {
    let mut body = attempt.action.fields();
    if let Some(attributes) = attempt.action.tag_edit_signal_attributes() {
        body.insert("type".to_owned(), Value::String(TAGGED.to_owned()));
        body.insert("attributes".to_owned(), Value::Map(attributes));
    }

    let json = |value: Option<Value>| value.map_or_else(Vec::new, |v| v.to_json().into_bytes());
    v1::Signal {
        id: attempt.idempotency_key(),
        source: SOURCE.to_owned(),
        r#type: body.remove("type").map_or_else(String::new, |t| t.to_text()),
        identifiers: vec![v1::Identifier { name: to.name, value: to.value }],
        data: json(body.remove("data")).into(),
        attributes: json(body.remove("attributes")).into(),
        edit_lists: attempt.action.kind.changes_tags(),
        traceparent: crate::convert::signal::format_traceparent(attempt.action.trace.as_deref()),
        unless_erased_since: Some(known_since.0),
        ..v1::Signal::default()
    }
}

/// Sends the signal, unless its recipient has been erased since the execution learned of them.
pub(super) async fn run(context: &ActionContext, attempt: &Attempt) -> AttemptResult {
    let postpone = |error: String| {
        let soon = Backoff::new(1, 500, 60_000);
        defer_during_outage(attempt, error, &soon, Duration::ZERO, Duration::ZERO)
    };
    let Some(sender) = attempt.snapshot() else {
        return postpone("the customer has just been merged or erased".to_owned());
    };

    let is_own = recipient(attempt).is_ok_and(|to| to == attempt.customer.key);
    let known_since = if is_own { attempt.known_since() } else { sender.execution.started.at };
    let mut reply = send(context, attempt, known_since).await;
    if is_customer_erased(&reply) && !is_own {
        match triggering_signal_time(attempt).await {
            Ok(Some(at)) => reply = send(context, attempt, at).await,
            Ok(None) => {}
            Err(error) => return postpone(error),
        }
    }

    match reply {
        _ if is_customer_erased(&reply) => {
            AttemptResult::Skipped { reason: "the recipient has been erased".into() }
        }
        Reply::Receipt(_) if attempt.action.kind.changes_tags() => {
            AttemptResult::Done { detail: shorten(&attempt.action.tags().join(", ")) }
        }
        Reply::Receipt(receipt) => {
            AttemptResult::Done { detail: receipt_summary(&receipt).to_owned() }
        }
        Reply::Refused(error) | Reply::NotFound(error) => AttemptResult::Failed { error },
        // The signal may have arrived anyway. Retrying is safe, because the recipient deduplicates
        // it by ID.
        other => postpone(format!("the customer's shard did not respond ({other:?})")),
    }
}

async fn send(context: &ActionContext, attempt: &Attempt, known_since: Time) -> Reply {
    let checked = from_attempt(attempt, known_since).and_then(|signal| {
        CustomerInput::signal(&attempt.customer.workspace, signal)
            .map_err(|wrong| describe_violations(&wrong))
    });
    match checked {
        Ok((customer, input)) => context.signals.send(customer, input).await,
        Err(error) => Reply::Refused(error),
    }
}

/// If the action takes its recipient from the signal that caused it, the time at which that signal
/// occurred.
async fn triggering_signal_time(attempt: &Attempt) -> Result<Option<Time>, String> {
    let reads_signal = attempt.with_definition(|action, _| {
        action
            .to
            .iter()
            .flat_map(|to| to.expressions())
            .any(|expression| expression.reads_builtin("signal"))
    });
    if reads_signal != Some(true) {
        return Ok(None);
    }
    let Some(shard) = attempt.shard.clone() else {
        return Ok(None);
    };
    let hash = attempt.customer.hash;
    let key = attempt.key.clone();
    let number = attempt.number;
    let executor = shard.env.executor.clone();
    let search = executor.blocking(move || {
        let mut found = None;
        let searched = read::records_while(&*shard, hash, 0, |record| {
            let parts = Decision::decode(&record.bytes)?.parts.into_iter();
            found = parts
                .filter(|p| {
                    p.journey == key.journey && p.instance == key.instance && p.run == key.run
                })
                .flat_map(|part| part.events)
                .find_map(|event| (event.number == number).then_some(event.occurred));
            Ok(found.is_none())
        });
        searched.map(|()| found).map_err(|error| error.to_string())
    });
    search.await.map_err(|error| error.to_string())?
}

/// The signal's recipient: the action's `name=value`, or else the execution's own customer.
fn recipient(attempt: &Attempt) -> Result<Identifier, String> {
    let to = attempt.action.to.trim();
    if to.is_empty() {
        return Ok(attempt.customer.key.clone());
    }
    let expected = || format!("`to` is {to:?}: expected NAME=VALUE, as in email=ann@example.org");
    let (name, value) = to.split_once('=').ok_or_else(expected)?;
    Identifier::new(name.trim(), value.trim()).map_err(|why| format!("{}: {why}", expected()))
}

pub(super) fn describe_violations(wrong: &[Violation]) -> String {
    wrong.iter().map(|v| format!("{}: {}", v.field, v.description)).collect::<Vec<_>>().join("; ")
}

fn receipt_summary(receipt: &v1::Receipt) -> &'static str {
    if receipt.duplicate { "sent before" } else { "sent" }
}

/// Sends a signal to an action's customer, and waits out an outage of their shard. Returns whether
/// it was acknowledged.
pub(super) async fn notify(
    context: &ActionContext,
    attempt: &Attempt,
    kind: &str,
    id: String,
    data: BTreeMap<String, Value>,
) -> bool {
    let key = &attempt.customer.key;
    let signal = v1::Signal {
        id,
        source: SOURCE.to_owned(),
        r#type: kind.to_owned(),
        identifiers: vec![v1::Identifier { name: key.name.clone(), value: key.value.clone() }],
        data: Value::Map(data).to_json().into_bytes().into(),
        unless_erased_since: Some(attempt.known_since().0),
        ..v1::Signal::default()
    };
    // Send from a separate task, so that the signal still reaches the next owner if this leadership
    // ends.
    let workspace = attempt.customer.workspace.clone();
    let sending = deliver(context.signals.clone(), workspace, attempt.key.journey.clone(), signal);
    tokio::spawn(sending).await.unwrap_or(false)
}

async fn deliver(
    signals: Arc<dyn SignalSender>,
    workspace: Arc<str>,
    journey: String,
    signal: v1::Signal,
) -> bool {
    let backoff = Backoff::new(MAX_NOTIFY_ATTEMPTS, 200, 5_000);
    let start = Instant::now();
    let mut rejections = 0;

    for n in 1..u32::MAX {
        let Ok((customer, input)) = CustomerInput::signal(&workspace, signal.clone()) else {
            break;
        };
        match signals.send(customer, input).await {
            Reply::Receipt(_) => return true,
            reply if is_customer_erased(&reply) => return false,
            Reply::Refused(_) | Reply::NotFound(_) => break,
            reply if is_outage(&reply) => {}
            _ => rejections += 1,
        }
        if backoff.is_last(rejections) || start.elapsed() > MAX_OUTAGE_WAIT {
            break;
        }
        tokio::time::sleep(backoff.delay_after(n, Duration::ZERO)).await;
    }

    tracing::warn!(kind = signal.r#type, journey, "gave up sending a signal");
    false
}

/// Whether a reply means that the shard has no reachable owner, rather than that its owner rejected
/// the signal.
fn is_outage(reply: &Reply) -> bool {
    match reply {
        Reply::NotOwner | Reply::Unknown(_) => true,
        Reply::Error(error) => error.cause == "not_owner",
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A sender that returns the given reply until the given instant, and succeeds afterwards.
    struct FailingSender(Reply, Instant);

    impl SignalSender for FailingSender {
        fn send(&self, _: CustomerKey, _: CustomerInput) -> BoxFuture<'_, Reply> {
            Box::pin(std::future::ready(if Instant::now() < self.1 {
                self.0.clone()
            } else {
                Reply::Receipt(v1::Receipt::default())
            }))
        }
        fn records(&self) -> Arc<dyn Records> {
            unreachable!("nothing is merged")
        }
        fn has_listener_for(&self, _: &str, _: &str) -> bool {
            true
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_notification_is_retried_through_a_partition_but_dropped_after_repeated_rejections() {
        for (reply, arrives) in [
            (Reply::NotOwner, true),
            (Reply::Unknown("no answer".into()), true),
            (Reply::unavailable("not_owner", String::new(), 0), true),
            (Reply::internal("a bug"), false),
        ] {
            let signal = v1::Signal {
                id: "1".into(),
                source: SOURCE.into(),
                r#type: "email.sent".into(),
                identifiers: vec![v1::Identifier { name: "crm".into(), value: "1".into() }],
                ..v1::Signal::default()
            };
            let sender =
                Arc::new(FailingSender(reply, Instant::now() + Duration::from_secs(3_600)));
            let sent = deliver(sender, "default".into(), "welcome".into(), signal).await;
            assert_eq!(sent, arrives);
        }
    }
}
