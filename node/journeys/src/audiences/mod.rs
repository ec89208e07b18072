//! The Audiences service. It manages saved audiences, and enrols lists of people in a journey by
//! sending its entry signal for each.

mod assess;
mod channels;
mod definitions;
mod enrol;
mod knock_on;
mod lookup;
pub(crate) mod members;
pub(crate) mod membership;
mod preview;
mod read;
mod register;
pub(crate) mod status;
pub(crate) mod usage;
mod why;

pub use read::ListContext;

pub(crate) use definitions::put as put_definition;
pub use lookup::revision_of;
pub(crate) use lookup::{audience_index, not_found};
pub use members::member_hashes;
pub(crate) use register::register;

use crate::journeys::find_published;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

service!(AudiencesService);

impl AudiencesService {
    pub(crate) async fn read(
        &self,
        call: CallContext,
        request: v1::ReadAudienceRequest,
    ) -> Result<v1::ReadAudienceResponse, Status> {
        read::read(&self.api, &call, request).await
    }

    pub(crate) async fn column_hints(
        &self,
        _: CallContext,
        request: v1::GetColumnHintsRequest,
    ) -> Result<v1::GetColumnHintsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let hints = read::import_hints(&self.api, space).await;
        Ok(v1::GetColumnHintsResponse {
            topics: read::importable_topics(&self.api, space).into_iter().collect(),
            keys: hints.keys,
            identifiers: hints.identifiers,
            attributes: hints.attributes.into_iter().collect(),
            sources: crate::lists::sources::import_sources(&self.api, space),
        })
    }
}

/// A journey's live version and its number.
pub(crate) fn live_version(
    api: &ApiContext,
    space: &str,
    name: &str,
) -> Result<(u32, Arc<CompiledJourney>), Status> {
    let journey = find_published(api, space, name)?;
    let live = journey.live().filter(|_| !journey.deleted);
    live.and_then(|live| Some((live.version, live.compiled.clone().ok()?))).ok_or_else(|| {
        let text = format!("journey {name} has no live version; publish it first");
        errors::with_reason(Code::FailedPrecondition, "not_live", text)
    })
}
