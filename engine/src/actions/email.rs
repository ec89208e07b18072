//! `email`: a message to one person, by the relay of the configuration.
//!
//! What the action says was rendered when it was decided. The text of a template is rendered here, with what is known of the
//! customer now: a correction of the template reaches all that were not sent yet.

mod compose;
pub mod links;
mod relay;
pub mod template;

pub use relay::{Relay, RelayConfig};

use super::attempt::{ActionContext, Attempt, retry};
use super::backoff::Backoff;
use super::breaker::EndpointHealth;
use super::signal;
use crate::catalog::TextKind;
use compose::EmailAction;
use links::Links;
use relay::SendError;
use sojourn_journey::decide::AttemptResult;
use sojourn_journey::value::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// The attribute of a customer that says: no e-mail any more.
pub const UNSUBSCRIBED: &str = "unsubscribed";

/// Sends it, and says so with a signal where anything listens to that.
pub(super) async fn run(context: &ActionContext, attempt: &Attempt) -> AttemptResult {
    let Some(relay) = &context.relay else {
        return AttemptResult::Skipped {
            reason: "not connected: this node has no e-mail relay (`[email]` in the configuration)"
                .into(),
        };
    };
    let action = match EmailAction::read(&attempt.action) {
        Ok(action) => action,
        Err(error) => return refused(context, attempt, error).await,
    };
    let known = attempt.snapshot();
    let unsubscribed = known.as_ref();
    let unsubscribed = unsubscribed.and_then(|k| k.customer.attributes.get(UNSUBSCRIBED));
    if !action.required && unsubscribed.is_some_and(|a| a.value == Value::Bool(true)) {
        return AttemptResult::Skipped {
            reason: "the customer has unsubscribed".into(),
        };
    }
    let template = |name: &str| {
        let texts = context.endpoints.texts(TextKind::Template);
        let text = texts.get(&attempt.customer.workspace, name);
        text.map(|text| text.text.clone())
    };
    let hooks = context.endpoints.hooks();
    let links = match (relay.public_url(), hooks.key()) {
        (Some(url), Some(cluster_key)) => Some(Links {
            url,
            cluster_key,
            tracking: relay.tracks(),
            link: links::link_of(attempt, about(attempt)),
        }),
        _ => None,
    };
    let message = action.message(relay, attempt, template, links.as_ref());
    let message = match message {
        Ok(message) => message,
        Err(error) => {
            // a person has to do something, and hears of it soon
            let soon = Backoff::new(8, 1_000, 600_000);
            return retry(attempt, error, &soon, Duration::ZERO);
        }
    };
    let turn = relay.turn(attempt).await;
    match relay.send(message).await {
        Ok(detail) => {
            turn.ended(EndpointHealth::Done);
            notify(context, attempt, "email.sent", BTreeMap::new()).await;
            AttemptResult::Done { detail }
        }
        Err(SendError::Relay { error, lives }) => {
            let seen = match lives {
                true => EndpointHealth::Declined,
                false => EndpointHealth::Failing {
                    error: error.clone(),
                    rest: Duration::ZERO,
                },
            };
            turn.ended(seen);
            retry(attempt, error, &relay.backoff(), Duration::ZERO)
        }
        Err(SendError::Recipient(error)) => {
            turn.ended(EndpointHealth::Declined);
            refused(context, attempt, error).await
        }
    }
}

/// It will never arrive.
async fn refused(context: &ActionContext, attempt: &Attempt, error: String) -> AttemptResult {
    let why = BTreeMap::from([("error".to_owned(), Value::String(error.clone()))]);
    notify(context, attempt, "email.bounced", why).await;
    AttemptResult::Failed { error }
}

/// Says to the customer's journeys what became of an e-mail, unless nothing listens to that.
async fn notify(
    context: &ActionContext,
    attempt: &Attempt,
    kind: &str,
    mut data: BTreeMap<String, Value>,
) {
    if !context.signals.is_wanted(&attempt.customer.workspace, kind) {
        return;
    }
    data.extend(about(attempt));
    let id = format!("{}.{kind}", attempt.idempotency_key());
    signal::notify(context, attempt, kind, id, data).await;
}

/// Which e-mail: what journeys can ask of the signals about it.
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
