//! `ReadyJourneys.ListCorrections`.

use super::{ReadyJourneysService, to_status, workspace};
use crate::executions::run_blocking_read;
use sojourn_formats::ready::ReadyCopy;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::Status;

impl ReadyJourneysService {
    pub(super) async fn list_corrections(
        &self,
        _: CallContext,
        request: v1::ListReadyCorrectionsRequest,
    ) -> Result<v1::ListReadyCorrectionsResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        // The corrected versions rely on releases, which hooks do not send until then.
        if !self.api.catalog.level().has(Feature::FollowedRecords) {
            return Ok(v1::ListReadyCorrectionsResponse::default());
        }

        let api = self.api.clone();
        let corrections = run_blocking_read(move || find(&api, &space, &request.journey)).await?;
        Ok(v1::ListReadyCorrectionsResponse { corrections })
    }
}

/// The corrections of one journey, or of all if `only` is empty.
fn find(api: &ApiContext, space: &str, only: &str) -> Result<Vec<v1::ReadyCorrection>, Status> {
    let view = api.catalog.newest_view();
    let journeys = view.workspace_or_empty(space).journeys.values();
    let wanted = journeys.filter(|one| !one.deleted && (only.is_empty() || one.name == only));
    let copies = Vec::from_iter(wanted.filter_map(|journey| {
        let first = journey.versions.values().next()?;
        let copy = ReadyCopy::recognise(&journey.name, &first.text, &journey.live()?.text)?;
        Some((journey.live, copy))
    }));
    if copies.is_empty() {
        return Ok(Vec::new());
    }

    let workspace = workspace::read(api, space);
    let mut corrections = Vec::new();
    for (version, copy) in copies {
        let correction = copy.correction(&workspace, !only.is_empty()).map_err(to_status)?;
        corrections.extend(correction.map(|one| v1::ReadyCorrection { version, ..one }));
    }
    Ok(corrections)
}
