//! Describes a shard's decisions as audit rows.

use super::decision::Decision;
use crate::audit::{Operation, pseudonym_text};
use crate::convert::value::identifier_from_proto;
use crate::history::Store;
use crate::history::audit::chain::finalise_row;
use sojourn_proto::stored::{MergeId, cause::Cause, link_step::Step};
use sojourn_proto::v1::AuditRow;

/// The row for a decision that an operation asked for; `None` if the decision is routine
/// processing.
///
/// Execution IDs contain an unkeyed hash of the customer's identifier, so rows name the journey and
/// run instead.
pub(crate) fn row_for_decision(
    operation: &Operation,
    decision: &Decision,
    history: &Store,
) -> Option<Box<AuditRow>> {
    let key = operation.key.as_deref();
    let workspace = &decision.workspace;
    let other = |merge: Option<&MergeId>| {
        merge
            .and_then(|merge| merge.key.clone())
            .map(|found| pseudonym_text(key, workspace, &identifier_from_proto(found)))
    };

    let mut row = AuditRow {
        workspace: workspace.clone(),
        object_type: "customer".to_owned(),
        object: String::new(),
        customer: pseudonym_text(key, workspace, &decision.customer),
        ..operation.row.clone()
    };
    match &decision.cause {
        Cause::Signal(_) | Cause::Timer(_) | Cause::Action(_) | Cause::Release(_) => return None,
        Cause::Command(_) => {
            if let Some(part) = decision.parts.first() {
                row.object_type = "execution".to_owned();
                row.object.clone_from(&part.journey);
                row.detail = format!("run {}", part.run);
            }
        }
        Cause::Link(link) => match link.step.as_ref()? {
            Step::Freeze(freeze) if freeze.cause.as_ref()?.manual.is_some() => {
                row.detail = format!("merge into {}", other(freeze.into.as_ref())?);
            }
            Step::Unlink(unlink) => {
                let merge = unlink.detach.as_ref()?.merge.as_ref();
                row.detail = format!("unlink {}", other(merge)?);
            }
            _ => return None,
        },
        _ => {}
    }

    finalise_row(&mut row, decision.at.0, history);
    Some(Box::new(row))
}
