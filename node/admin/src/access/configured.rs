//! Guards an existing cluster whose configuration sets `access.enabled`.

use sojourn_node_runtime::access::first_start::CONFIGURATION_ACTOR;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use std::time::Duration;

const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Keeps asking the catalog's owner to guard an existing cluster, until it is guarded.
pub(super) async fn enable_when_possible(api: Arc<ApiContext>) {
    let request = v1::EnableAccessRequest { dry_run: false, actor: CONFIGURATION_ACTOR.to_owned() };
    let mut reported = String::new();
    while !api.catalog.access().guarded {
        let call = CallContext::internal();
        let here = || super::state::enable(&api, &call, &request);
        let enabled = api.owners.at_catalog_owner(&call, &request, here, rpc::access::Enable);
        if let Err(status) = enabled.await
            && status.message() != reported
        {
            reported = status.message().to_owned();
            tracing::warn!(
                why = reported,
                "access.enabled is set, but the cluster does not require credentials yet"
            );
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
}
