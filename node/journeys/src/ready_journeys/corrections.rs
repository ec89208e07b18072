//! `ReadyJourneys.ListCorrections`.

use super::{ReadyJourneysService, to_status, workspace};
use crate::executions::run_blocking_read;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_formats::ready::ReadyCopy;
use sojourn_journey::customers::is_generated_journey;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::faults::{Fault, find_in_journey};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::cell::LazyCell;
use tonic::Status;

impl ReadyJourneysService {
    pub(super) async fn list_corrections(
        &self,
        _: CallContext,
        request: v1::ListReadyCorrectionsRequest,
    ) -> Result<v1::ListReadyCorrectionsResponse, Status> {
        let space = validate_workspace(&request.workspace)?.to_owned();
        // The corrected versions rely on the new level, such as the releases that hooks send.
        if !self.api.catalog.level().has(Feature::FollowedRecords) {
            return Ok(v1::ListReadyCorrectionsResponse::default());
        }

        let api = self.api.clone();
        let corrections = run_blocking_read(move || find(&api, &space, &request.journey)).await?;
        Ok(v1::ListReadyCorrectionsResponse { corrections })
    }
}

/// The corrections of one journey, or of all if `only` is empty. A copy of a ready journey gets that
/// journey's correction first, and is checked for faults of its own once it has that.
fn find(api: &ApiContext, space: &str, only: &str) -> Result<Vec<v1::ReadyCorrection>, Status> {
    let view = api.catalog.newest_view();
    let definitions = view.workspace_or_empty(space);
    let workspace = LazyCell::new(|| workspace::read(api, space));
    let with_files = !only.is_empty();

    let mut corrections = Vec::new();
    for journey in definitions.journeys.values() {
        let is_wanted =
            if with_files { journey.name == only } else { !is_generated_journey(&journey.name) };
        let versions = journey.versions.values().next().zip(journey.live());
        let Some((first, live)) = versions.filter(|_| is_wanted && !journey.deleted) else {
            continue;
        };

        let copy = ReadyCopy::recognise(&journey.name, &first.text, &live.text);
        let of_copy = copy.map(|copy| copy.correction(&workspace, with_files));
        let of_copy = of_copy.transpose().map_err(to_status)?.flatten();
        let correction = of_copy.or_else(|| {
            own_correction(definitions, &live.text, live.compiled.as_ref().ok()?, with_files)
        });
        corrections
            .extend(correction.map(|one| v1::ReadyCorrection { version: journey.live, ..one }));
    }
    Ok(corrections)
}

pub(crate) fn fault_to_proto(fault: &Fault) -> v1::ReadyFault {
    let Fault { problem, remedy } = *fault;
    v1::ReadyFault {
        problem: problem.to_owned(),
        remedy: remedy.to_owned(),
        example: String::new(),
    }
}

fn own_correction(
    definitions: &WorkspaceView,
    text: &str,
    journey: &CompiledJourney,
    with_text: bool,
) -> Option<v1::ReadyCorrection> {
    let is_order = |kind: &str| definitions.purchase_rules.is_purchase_type(kind);
    let found = find_in_journey(text, journey, &is_order, with_text);
    (!found.faults.is_empty()).then(|| v1::ReadyCorrection {
        journey: journey.name.clone(),
        title: journey.title.clone(),
        faults: found.faults.iter().map(fault_to_proto).collect(),
        edited: found.corrected.is_none(),
        text: found.corrected.filter(|_| with_text).unwrap_or_default(),
        own: true,
        ..Default::default()
    })
}
