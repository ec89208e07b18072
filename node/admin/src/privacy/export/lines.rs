//! The lines of an export. Their fields are a public format, described in
//! `docs/reference/privacy-rules.md`.

use super::audiences::{measures_to_json, memberships_to_json};
use super::results::{folded_orders_to_json, goal_runs_to_json, orders_to_json};
use serde_json::{Map, Value as Json, json};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::address::hashed_address;
use sojourn_engine::catalog::topics::{REASON_JOINED, choice_key};
use sojourn_engine::messages::{ChannelDelivery, exclusion_event};
use sojourn_engine::record_id::RecordId;
use sojourn_engine::shard::decision::Decision;
use sojourn_journey::customers::audience::Audiences;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{ActionOutcome, Event, EventKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1;
use std::collections::BTreeMap;

fn value_to_json(value: &Value) -> Json {
    serde_json::from_str(&value.to_json()).unwrap_or_else(|_| value.to_text().into())
}

pub(super) fn values_to_json<'a>(all: impl IntoIterator<Item = (&'a String, &'a Value)>) -> Json {
    let all = all.into_iter().map(|(name, one)| (name.clone(), value_to_json(one)));
    Json::Object(all.collect::<Map<_, _>>())
}

fn identifier_to_json(identifier: &Identifier) -> Json {
    json!({ "name": identifier.name, "value": identifier.value })
}

fn format_time(at: Time) -> String {
    at.to_string()
}

/// Appends stored JSON to an object without parsing it, so that numbers and the order of keys stay
/// as they were sent.
fn append_raw_json(object: &Json, fields: &[(&str, &[u8])]) -> String {
    let mut line = object.to_string();
    line.pop();
    for (name, raw) in fields {
        let text = String::from_utf8_lossy(raw);
        let json = match serde_json::from_str::<serde::de::IgnoredAny>(&text) {
            // Valid JSON has line breaks only between its tokens.
            Ok(_) => text.replace(['\n', '\r'], " "),
            Err(_) if text.is_empty() => "{}".to_owned(),
            Err(_) => Json::from(text).to_string(),
        };
        line.push_str(&format!(",\"{name}\":{json}"));
    }
    line + "}"
}

pub(super) fn customer_line(
    workspace: &str,
    customer: &Customer,
    audiences: &Audiences,
    consent: &Json,
) -> String {
    let attributes = customer.attributes.iter().map(|(name, a)| (name, &a.value));
    let linked = customer
        .links
        .linked
        .iter()
        .map(|link| json!({ "identifier": identifier_to_json(&link.identifier), "at": format_time(link.at) }));
    let early = customer.early.iter().map(
        |fact| json!({ "journey": fact.journey, "path": fact.path, "value": value_to_json(&fact.value) }),
    );
    // A conflict's owner is another person, so only the identifier that this customer's signals
    // carried is exported.
    let conflicts = customer.links.conflicts.iter().map(|c| identifier_to_json(&c.identifier));
    let groups = customer.assignments.iter().map(|((journey, split), one)| {
        json!({ "journey": journey, "split": split, "group": one.group, "at": format_time(one.at) })
    });

    let member_of = customer.member_of.iter().map(|one| {
        json!({
            "account_id": one.account_id,
            "role": one.role,
            "left": !one.is_current(),
            "at": format_time(one.occurred),
        })
    });

    let line = json!({
        "kind": "customer",
        "member_of": member_of.collect::<Json>(),
        "consent": consent,
        "workspace": workspace,
        "key": identifier_to_json(&customer.key),
        "identifiers": customer.identifiers.iter().map(identifier_to_json).collect::<Json>(),
        "linked": linked.collect::<Json>(),
        "not_linked": conflicts.collect::<Json>(),
        "attributes": values_to_json(attributes),
        "groups": groups.collect::<Json>(),
        "audiences": memberships_to_json(audiences, &customer.audiences),
        "measures": measures_to_json(audiences, &customer.audiences),
        "lookback_facts": early.collect::<Json>(),
        "orders": orders_to_json(customer),
        "earlier_orders": folded_orders_to_json(customer),
        "goals": goal_runs_to_json(customer),
    });
    line.to_string()
}

/// The entries for any spelling of these addresses, each once, and the changes to them that streams
/// keep.
pub(super) fn suppression_lines(
    catalog: &CatalogState,
    workspace: &str,
    addresses: impl IntoIterator<Item = String>,
) -> Vec<String> {
    let mut lines = BTreeMap::new();
    let mut events = Vec::new();
    for address in addresses {
        for change in catalog
            .suppression_feed
            .find_by_address(workspace, &hashed_address(workspace, &address))
        {
            let line = json!({
                "kind": "suppression_event",
                "at": format_time(Time(change.at)),
                "stream": change.stream,
                "address": address,
                "removed": change.removed,
            });
            events.push(line.to_string());
        }
        for entry in catalog.suppressions_of(workspace, &address) {
            let line = suppression_line(&address, &entry);
            lines.insert((entry.address, entry.reason, entry.topic), line);
        }
    }
    lines.into_values().chain(events).collect()
}

/// The topics that the customers with these record IDs have subscribed to or left.
pub(super) fn topic_lines<'a>(
    catalog: &CatalogState,
    workspace: &str,
    records: impl Iterator<Item = &'a String>,
) -> Vec<String> {
    let keys = records.filter_map(|id| Some(choice_key(workspace, RecordId::parse(id)?)));
    let mut choices = Vec::from_iter(
        keys.flat_map(|key| catalog.suppressions.for_exact_address(workspace, &key)),
    );
    // Leaving a topic overrides a subscription to it. Without a topic, the later choice counts.
    choices.sort_by_key(|choice| {
        let has_left = choice.reason != REASON_JOINED;
        (has_left && !choice.topic.is_empty(), choice.at, has_left)
    });
    let mut lines = BTreeMap::new();
    for choice in choices {
        let line = json!({
            "kind": "topic",
            "topic": choice.topic,
            "subscribed": choice.reason == REASON_JOINED,
            "at": format_time(Time(choice.at)),
        });
        lines.insert(choice.topic, line.to_string());
    }
    lines.into_values().collect()
}

fn suppression_line(address: &str, entry: &v1::Suppression) -> String {
    let reason = entry.reason().as_str_name().trim_start_matches("SUPPRESSION_REASON_");
    let line = json!({
        "kind": "suppression",
        "address": address,
        "reason": reason.to_lowercase(),
        "at": format_time(Time(entry.at)),
        "note": entry.note,
        "topic": (!entry.topic.is_empty()).then_some(&entry.topic),
    });
    line.to_string()
}

pub(super) fn execution_line(workspace: &str, execution: &Execution) -> String {
    let facts = execution.own_facts().map(|(path, fact)| (path, &fact.value));
    let line = json!({
        "kind": "execution",
        "id": execution.id(workspace).to_string(),
        "journey": execution.journey,
        "version": execution.version,
        "instance": execution.instance,
        "status": execution.status.word(),
        "stage": execution.visit.stage,
        "outcome": execution.outcome,
        "started_at": format_time(execution.started.at),
        "ended_at": execution.ended.map(|ended| format_time(ended.at)),
        "facts": values_to_json(facts),
        "variables": values_to_json(execution.own_variables()),
        "kept": values_to_json(&execution.kept),
    });
    line.to_string()
}

pub(crate) fn signal_line(at: Time, signal: &v1::Signal) -> String {
    let identifiers =
        signal.identifiers.iter().map(|one| json!({ "name": one.name, "value": one.value }));
    let mut head = json!({
        "kind": "signal",
        "received_at": format_time(at),
        "id": signal.id,
        "source": signal.source,
        "type": signal.r#type,
        "time": signal.time.map(|micros| format_time(Time(micros))),
        "identifiers": identifiers.collect::<Json>(),
    });
    if signal.edit_lists {
        head["edit_lists"] = true.into();
    }
    if !signal.member_of.is_empty() {
        let entries = signal
            .member_of
            .iter()
            .map(|one| json!({ "account_id": one.account_id, "role": one.role, "left": one.left }));
        head["member_of"] = entries.collect::<Json>();
    }

    let raw = [("data", &signal.data[..]), ("attributes", &signal.attributes[..])];
    append_raw_json(&head, &raw)
}

/// The decision's signal or command, followed by its events.
pub(super) fn decision_lines(decision: &Decision) -> Vec<String> {
    let at = format_time(decision.at);
    let mut lines = Vec::new();
    match &decision.cause {
        Cause::Signal(sent) => lines.push(signal_line(decision.at, sent)),
        Cause::Action(cause) if !matches!(&cause.delivery[..], b"" | b"{}") => {
            let is_email = ChannelDelivery::read(&cause.delivery).is_none();
            let kind = if is_email { "email" } else { "message" };
            let head = json!({ "kind": kind, "at": at, "execution": cause.execution, "action_number": cause.action });
            lines.push(append_raw_json(&head, &[("details", &cause.delivery[..])]));
        }
        Cause::Sweep(_) => lines.extend(exclusion_event(decision).map(|email| {
            let details =
                json!({ "to": email.to, "journey": email.journey, "skipped": email.reason });
            json!({ "kind": "email", "at": at, "details": details }).to_string()
        })),
        Cause::Command(command) => {
            let by = command.by.clone().unwrap_or_default();
            let line = json!({
                "kind": "command",
                "at": at,
                "command": command.kind,
                "execution": command.execution,
                "actor": by.actor,
                "reason": by.reason,
            });
            lines.push(line.to_string());
        }
        _ => {}
    }
    lines.extend(earlier_attributes_line(decision));

    for part in &decision.parts {
        let id = decision.execution_id(part).to_string();
        lines.extend(part.events.iter().filter_map(|one| event_line(&id, one)));
    }
    lines
}

/// The values that a decision has replaced with others. The signals that set them may have expired.
fn earlier_attributes_line(decision: &Decision) -> Option<String> {
    let earlier = decision.replaced.attributes.iter().filter_map(|(name, earlier)| {
        let value = &earlier.as_ref()?.value;
        let new = decision.change.attributes.get(name);
        new.is_none_or(|new| new.value != *value).then_some((name, value))
    });
    let earlier = Vec::from_iter(earlier);

    (!earlier.is_empty()).then(|| {
        let at = format_time(decision.at);
        let attributes = values_to_json(earlier);
        json!({ "kind": "earlier_attributes", "at": at, "attributes": attributes }).to_string()
    })
}

/// An event's line; `None` for those that hold nothing about the customer, such as timers.
fn event_line(execution: &str, event: &Event) -> Option<String> {
    let mut raw = Vec::new();
    let mut line = match &event.what {
        EventKind::Action(action) => {
            raw.push(("body", action.body.as_slice()));
            json!({ "kind": "action", "action": action.kind.word(), "to": action.to, "place": action.place })
        }
        EventKind::Settled { action, outcome, .. } => {
            let (result, detail) = match outcome {
                ActionOutcome::Done { detail } => ("done", detail.as_str()),
                ActionOutcome::Failed { error } => ("failed", error.as_str()),
                ActionOutcome::Skipped { reason } => ("skipped", reason.text()),
            };
            json!({ "kind": "action_result", "action_number": action, "result": result, "detail": detail })
        }
        EventKind::Attempted { action, error, .. } => {
            json!({ "kind": "action_result", "action_number": action, "result": "retrying", "detail": error })
        }
        EventKind::Started { journey, stage, .. } => {
            json!({ "kind": "event", "event": "started", "journey": journey, "stage": stage })
        }
        EventKind::Moved { from, to, .. } => {
            json!({ "kind": "event", "event": "moved", "from": from, "to": to })
        }
        EventKind::Migrated(migrated) => {
            json!({ "kind": "event", "event": "migrated", "version": migrated.version, "stage": migrated.stage })
        }
        EventKind::Ended { status, outcome, .. } => {
            json!({ "kind": "event", "event": "ended", "status": status.word(), "outcome": outcome })
        }
        EventKind::Fact { path: name, value: new, changed: true, .. }
        | EventKind::Variable { name, value: new, changed: true }
        | EventKind::Kept { name, value: new } => {
            json!({ "kind": "event", "event": "set", "name": name, "value": value_to_json(new) })
        }
        EventKind::Inherited(inherited) => {
            json!({ "kind": "event", "event": "inherited", "from": inherited.from.key.to_string() })
        }
        EventKind::Incident { message, .. } => {
            json!({ "kind": "event", "event": "incident", "message": message.text() })
        }
        _ => return None,
    };

    line["execution"] = execution.into();
    line["number"] = event.number.into();
    line["at"] = format_time(event.at).into();
    Some(append_raw_json(&line, &raw))
}
