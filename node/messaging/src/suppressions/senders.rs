//! What a program that may only send signals can add to the suppression list: the entries that a
//! signal import finds.
//!
//! A signal of any source can opt a customer out, but cannot stop their `required` messages. The
//! same holds here.

use super::{SuppressionsService, add};
use crate::limits::MAX_SUPPRESSIONS_PER_REQUEST;
use sojourn_engine::access::Permission;
use sojourn_engine::catalog::address::is_hashed;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::workspaces::admit_signals;
use sojourn_proto::v1;
use sojourn_proto::v1::SuppressionReason::{Complaint, HardBounce, Unsubscribed};
use tonic::Status;

const LISTED_AS_OPT_OUTS_MESSAGE: &str = "bounces and complaints were listed as `unsubscribed`, which stops every channel but not \
    `required` messages; to keep their reasons, import them with the permission `executions.act`";

fn is_allowed(entry: &v1::Suppression) -> bool {
    matches!(entry.reason(), Unsubscribed | HardBounce | Complaint)
        && entry.topic.is_empty()
        && entry.note.is_empty()
        && !is_hashed(&entry.address)
}

impl SuppressionsService {
    pub(crate) async fn add_opt_outs(
        &self,
        call: CallContext,
        mut request: v1::AddSuppressionsRequest,
    ) -> Result<v1::AddOptOutsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let entries = &mut request.suppressions;
        if entries.len() > MAX_SUPPRESSIONS_PER_REQUEST || !entries.iter().all(is_allowed) {
            let why = format!(
                "expected at most {MAX_SUPPRESSIONS_PER_REQUEST} opt-outs, bounces or complaints; use Suppressions.Add for manual \
                 entries, topics, notes and hashed addresses"
            );
            return Err(errors::invalid_field("suppressions", why));
        }
        admit_signals(&self.api, &call, space, entries.len()).map_err(errors::reply_to_status)?;
        let held = call.caller.permissions(&self.api.catalog.access(), space);
        let mut warning = "";
        for entry in entries {
            if entry.reason() != Unsubscribed && !held.contains(Permission::ExecutionsAct) {
                entry.set_reason(Unsubscribed);
                warning = LISTED_AS_OPT_OUTS_MESSAGE;
            }
            entry.note = self.existing_entry_note(space, entry).unwrap_or_default();
        }
        let rejected = add(&self.api, &call, &request).await?.rejected;
        Ok(v1::AddOptOutsResponse { rejected, warning: warning.to_owned() })
    }

    /// The note of the entry that a later one would replace.
    fn existing_entry_note(&self, space: &str, entry: &v1::Suppression) -> Option<String> {
        let state = self.api.catalog.state();
        let address = state.normalize_for_suppression(space, &entry.address).ok()?;
        let mut listed = state.suppressions.for_exact_address(space, &address);
        let same = listed.find(|known| known.reason == entry.reason && known.topic.is_empty())?;
        Some(same.note)
    }
}
