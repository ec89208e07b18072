//! The JSON events about messages and consent. A stream gets them only if it names their types.

use crate::catalog::WorkspaceView;
use crate::catalog::event_streams::events::{
    SUPPRESSION_ADDED, SUPPRESSION_REMOVED, id_of, none_if_empty, subscribes_to_type,
};
use crate::messages::{self, event_id, execution_of, type_of};
use crate::shard::decision::Decision;
use bytes::Bytes;
use serde_json::{Value, json};
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::contact::consent::{
    PREFERENCES_CHANGED_SIGNAL, resubscribed_at, unsubscribed_at,
};
use sojourn_journey::customers::contact::reader::strip_display_name;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{cause::Cause, link_step::Step};
use sojourn_proto::v1;

const UNSUBSCRIBED: &str = "consent.unsubscribed";
const SUBSCRIBED: &str = "consent.subscribed";
const TOPICS_CHANGED: &str = "consent.topics_changed";

/// The opt-in event types, which a stream receives only if it lists them.
pub const MESSAGE_TYPES: [&str; 14] = [
    "message.sent",
    "message.skipped",
    "message.failed",
    "message.bounced",
    "message.opened",
    "message.clicked",
    "message.replied",
    "message.complained",
    "message.unsubscribed",
    UNSUBSCRIBED,
    SUBSCRIBED,
    TOPICS_CHANGED,
    SUPPRESSION_ADDED,
    SUPPRESSION_REMOVED,
];

/// Whether a stream names any of [`MESSAGE_TYPES`].
pub fn has_message_types(stream: &v1::EventStream) -> bool {
    MESSAGE_TYPES.iter().any(|kind| subscribes_to_type(stream, kind))
}

/// The customer's new consent, if a signal or merge changes it. Repeating an opt-out is not a
/// change, so a CRM that echoes one causes no loop.
pub(crate) fn consent_change(
    cause: &Cause,
    before: Option<&Customer>,
    after: &Customer,
) -> Option<bool> {
    let consent = |customer: &Customer| match unsubscribed_at(customer) {
        Some(_) => Some(false),
        None => resubscribed_at(customer).map(|_| true),
    };
    let can_change = match cause {
        Cause::Link(link) => matches!(link.step, Some(Step::Adopt(_))),
        other => matches!(other, Cause::Signal(_)),
    };
    consent(after).filter(|now| can_change && before.and_then(consent) != Some(*now))
}

/// The type and data of a decision's consent event.
fn consent_event_of(decision: &Decision) -> Option<(&'static str, Value)> {
    match (decision.counted.as_ref()?.subscribed, &decision.cause) {
        (Some(true), _) => Some((SUBSCRIBED, json!({}))),
        (Some(false), _) => Some((UNSUBSCRIBED, json!({}))),
        (None, Cause::Signal(sent))
            if sent.r#type == PREFERENCES_CHANGED_SIGNAL && sent.source == "sojourn" =>
        {
            Some((TOPICS_CHANGED, serde_json::from_slice(&sent.data).ok()?))
        }
        (None, _) => None,
    }
}

pub(super) fn is_relevant(decision: &Decision, workspace: &WorkspaceView) -> bool {
    (workspace.streams_messages && messages::may_have_events(decision))
        || (workspace.streams_consent && consent_event_of(decision).is_some())
}

/// The events that a stream selects among a decision's message events and its change of consent.
pub(super) fn select_events(
    stream: &v1::EventStream,
    decision: &Decision,
    events: &[v1::MessageEvent],
) -> Vec<Bytes> {
    let signal = match &decision.cause {
        Cause::Signal(sent) => Some(sent),
        _ => None,
    };
    // Imported history sends no messages, but its opt-outs take effect now, so every stream gets
    // them.
    let imported = signal.is_some_and(|sent| sent.history() != v1::History::Unspecified);
    let envelope = |id: String, kind: &str, occurred: Time, data: Value| {
        json!({
            "id": id,
            "type": kind,
            "occurred_at": occurred.to_string(),
            "recorded_at": decision.at.to_string(),
            "customer": { "name": decision.customer.name, "value": decision.customer.value },
            "imported": imported,
            "signal": signal.map(|sent| json!({ "id": sent.id, "source": sent.source, "type": sent.r#type })),
            "data": data,
        })
    };

    let mut found = Vec::new();
    for event in events {
        if subscribes_to_type(stream, type_of(event))
            && (stream.journeys.is_empty() || stream.journeys.contains(&event.journey))
        {
            let mut json = envelope(
                event_id(decision, event),
                type_of(event),
                Time(event.time),
                message_data_json(event),
            );
            json["journey"] = json!(event.journey);
            json["instance"] = json!(event.instance);
            json["execution"] = json!(none_if_empty(execution_of(event)));
            found.push(json.to_string().into());
        }
    }

    if let Some((kind, data)) =
        consent_event_of(decision).filter(|(kind, _)| subscribes_to_type(stream, kind))
    {
        let id = id_of(&format!("{}/{kind}", decision.id));
        found.push(envelope(id, kind, decision.occurred, data).to_string().into());
    }
    found
}

fn message_data_json(event: &v1::MessageEvent) -> Value {
    json!({
        "message_id": event.id,
        "version": (event.version > 0).then_some(event.version),
        "place": none_if_empty(&event.place),
        "broadcast": broadcast::broadcast_of_journey(&event.journey),
        "class": none_if_empty(&event.class),
        "channel": event.channel,
        "address": none_if_empty(strip_display_name(&event.to)),
        "template": none_if_empty(&event.template),
        "template_revision": (event.template_revision > 0).then_some(event.template_revision),
        "language": none_if_empty(&event.language),
        "subject": none_if_empty(&event.subject),
        "reason": none_if_empty(&event.reason),
    })
}
