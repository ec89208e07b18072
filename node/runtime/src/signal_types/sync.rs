//! Collects the other nodes' catalogues and feeds, and saves the catalogue.

use super::feed::position_in_cursor;
use crate::every_node;
use crate::limits;
use crate::membership::ClusterContext;
use sojourn_cluster::NodeId;
use sojourn_proto::cluster::{SeenSignalsRequest, nodes_client::NodesClient};
use sojourn_proto::v1;
use std::collections::HashMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// How soon a new type or field is saved.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// How often other nodes are asked without a reader, and newer times and examples are saved.
const SYNC_INTERVAL: Duration = Duration::from_secs(30);
/// Lint runs on every edit, so it asks other nodes at most this often and does not wait long for
/// them.
const LINT_SYNC_INTERVAL: Duration = Duration::from_secs(2);
const LINT_SYNC_TIMEOUT: Duration = Duration::from_millis(500);

/// How far this node has read the others' catalogues.
#[derive(Default)]
pub(super) struct PeerProgress {
    revisions: HashMap<NodeId, i64>,
    asked_at: Option<Instant>,
}

/// Asks every other node at once. The response is `None` if a node fails or takes longer than
/// `within`.
async fn ask_other_nodes<T, F: Future<Output = Result<Response<T>, Status>>>(
    cluster: &ClusterContext,
    within: Duration,
    ask: impl Fn(NodeId, NodesClient<Channel>) -> F,
) -> Vec<(NodeId, Option<T>)> {
    let send = move |node: NodeId| {
        let response = cluster.transport.channel(node).ok().map(|channel| {
            ask(
                node,
                NodesClient::new(channel)
                    .max_decoding_message_size(limits::MAX_PEER_RESPONSE_BYTES),
            )
        });
        async move { response?.await.ok().map(Response::into_inner) }
    };
    every_node::request_concurrently(
        &every_node::other_members(&cluster.topology),
        Some(within),
        send,
    )
    .await
}

/// Merges what the other nodes have seen into this node's catalogue. Returns the nodes that did not
/// respond.
pub async fn pull_from_peers(cluster: &ClusterContext, within: Duration) -> Vec<NodeId> {
    let signal_types = &cluster.shards.signal_types;
    let revisions = {
        let mut peers = signal_types.peers.lock();
        peers.asked_at = Some(Instant::now());
        peers.revisions.clone()
    };
    let ask = move |node: NodeId, mut client: NodesClient<Channel>| {
        let since = revisions.get(&node).copied().unwrap_or(0);
        async move { client.seen_signals(SeenSignalsRequest { since }).await }
    };
    let mut missing = Vec::new();
    for (node, changes) in ask_other_nodes(cluster, within, ask).await {
        let Some(changes) = changes else {
            missing.push(node);
            continue;
        };
        let revision = changes.revision;
        signal_types.store.lock().merge(changes);
        signal_types.peers.lock().revisions.insert(node, revision);
    }
    missing
}

/// Like [`pull_from_peers`], unless that happened a moment ago.
pub async fn pull_if_stale(cluster: &ClusterContext) {
    let asked_at = cluster.shards.signal_types.peers.lock().asked_at;
    if asked_at.is_none_or(|at| at.elapsed() >= LINT_SYNC_INTERVAL) {
        pull_from_peers(cluster, LINT_SYNC_TIMEOUT).await;
    }
}

/// The live feed of all nodes. The request's workspace and limit must be filled in.
pub async fn recent_signals(
    cluster: &ClusterContext,
    request: &v1::ListRecentSignalsRequest,
    within: Duration,
) -> v1::ListRecentSignalsResponse {
    let onward = request.clone();
    let ask = move |_: NodeId, mut client: NodesClient<Channel>| {
        let request = onward.clone();
        async move { client.recent_signals(request).await }
    };
    let parts = ask_other_nodes(cluster, within, ask).await;

    let mut all = cluster.shards.signal_types.recent_signals(cluster.me, request);
    for (node, part) in parts {
        match part {
            Some(part) => {
                all.signals.extend(part.signals);
                all.skipped |= part.skipped;
                all.cursor = format!("{},{}", all.cursor, part.cursor);
            }
            None => {
                all.missing_nodes.push(node);
                if let Some(number) = position_in_cursor(&request.cursor, node) {
                    all.cursor = format!("{},{node}:{number}", all.cursor);
                }
            }
        }
    }

    all.signals.sort_by_key(|signal| signal.at);
    let excess = all.signals.len().saturating_sub(request.limit as usize);
    all.signals.drain(..excess);
    all.skipped |= excess > 0 && !request.cursor.is_empty();
    all
}

/// Keeps the catalogue merged, within retention and on disk while the node runs.
pub async fn run(cluster: Arc<ClusterContext>) {
    let signal_types = &cluster.shards.signal_types;
    let mut saved_layout = signal_types.store.lock().layout_revision();
    let mut round = Instant::now();
    let mut failing = false;

    loop {
        tokio::time::sleep(SAVE_INTERVAL).await;
        let is_round = Instant::now() >= round;
        if is_round {
            round = Instant::now() + SYNC_INTERVAL;
            pull_from_peers(&cluster, SAVE_INTERVAL).await;
        }

        signal_types.feed.expire(signal_types.retention_cutoff());
        let layout = {
            let mut store = signal_types.store.lock();
            store.expire(signal_types.retention_cutoff());
            store.layout_revision()
        };
        if !is_round && layout == saved_layout {
            continue;
        }

        let saved = signal_types.save().await;
        match &saved {
            Ok(()) => saved_layout = layout,
            Err(error) if !failing => {
                tracing::warn!(%error, "the signal catalogue cannot be saved; retrying");
            }
            Err(_) => {}
        }
        failing = saved.is_err();
    }
}
