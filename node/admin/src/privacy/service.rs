//! The Privacy service, which exports and erases customers. [`crate::privacy`] does the work.

use crate::privacy::{peer, receipt, records};
use futures::future::join_all;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::erasure::matcher::address_of;
use sojourn_engine::record_id::RecordId;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token;
use sojourn_node_runtime::service;
use sojourn_proto::cluster::{SearchNode, erasure_request::Step};
use sojourn_proto::v1;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

const DEFAULT_PAGE_SIZE: usize = 100;
const MAX_PAGE_SIZE: usize = 1_000;
/// How long a node gets to say why it has not purged.
const NODE_STATUS_TIMEOUT: Duration = Duration::from_secs(1);

service!(PrivacyService {
    /// This node's part in erasures.
    privacy: std::sync::Arc<super::ErasureResources>,
});

impl PrivacyService {
    pub(crate) async fn get(
        &self,
        call: &CallContext,
        request: &v1::GetErasureRequest,
    ) -> Result<v1::GetErasureResponse, Status> {
        let api = self;
        let space = validate_workspace(&request.workspace)?;
        let state = api.catalog.state();
        let stored = receipt::find_erasure(&state, space, &request.id)?;
        let mut erasure = receipt::build(&self.privacy, &stored, &state.cluster);

        let brief =
            CallContext { until: call.until.min(Instant::now() + NODE_STATUS_TIMEOUT), ..*call };
        let mut asked = Vec::new();
        for node in &mut erasure.nodes {
            if node.purged_at.is_none() && !node.removed {
                let status = peer::run_step_on_node(api, &brief, node.node, Step::Status(true));
                asked.push(async move {
                    node.problem = match status.await {
                        Ok(answer) => answer.problem,
                        Err(_) => "the node is not responding".to_owned(),
                    };
                });
            }
        }
        join_all(asked).await;

        let mut searches = Vec::new();
        if request.verify.is_some() {
            let customer = parse_identifier("verify", request.verify.clone())?;
            let hashes = address_of(&customer)
                .map(|address| records::address_hashes(&state, space, &address));
            let is_covered =
                stored.records.contains(&RecordId::from_key(space, &customer).to_string())
                    || hashes.iter().flatten().any(|hash| stored.addresses.contains(hash));
            if !is_covered {
                let why = "this erasure did not cover that identifier";
                return Err(errors::invalid_field("verify", why));
            }

            let wanted = SearchNode {
                erasure: Some(stored.clone()),
                identifier: Some(identifier_to_proto(&customer)),
            };
            for node in state.cluster.members().map(|node| node.id) {
                let search = peer::run_step_on_node(api, call, node, Step::Search(wanted.clone()));
                searches.push(async move {
                    match search.await {
                        Ok(answer) => answer.search.unwrap_or_default(),
                        Err(status) => v1::ErasureSearch {
                            node,
                            error: status.message().to_owned(),
                            ..Default::default()
                        },
                    }
                });
            }
        }
        Ok(v1::GetErasureResponse { erasure: Some(erasure), searches: join_all(searches).await })
    }

    pub(crate) async fn list(
        &self,
        _: &CallContext,
        request: &v1::ListErasuresRequest,
    ) -> Result<v1::ListErasuresResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let size = match request.page_size as usize {
            0 => DEFAULT_PAGE_SIZE,
            size => size.min(MAX_PAGE_SIZE),
        };
        let state = self.api.catalog.state();
        // The token is the ID of the page's first receipt.
        let exists = |id: &String| receipt::find_erasure(&state, space, id).is_ok();
        let first = page_token::read_matching(&request.page_token, exists)?;
        let mut rest = state.erasures.in_workspace(space, first.as_deref());
        let page = rest.by_ref().take(size);
        Ok(v1::ListErasuresResponse {
            erasures: page
                .map(|erasure| receipt::build(&self.privacy, &erasure, &state.cluster))
                .collect(),
            next_page_token: rest.next().map(|next| next.id).unwrap_or_default(),
        })
    }
}
