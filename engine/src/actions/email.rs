//! `email`: a message to one person, through the configured relay.
//!
//! The action's own texts were rendered when it was decided. A template is rendered here, with what is known about the
//! customer now, so correcting a template fixes every message that has not been sent yet.

mod compose;
pub mod links;
mod relay;
mod reply;
mod smtp;
pub mod template;

pub use relay::{Relay, RelayConfig, is_host_name};

use super::attempt::{ActionContext, Attempt, retry};
use super::backoff::Backoff;
use super::gate::{self, Audience};
use super::signal;
use crate::catalog::TextKind;
use compose::EmailAction;
use lettre::Message;
use links::Links;
use reply::Fault;
use smtp::SendError;
use sojourn_journey::decide::AttemptResult;
use sojourn_journey::value::Value;
use sojourn_proto::v1::{Suppression, SuppressionReason};
use std::collections::BTreeMap;
use std::time::Duration;

/// Sends the email, and tells the customer's journeys what became of it.
pub(super) async fn run(context: &ActionContext, attempt: &Attempt) -> AttemptResult {
    let Some(relay) = &context.relay else {
        return AttemptResult::Skipped {
            reason: "not connected: this node has no email relay (`[email]` in the configuration)"
                .into(),
        };
    };
    // A malformed key or `reply_to` is the journey's mistake. Only a malformed recipient is a bounce.
    let action = match EmailAction::read(&attempt.action) {
        Ok(action) => action,
        Err(error) if compose::mailbox("to", &attempt.action.to).is_ok() => {
            return AttemptResult::Failed { error };
        }
        Err(error) => return bounced(context, attempt, error, true).await,
    };
    let turn = relay.turn(&attempt.idempotency_key()).await;
    match deliver(context, attempt, relay, action).await {
        Ok(Ok(detail)) => {
            relay.accepted(turn);
            notify(context, attempt, "email.sent", BTreeMap::new()).await;
            AttemptResult::Done { detail }
        }
        Ok(Err(not_sent)) => not_sent,
        Err(refusal) => {
            let error = relay.failed(turn, &refusal);
            match refusal.fault {
                Fault::HardBounce => {
                    suppress(context, attempt, &refusal.text).await;
                    bounced(context, attempt, error, true).await
                }
                Fault::SoftBounce => bounced(context, attempt, error, false).await,
                Fault::Message => AttemptResult::Failed { error },
                Fault::RecipientBusy | Fault::Relay | Fault::RelayDown => {
                    retry(attempt, error, &relay.backoff(), Duration::ZERO)
                }
            }
        }
    }
}

/// Returns the relay's reply, or the result to record for a message that was not offered to it.
async fn deliver(
    context: &ActionContext,
    attempt: &Attempt,
    relay: &Relay,
    action: EmailAction,
) -> Result<Result<String, AttemptResult>, SendError> {
    // Connecting can be slow, so it comes before the check.
    let connection = relay.connection().await?;
    let admitted = gate::admit(context, attempt).await;
    match admitted.and_then(|audience| compose(context, attempt, relay, action, audience)) {
        Ok(message) => {
            relay
                .transfer(connection, &message, gate::confirm(context, attempt))
                .await
        }
        Err(not_sent) => {
            relay.keep(connection);
            Ok(Err(not_sent))
        }
    }
}

fn compose(
    context: &ActionContext,
    attempt: &Attempt,
    relay: &Relay,
    action: EmailAction,
    audience: Audience,
) -> Result<Message, AttemptResult> {
    let template = |name: &str| {
        let texts = context.endpoints.texts(TextKind::Template);
        let text = texts.get(&attempt.customer.workspace, name);
        text.map(|text| text.text.clone())
    };
    let hooks = context.endpoints.hooks();
    // Links act in the customer's name, so staff get none.
    let links = match (relay.public_url(), hooks.key()) {
        (Some(url), Some(cluster_key)) if audience != Audience::Staff => Some(Links {
            url,
            cluster_key,
            tracking: relay.tracks(),
            link: links::link_of(attempt, about(attempt)),
        }),
        _ => None,
    };
    action
        .message(relay, attempt, template, links.as_ref())
        .map_err(|error| {
            // Someone has to fix the template or the data, so this fails within minutes rather than days.
            retry(
                attempt,
                error,
                &Backoff::new(8, 1_000, 600_000),
                Duration::ZERO,
            )
        })
}

/// Puts an address that does not exist on the suppression list. If that fails, its next bounce tries again.
async fn suppress(context: &ActionContext, attempt: &Attempt, reply: &str) {
    let entry = Suppression {
        address: attempt.action.to.clone(),
        reason: SuppressionReason::HardBounce.into(),
        note: reply.to_owned(),
        ..Suppression::default()
    };
    if let Err(error) = context
        .authority
        .suppress(&attempt.customer.workspace, entry)
        .await
    {
        tracing::warn!(
            error,
            journey = attempt.key.journey,
            "a bounced address was not added to the suppression list"
        );
    }
}

async fn bounced(
    context: &ActionContext,
    attempt: &Attempt,
    error: String,
    hard: bool,
) -> AttemptResult {
    let data = BTreeMap::from([
        ("error".to_owned(), Value::String(error.clone())),
        ("hard".to_owned(), Value::Bool(hard)),
    ]);
    notify(context, attempt, "email.bounced", data).await;
    AttemptResult::Failed { error }
}

/// Tells the customer's journeys what became of an email, unless none listens or the email went to staff.
async fn notify(
    context: &ActionContext,
    attempt: &Attempt,
    kind: &str,
    mut data: BTreeMap<String, Value>,
) {
    if !context.signals.is_wanted(&attempt.customer.workspace, kind)
        || gate::audience(context, attempt) == Some(Audience::Staff)
    {
        return;
    }
    data.extend(about(attempt));
    let id = format!("{}.{kind}", attempt.idempotency_key());
    signal::notify(context, attempt, kind, id, data).await;
}

/// The data that identifies an email in the signals about it.
fn about(attempt: &Attempt) -> BTreeMap<String, Value> {
    let text = |text: &str| Value::String(text.to_owned());
    let mut about = BTreeMap::from([
        ("journey".to_owned(), text(&attempt.key.journey)),
        ("place".to_owned(), text(&attempt.action.place)),
        ("to".to_owned(), text(&attempt.action.to)),
    ]);
    if let Ok(Value::Map(mut body)) = Value::from_json(&attempt.action.body)
        && let Some(template) = body.remove("template")
    {
        about.insert("template".to_owned(), template);
    }
    about
}
