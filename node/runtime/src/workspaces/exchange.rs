//! Stores this node's quota usage in the catalog, and reads that of the other nodes.

use crate::limits;
use crate::membership::ClusterContext;
use sojourn_engine::clock;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::stored::UsageReport;
use sojourn_proto::stored::catalog_change::Change;
use std::sync::Arc;
use std::time::Duration;

/// The time between exchanges. A cluster can exceed a daily quota by what its nodes use in about
/// twice this time.
pub const USAGE_EXCHANGE_INTERVAL: Duration = Duration::from_secs(2);
/// The time between attempts while quotas wait for the first exchange.
const INITIAL_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Exchanges usage once at the start, and then regularly while any workspace has a quota that needs
/// it.
pub async fn run(cluster: Arc<ClusterContext>) {
    let mut views = cluster.catalog.watch();
    loop {
        let meters = views.borrow_and_update().meters.clone();
        let is_metered = is_metered(&cluster);
        if is_metered || !meters.is_synced() {
            exchange(&cluster).await;
        }
        let pause = if is_metered && !meters.is_synced() {
            INITIAL_RETRY_DELAY
        } else {
            USAGE_EXCHANGE_INTERVAL
        };
        tokio::select! {
            () = tokio::time::sleep(pause) => {}
            Ok(()) = views.changed(), if !is_metered => {}
        }
    }
}

/// Stores the latest usage before the node stops.
pub async fn flush(cluster: &ClusterContext) {
    if is_metered(cluster) {
        exchange(cluster).await;
    }
}

fn is_metered(cluster: &ClusterContext) -> bool {
    let view = cluster.catalog.newest_view();
    view.workspaces.values().flat_map(|w| &w.allowance).any(|allowance| allowance.is_metered())
}

/// After a failure the node keeps counting on its own, and its next report includes everything.
async fn exchange(cluster: &ClusterContext) {
    // A report with a wrong date would start that day on every node.
    if !*cluster.may_own.borrow() {
        return;
    }
    let meters = cluster.catalog.newest_view().meters.clone();
    let report = meters.report(clock::wall());
    match tokio::time::timeout(USAGE_EXCHANGE_INTERVAL, send_usage_report(cluster, report)).await {
        Ok(Ok(usage)) => meters.update_from_cluster(&usage, clock::wall()),
        Ok(Err(error)) => tracing::debug!(error, "quota usage could not be exchanged"),
        Err(_) => tracing::debug!("the exchange of quota usage timed out"),
    }
}

async fn send_usage_report(
    cluster: &ClusterContext,
    report: UsageReport,
) -> Result<UsageReport, String> {
    if cluster.owns_catalog() {
        return store_usage_report(cluster, report).await;
    }
    let owner = cluster.catalog_owner().ok_or("the catalog has no owner")?;
    let channel = cluster.transport.channel(owner).map_err(|error| error.to_string())?;
    let mut peer =
        NodesClient::new(channel).max_decoding_message_size(limits::MAX_PEER_RESPONSE_BYTES);
    let response =
        peer.exchange_usage(report).await.map_err(|status| status.message().to_owned())?;
    Ok(response.into_inner())
}

/// Stores a report on the catalog's owner, and returns the reports of all nodes.
///
/// # Errors
/// This node does not own the catalog, or the report was not committed in time.
pub(crate) async fn store_usage_report(
    cluster: &ClusterContext,
    report: UsageReport,
) -> Result<UsageReport, String> {
    let change = (!report.workspaces.is_empty()).then_some(Change::QuotaUsage(report));
    cluster
        .catalog
        .change_without_awaiting_view("", USAGE_EXCHANGE_INTERVAL, |_| Ok(change))
        .await
        .map_err(|error| error.to_string())?;
    Ok(cluster.catalog.state().workspaces.usage())
}
