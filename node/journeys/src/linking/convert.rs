//! Converts links, conflicts and the steps of merges to their public forms.

use sojourn_engine::convert::event::author_to_proto;
use sojourn_engine::convert::reason::conflict_code_to_proto;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::linking::{Conflict, Link, LinkCause};
use sojourn_proto::stored::{self, link_step::Step};
use sojourn_proto::v1::{self, identifier_link::Cause};

pub(crate) fn link_to_proto(link: &Link) -> v1::IdentifierLink {
    let cause = match link.cause.clone() {
        LinkCause::Signal { source, id, kind } => {
            Cause::Signal(v1::SignalRef { source, id, r#type: kind })
        }
        LinkCause::Manual(by) => Cause::Manual(author_to_proto(&by)),
        LinkCause::Backfill => Cause::Backfill(true),
    };
    v1::IdentifierLink {
        identifier: Some(identifier_to_proto(&link.identifier)),
        through: Some(identifier_to_proto(&link.into)),
        at: link.at.0,
        cause: Some(cause),
    }
}

pub(crate) fn conflict_to_proto(customer: &Customer, conflict: &Conflict) -> v1::IdentityConflict {
    v1::IdentityConflict {
        identifier: Some(identifier_to_proto(&conflict.identifier)),
        customer: Some(identifier_to_proto(&customer.key)),
        owner: Some(identifier_to_proto(&conflict.owner)),
        reason: conflict.reason.to_string(),
        code: conflict_code_to_proto(conflict.reason.code()),
        id_names: conflict.reason.id_names().to_vec(),
        at: conflict.at.0,
    }
}

/// Describes a step for a timeline; `None` for steps that only carry out the protocol.
pub(crate) fn describe(step: &stored::LinkStep) -> Option<String> {
    let shown = |identifier: &Option<v1::Identifier>| {
        let v1::Identifier { name, value } = identifier.clone().unwrap_or_default();
        format!("{name}={value}")
    };
    let manual = |by: &v1::By| format!("by {} ({})", by.actor, by.reason);

    match step.step.as_ref()? {
        Step::Adopt(adopt) => {
            let link = adopt.link.as_ref()?;
            let cause = link.cause.clone().unwrap_or_default();
            let how = match (cause.signal, cause.manual) {
                (Some(signal), _) => format!("by {} from {}", signal.r#type, signal.source),
                (None, Some(by)) => manual(&by),
                (None, None) => "by a backfill".to_owned(),
            };

            let identifier = shown(&link.identifier);
            let into = shown(&link.into);
            let mut text = format!("linked {identifier} to {into} {how}");
            if !adopt.left_out.is_empty() {
                text.push_str("; there was no room for ");
                text.push_str(&adopt.left_out.join(", "));
            }
            Some(text)
        }
        Step::Unlink(unlink) => {
            let all: Vec<String> = unlink.links.iter().map(|l| shown(&l.identifier)).collect();
            let how = unlink.by.as_ref().map(manual).unwrap_or_default();
            Some(format!("unlinked {} {how}", all.join(", ")))
        }
        Step::Detach(_) => Some("unlinked from another customer".to_owned()),
        _ => None,
    }
}

/// Whether a person asked for the step.
pub(crate) fn is_manual(step: &stored::LinkStep) -> bool {
    match &step.step {
        Some(Step::Adopt(adopt)) => {
            let cause = adopt.link.as_ref().and_then(|link| link.cause.as_ref());
            cause.is_some_and(|cause| cause.manual.is_some())
        }
        Some(Step::Unlink(_) | Step::Detach(_)) => true,
        _ => false,
    }
}
