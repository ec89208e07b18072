//! Registers the runtime's own background jobs and peer services.

use crate::health::capacity::{Capacity, UsageScope};
use crate::jobs::Job;
use crate::membership::peer_api::PeerApi;
use crate::membership::{
    ClusterContext, auto_rebalance, catalog_members, disk, event_log, executor, history_check,
    leader_balancer, level,
};
use crate::registry::Registry;
use crate::{access, audit, health, limits, router, signal_types, workspaces};
use sojourn_proto::cluster::nodes_server::NodesServer;

/// Adds what a node runs whatever its features are.
pub fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    let node = &api.membership;
    let nodes = NodesServer::new(PeerApi { membership: node.clone() });
    registry
        .peer_services
        .add_service(router::peer::service(&api))
        .add_service(audit::chains::service(&api))
        .add_service(nodes.max_decoding_message_size(limits::MAX_MESSAGE_BYTES));

    registry.add_capacities(&[Capacity {
        name: "dedup_bytes",
        limit: registry.config.limits.dedup_bytes as usize,
        unit: "bytes for detecting duplicate signals",
        advice: "raise `limits.dedup_bytes`, or the node will shorten its deduplication window",
        usage: UsageScope::Node(|node| node.catalog.history().receipt_bytes() as usize),
    }]);

    let cluster = registry.config.cluster.clone();
    let disk_full = api.disk_full.clone();
    let rebalance = move |node| auto_rebalance::run(node, cluster.clone());
    let watch_disk = move |node| disk::monitor_free_space(node, disk_full.clone());
    let set_aside = (registry.config.data.dir.clone(), api.disk_full.clone());
    let own_log = (registry.config.data.dir.clone(), node.host.clone());
    let jobs = [
        Job::restartable("own_status", node, ClusterContext::publish_status_changes),
        Job::restartable("feature_level", node, level::keep_up_to_date),
        Job::restartable("credential_usage", &api, access::usage::report_pending_uses),
        Job::restartable("membership_changes", node, executor::run),
        Job::restartable("catalog_voters", node, catalog_members::maintain_members),
        Job::restartable("quota_usage", node, workspaces::exchange::run),
        Job::restartable("leader_balance", node, leader_balancer::run),
        Job::restartable("auto_rebalance", node, rebalance),
        Job::restartable("signal_types", node, signal_types::sync::run),
        Job::restartable("disk_space", node, watch_disk),
        Job::restartable("removed_data", &set_aside, crate::folder::removed::delete_when_expired),
        Job::restartable(
            "truncated_log",
            &own_log,
            crate::folder::truncation::remove_marker_when_rebuilt,
        ),
        Job::restartable("history_check", node, history_check::run),
        Job::restartable("membership_log", node, event_log::run),
        Job::restartable("health_log", node, health::log_changes),
        Job::restartable("audit_rows", &api, audit::run),
    ];
    for job in jobs {
        registry.add_job(job);
    }
}
