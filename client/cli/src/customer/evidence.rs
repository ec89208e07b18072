//! Describes the evidence of a customer's consent.

use crate::show;
use sojourn_proto::v1::{ConsentEvidence, ConsentSource, CustomerConsent};

/// The lines that follow the consent state in `customer show`.
pub(super) fn consent_evidence_lines(consent: &CustomerConsent) -> Vec<String> {
    let current = consent.evidence.as_deref().filter(|one| !consent.sign_ups.contains(one));
    let labelled = current
        .map(|one| ("evidence", one))
        .into_iter()
        .chain(consent.earlier_consent.as_deref().map(|one| ("earlier consent", one)))
        .chain(consent.sign_ups.iter().map(|one| ("waiting for confirmation", one)));

    let mut lines = Vec::new();
    for (label, evidence) in labelled {
        lines.push(format!("    {label}: {}", describe_evidence(evidence)));
        if !evidence.wording.is_empty() {
            lines.push(format!("      wording: {:?}", evidence.wording));
        }
    }
    lines
}

/// Where a choice came from, and when.
pub(super) fn describe_evidence(evidence: &ConsentEvidence) -> String {
    let source = match evidence.source() {
        ConsentSource::Form if evidence.submitted_at.is_none() => {
            &format!("form {}", evidence.form)
        }
        ConsentSource::Form => return describe_form_evidence(evidence),
        ConsentSource::Unspecified => "source not recorded",
        ConsentSource::Link => "link in an email",
        ConsentSource::Import => "import",
        ConsentSource::Operator => "set manually",
        ConsentSource::Signal => "signal",
        ConsentSource::SuppressionList => "suppression list",
    };
    let time = show::time(Some(evidence.at));
    match evidence.actor.as_str() {
        "" => format!("{source}, {time}"),
        actor => format!("{source} ({actor}), {time}"),
    }
}

fn describe_form_evidence(evidence: &ConsentEvidence) -> String {
    let step = |verb: &str, at: Option<i64>, ip: &str| match ip {
        "" => format!("{verb} {}", show::time(at)),
        ip => format!("{verb} {} from {ip}", show::time(at)),
    };
    let mut parts = vec![
        format!("form {}", evidence.form),
        step("submitted", evidence.submitted_at, &evidence.submitted_ip),
    ];
    if evidence.single_opt_in {
        parts.push("single opt-in".to_owned());
    } else if evidence.submitted_at != Some(evidence.at) {
        parts.push(step("confirmed", Some(evidence.at), &evidence.confirmed_ip));
    }
    parts.join(", ")
}
