//! What a program that may only send signals can add to the suppression list: the entries that a signal import finds.

use super::{SuppressionsService, add};
use crate::limits::SUPPRESSIONS_AT_ONCE;
use sojourn_engine::erasure::is_hashed;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::workspaces::admit;
use sojourn_proto::v1;
use sojourn_proto::v1::SuppressionReason::{Complaint, HardBounce, Unsubscribed};
use tonic::Status;

fn is_allowed(entry: &v1::Suppression) -> bool {
    // An opt-out from email is a signal, whose source is checked.
    let is_sms_opt_out = entry.reason() == Unsubscribed && !entry.address.contains('@');
    (is_sms_opt_out || matches!(entry.reason(), HardBounce | Complaint))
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
        let (space, entries) = (workspace(&request.workspace)?, &mut request.suppressions);
        if entries.len() > SUPPRESSIONS_AT_ONCE || !entries.iter().all(is_allowed) {
            let why = format!(
                "expected at most {SUPPRESSIONS_AT_ONCE} SMS opt-outs, bounces or complaints; use Suppressions.Add for manual \
                 entries, email opt-outs, topics, notes and hashed addresses"
            );
            return Err(errors::invalid_field("suppressions", why));
        }
        admit(&self.api, &call, space, entries.len()).map_err(errors::status_of)?;
        for entry in entries {
            entry.note = self.listed_note(space, entry).unwrap_or_default();
        }
        let rejected = add(&self.api, &call, &request).await?.rejected;
        Ok(v1::AddOptOutsResponse { rejected })
    }

    /// The note of the entry that a later one would replace.
    fn listed_note(&self, space: &str, entry: &v1::Suppression) -> Option<String> {
        let state = self.api.catalog.state();
        let address = state.listed_form(space, &entry.address).ok()?;
        let mut listed = state.suppressions.listed_as(space, &address);
        let same = listed.find(|known| known.reason == entry.reason && known.topic.is_empty())?;
        Some(same.note)
    }
}
