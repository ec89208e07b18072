//! JSON output for customers and their consent, memberships and identifiers.

use super::{enum_name, identifier, identifiers, time, value};
use crate::show;
use serde_json::{Map, Value, json};
use sojourn_proto::v1::{self, identifier_link::Cause};

pub(crate) fn found_customer(c: &v1::FoundCustomer) -> Value {
    json!({ "identifiers": identifiers(&c.identifiers), "inside": c.inside })
}

pub(crate) fn customer(c: &v1::GetCustomerResponse) -> Value {
    let attributes: Map<String, Value> = c
        .attributes
        .iter()
        .map(|(name, a)| {
            let known =
                json!({ "value": value(a.value.as_ref()), "occurred": time(Some(a.occurred)) });
            (name.clone(), known)
        })
        .collect();
    let run = |r: &v1::CustomerRun| {
        json!({
            "execution": r.execution,
            "journey": r.journey,
            "version": r.version,
            "instance": r.instance,
            "status": show::status(r.status),
            "outcome": r.outcome,
            "started_at": time(Some(r.started_at)),
            "ended_at": time(r.ended_at),
        })
    };
    let waiting =
        |w: &v1::WaitingEntry| json!({ "journey": w.journey, "since": time(Some(w.since)) });
    let consent = |consent: &v1::CustomerConsent| {
        json!({
            "unsubscribed_at": time(consent.unsubscribed_at),
            "phone_only": consent.phone_only,
            "resubscribed_at": time(consent.resubscribed_at),
            "blocks": consent.blocks.iter().map(suppression).collect::<Vec<_>>(),
        })
    };

    json!({
        "identifiers": identifiers(&c.identifiers),
        "attributes": attributes,
        "consent": c.consent.as_ref().map(consent),
        "email_check": c.email_check.as_ref().map(|check| json!({
            "code": check.code, "reason": check.reason, "delayed_until": time(check.delayed_until),
        })),
        "audiences": c.audiences.iter().map(membership).collect::<Vec<_>>(),
        "runs": c.runs.iter().map(run).collect::<Vec<_>>(),
        "waiting_entries": c.waiting_entries.iter().map(waiting).collect::<Vec<_>>(),
        "links": c.links.iter().map(link).collect::<Vec<_>>(),
        "conflicts": c.conflicts.iter().map(conflict).collect::<Vec<_>>(),
    })
}

pub(crate) fn suppression(entry: &v1::Suppression) -> Value {
    json!({
        "address": entry.address, "reason": show::suppression_reason(entry), "at": time(Some(entry.at)),
        "actor": entry.actor, "note": entry.note,
        "topic": (!entry.topic.is_empty()).then_some(&entry.topic),
    })
}

pub(crate) fn membership(membership: &v1::AudienceMembership) -> Value {
    json!({
        "audience": membership.audience,
        "member": membership.member,
        "since": time(Some(membership.since)),
        "changes_at": time(membership.changes_at),
        "settling": membership.settling,
        "cause": enum_name(membership.cause().as_str_name(), "MEMBERSHIP_CAUSE_"),
    })
}

pub(crate) fn conflict(conflict: &v1::IdentityConflict) -> Value {
    json!({
        "identifier": identifier(conflict.identifier.as_ref()),
        "customer": identifier(conflict.customer.as_ref()),
        "owner": identifier(conflict.owner.as_ref()),
        "reason": conflict.reason,
        "at": time(Some(conflict.at)),
    })
}

fn link(link: &v1::IdentifierLink) -> Value {
    let cause = match &link.cause {
        Some(Cause::Signal(signal)) => {
            json!({ "kind": "signal", "source": signal.source, "id": signal.id, "type": signal.r#type })
        }
        Some(Cause::Manual(by)) => {
            json!({ "kind": "manual", "actor": by.actor, "reason": by.reason })
        }
        Some(Cause::Backfill(_)) | None => json!({ "kind": "backfill" }),
    };
    json!({
        "identifier": identifier(link.identifier.as_ref()),
        "through": identifier(link.through.as_ref()),
        "at": time(Some(link.at)),
        "cause": cause,
    })
}
