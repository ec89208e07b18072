//! Reads and writes the records with which `sojourn apply` detects changes made elsewhere.

use super::WorkspacesService;
use sojourn_engine::access::{AccessState, Permission};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::definition_kinds::AppliedKind;
use sojourn_proto::stored::AppliedChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1;
use tonic::Status;

/// The most fingerprints in a workspace.
const MAX_FINGERPRINTS: usize = 20_000;
/// The most bytes in a definition's ID and fingerprint together.
const MAX_RECORD_BYTES: usize = 512;

/// A record needs the same permission as its definition, because a false one would let an edit be
/// overwritten.
fn may_change(call: &CallContext, access: &AccessState, space: &str, id: &str) -> bool {
    let kind = AppliedKind::parse_record_id(id).map(|(kind, _)| kind);
    let Some(permission) = kind.and_then(|kind| kind.permission().parse::<Permission>().ok())
    else {
        return false;
    };
    call.caller.require(access, permission, space).is_ok()
}

impl WorkspacesService {
    pub(super) async fn list_applied(
        &self,
        call: &CallContext,
        request: &v1::ListAppliedRequest,
    ) -> Result<v1::ListAppliedResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let state = self.api.catalog.state();
        let mut response = v1::ListAppliedResponse::default();
        for record in state.applied.in_workspace(space) {
            if may_change(call, &state.access, space, &record.name) {
                let definition = v1::AppliedDefinition {
                    fingerprint: record.text.clone(),
                    editor: record.actor.clone(),
                    edited_at: record.at,
                };
                response.definitions.insert(record.name.clone(), definition);
            }
        }
        Ok(response)
    }

    pub(super) async fn record_applied(
        &self,
        call: &CallContext,
        request: &v1::RecordAppliedRequest,
    ) -> Result<v1::RecordAppliedResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let by = validate_actor(&request.actor)?;
        let mut fingerprints = request.fingerprints.clone();
        if fingerprints.iter().any(|(id, new)| id.len() + new.len() > MAX_RECORD_BYTES) {
            let why = format!("expected at most {MAX_RECORD_BYTES} bytes in each entry");
            return Err(errors::invalid_field("fingerprints", why));
        }
        let changed = self.api.catalog.change_without_awaiting_view(by, call.time_left(), |state| {
            fingerprints.retain(|id, new| {
                let old = state.applied.get(space, id).map_or("", |old| old.text.as_str());
                old != new.as_str() && may_change(call, &state.access, space, id)
            });
            let kept = state.applied.in_workspace(space).filter(|old| !old.text.is_empty() && !fingerprints.contains_key(&old.name));
            if kept.count() + fingerprints.values().filter(|new| !new.is_empty()).count() > MAX_FINGERPRINTS {
                return Err(format!("workspace {space} has reached the limit of {MAX_FINGERPRINTS} applied definitions; `apply --prune` forgets deleted ones"));
            }
            let change = AppliedChange { workspace: space.to_owned(), fingerprints };
            Ok((!change.fingerprints.is_empty()).then_some(Change::Applied(change)))
        });
        changed.await.map_err(errors::catalog_change_status)?;
        Ok(v1::RecordAppliedResponse {})
    }
}
