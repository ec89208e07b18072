//! A customer's consent and its evidence, as an export shows them.

use super::lines::values_to_json;
use serde_json::{Map, Value as Json, json};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::convert::consent::evidence_to_proto;
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::contact::sign_up::SignUp;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_proto::v1;

pub(super) fn consent_to_json(
    catalog: &CatalogState,
    workspace: &str,
    policy: &ContactPolicy,
    customer: &Customer,
) -> Json {
    let consent = catalog.consent_with_evidence(workspace, customer);
    let topics: Map<String, Json> = catalog
        .topic_choices_with_evidence(workspace, policy, customer)
        .into_iter()
        .filter_map(|choice| Some((choice.topic, evidence_to_json(choice.evidence.as_deref()?))))
        .collect();
    let tracking = customer.consent_record().tracking.as_ref();
    let tracking = tracking.map(|choice| evidence_to_proto(choice.evidence.clone()));
    json!({
        "state": state_name(consent.state()),
        "evidence": consent.evidence.as_deref().map(evidence_to_json),
        "earlier_consent": consent.earlier_consent.as_deref().map(evidence_to_json),
        "topics": topics,
        "tracking": tracking.as_ref().map(evidence_to_json),
        "sign_ups": Vec::from_iter(customer.consent_record().sign_ups.iter().map(sign_up_to_json)),
    })
}

fn state_name(state: v1::ConsentState) -> String {
    state.as_str_name().trim_start_matches("CONSENT_STATE_").to_lowercase()
}

fn evidence_to_json(evidence: &v1::ConsentEvidence) -> Json {
    json!({
        "state": state_name(evidence.state()),
        "source": evidence.source().as_str_name().trim_start_matches("CONSENT_SOURCE_").to_lowercase(),
        "at": Time(evidence.at).to_string(),
        "actor": evidence.actor,
        "form": evidence.form,
        "wording": evidence.wording,
        "submitted_at": evidence.submitted_at.map(|at| Time(at).to_string()),
        "submitted_ip": evidence.submitted_ip,
        "confirmed_ip": evidence.confirmed_ip,
        "single_opt_in": evidence.single_opt_in,
    })
}

fn sign_up_to_json(sign_up: &SignUp) -> Json {
    json!({
        "form": sign_up.form,
        "wording": sign_up.wording,
        "topics": sign_up.topics,
        "submitted_at": sign_up.submitted_at.to_string(),
        "submitted_ip": sign_up.ip,
        "fields": values_to_json(&sign_up.fields),
    })
}
