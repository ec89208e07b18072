//! JSON output for customers and their consent, memberships and identifiers.

use super::{
    identifier_to_json, identifiers_to_json, short_enum_name, specified_enum_name, time_to_json,
    value_to_json,
};
use crate::show;
use serde_json::{Map, Value, json};
use sojourn_proto::v1::{self, identifier_link::Cause};

pub(crate) fn found_customer_to_json(c: &v1::FoundCustomer) -> Value {
    json!({ "identifiers": identifiers_to_json(&c.identifiers), "inside": c.inside })
}

pub(crate) fn customer_to_json(c: &v1::GetCustomerResponse) -> Value {
    let attributes: Map<String, Value> = c
        .attributes
        .iter()
        .map(|(name, a)| {
            let known =
                json!({ "value": value_to_json(a.value.as_ref()), "occurred": time_to_json(Some(a.occurred)) });
            (name.clone(), known)
        })
        .collect();
    let run = |r: &v1::CustomerRun| {
        json!({
            "execution": r.execution,
            "journey": r.journey,
            "version": r.version,
            "instance": r.instance,
            "status": show::status_name(r.status),
            "outcome": r.outcome,
            "started_at": time_to_json(Some(r.started_at)),
            "ended_at": time_to_json(r.ended_at),
        })
    };
    let waiting = |w: &v1::WaitingEntry| json!({ "journey": w.journey, "since": time_to_json(Some(w.since)) });
    let consent = |consent: &v1::CustomerConsent| {
        json!({
            "unsubscribed_at": time_to_json(consent.unsubscribed_at),
            "phone_only": consent.phone_only,
            "state": consent_state_name(consent.state()),
            "evidence": consent.evidence.as_deref().map(consent_evidence_to_json),
            "earlier_consent": consent.earlier_consent.as_deref().map(consent_evidence_to_json),
            "sign_ups": consent.sign_ups.iter().map(consent_evidence_to_json).collect::<Vec<_>>(),
            "resubscribed_at": time_to_json(consent.resubscribed_at),
            "blocks": consent.blocks.iter().map(suppression_to_json).collect::<Vec<_>>(),
        })
    };

    json!({
        "identifiers": identifiers_to_json(&c.identifiers),
        "attributes": attributes,
        "tags": c.tags,
        "member_of": super::member_of_to_json(&c.member_of),
        "member_count": c.member_count,
        "consent": c.consent.as_ref().map(consent),
        "broadcast_check": c.broadcast_check.as_ref().map(|check| json!({
            "receives": check.receives, "code": check.code, "explanation": check.explanation,
        })),
        "tracking": c.tracking.as_deref().map(tracking_to_json),
        "email_check": c.email_check.as_ref().map(|check| json!({
            "code": check.code, "reason": check.reason, "delayed_until": time_to_json(check.delayed_until),
        })),
        "audiences": c.audiences.iter().map(membership_to_json).collect::<Vec<_>>(),
        "runs": c.runs.iter().map(run).collect::<Vec<_>>(),
        "waiting_entries": c.waiting_entries.iter().map(waiting).collect::<Vec<_>>(),
        "links": c.links.iter().map(link_to_json).collect::<Vec<_>>(),
        "conflicts": c.conflicts.iter().map(conflict_to_json).collect::<Vec<_>>(),
    })
}

pub(crate) fn tracking_to_json(tracking: &v1::CustomerTracking) -> Value {
    json!({
        "tracked": tracking.tracked,
        "agreed": tracking.agreed,
        "evidence": tracking.evidence.as_ref().map(consent_evidence_to_json),
        "enabled": tracking.enabled,
    })
}

pub(crate) fn consent_state_name(state: v1::ConsentState) -> String {
    short_enum_name(state.as_str_name(), "CONSENT_STATE_")
}

pub(crate) fn consent_evidence_to_json(evidence: &v1::ConsentEvidence) -> Value {
    json!({
        "state": consent_state_name(evidence.state()),
        "source": short_enum_name(evidence.source().as_str_name(), "CONSENT_SOURCE_"),
        "at": time_to_json(Some(evidence.at)),
        "actor": evidence.actor,
        "form": evidence.form,
        "wording": evidence.wording,
        "submitted_at": time_to_json(evidence.submitted_at),
        "submitted_ip": evidence.submitted_ip,
        "confirmed_ip": evidence.confirmed_ip,
        "single_opt_in": evidence.single_opt_in,
    })
}

pub(crate) fn suppression_to_json(entry: &v1::Suppression) -> Value {
    json!({
        "address": entry.address, "reason": show::suppression_reason(entry), "at": time_to_json(Some(entry.at)),
        "actor": entry.actor, "note": entry.note,
        "topic": (!entry.topic.is_empty()).then_some(&entry.topic),
    })
}

pub(crate) fn membership_to_json(membership: &v1::AudienceMembership) -> Value {
    json!({
        "audience": membership.audience,
        "member": membership.member,
        "since": time_to_json(Some(membership.since)),
        "changes_at": time_to_json(membership.changes_at),
        "settling": membership.settling,
        "cause": short_enum_name(membership.cause().as_str_name(), "MEMBERSHIP_CAUSE_"),
    })
}

pub(crate) fn conflict_to_json(conflict: &v1::IdentityConflict) -> Value {
    json!({
        "identifier": identifier_to_json(conflict.identifier.as_ref()),
        "customer": identifier_to_json(conflict.customer.as_ref()),
        "owner": identifier_to_json(conflict.owner.as_ref()),
        "reason": conflict.reason,
        "code": specified_enum_name(conflict.code().as_str_name()),
        "id_names": conflict.id_names,
        "at": time_to_json(Some(conflict.at)),
    })
}

pub(crate) fn joined_accounts_to_json(merge: &v1::JoinedAccounts) -> Value {
    json!({
        "customer": identifier_to_json(merge.customer.as_ref()),
        "accounts": identifiers_to_json(&merge.accounts),
        "link": merge.link.as_ref().map(link_to_json),
    })
}

fn link_to_json(link: &v1::IdentifierLink) -> Value {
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
        "identifier": identifier_to_json(link.identifier.as_ref()),
        "through": identifier_to_json(link.through.as_ref()),
        "at": time_to_json(Some(link.at)),
        "cause": cause,
    })
}
