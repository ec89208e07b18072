//! The SignalCatalogue service, which describes the signals that a workspace receives.

mod register;
pub(crate) mod titles;

pub(crate) use register::register;

use crate::limits;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits::MAX_IDENTIFIER_VALUE_BYTES;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signal_types::sync;
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The longest wait for another node.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);
/// Room for a position on each of [`limits::MAX_NODES`] nodes.
const MAX_CURSOR_BYTES: usize = 4 << 10;

service!(SignalTypesService);

impl SignalTypesService {
    pub(crate) async fn list_types(
        &self,
        call: CallContext,
        request: v1::ListSignalTypesRequest,
    ) -> Result<v1::ListSignalTypesResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let missing_nodes =
            sync::pull_from_peers(&self.api.membership, PEER_TIMEOUT.min(call.time_left() / 2))
                .await;
        let mut response = self.api.shards.signal_types.types(space);
        response.missing_nodes = missing_nodes;

        let journeys = self.live_journeys(space);
        let types = &mut response.types;
        for kind in journeys
            .iter()
            .flat_map(|j| j.listens.iter().chain(&j.happened))
            .filter(|kind| !sojourn_journey::customers::notice::is_internal(kind))
        {
            if let Err(index) = types.binary_search_by(|seen| seen.r#type.cmp(kind)) {
                let awaited = v1::SignalType { r#type: kind.clone(), ..v1::SignalType::default() };
                types.insert(index, awaited);
            }
        }

        types.retain(|seen| request.r#type.is_empty() || seen.r#type == request.r#type);
        for seen in types {
            let users = journeys.iter().filter(|j| j.uses_signal_type(&seen.r#type));
            seen.journeys = users.map(|journey| journey.name.clone()).collect();
            if request.r#type.is_empty() {
                seen.example.clear();
                seen.example_shortened = false;
            }
        }
        Ok(response)
    }

    pub(crate) async fn list_recent(
        &self,
        call: CallContext,
        mut request: v1::ListRecentSignalsRequest,
    ) -> Result<v1::ListRecentSignalsResponse, Status> {
        request.workspace = validate_workspace(&request.workspace)?.to_owned();
        for (field, text, most) in [
            ("type", &request.r#type, MAX_IDENTIFIER_VALUE_BYTES),
            ("customer", &request.customer, MAX_IDENTIFIER_VALUE_BYTES),
            ("cursor", &request.cursor, MAX_CURSOR_BYTES),
        ] {
            if text.len() > most {
                let expected = format!("expected at most {most} bytes");
                return Err(errors::invalid_field(field, expected));
            }
        }
        if request.limit > limits::MAX_FEED_PAGE_SIGNALS {
            let expected =
                format!("{}: expected at most {}", request.limit, limits::MAX_FEED_PAGE_SIGNALS);
            return Err(errors::invalid_field("limit", expected));
        }
        if request.limit == 0 {
            request.limit = limits::DEFAULT_PAGE_SIZE as u32;
        }
        let within = PEER_TIMEOUT.min(call.time_left() / 2);
        Ok(sync::recent_signals(&self.api.membership, &request, within).await)
    }

    fn live_journeys(&self, space: &str) -> Vec<Arc<CompiledJourney>> {
        let view = self.api.catalog.newest_view();
        view.workspace(space)
            .into_iter()
            .flat_map(|workspace| workspace.journeys.values())
            .filter(|journey| !journey.deleted)
            .filter_map(|journey| journey.live()?.compiled.as_ref().ok().cloned())
            .collect()
    }
}
