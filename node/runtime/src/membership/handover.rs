//! Lets running attempts finish before a shard changes its owner or a node stops, so that no
//! message is sent twice.
//!
//! Committing a result needs a majority. A stopping node therefore also waits for the attempts of
//! other nodes' shards that will have no majority without it.

use super::ClusterContext;
use futures::future::join_all;
use parking_lot::Mutex;
use sojourn_cluster::{Group, NodeId, Role, TransferError};
use sojourn_engine::owner::{LEASE_COMMIT_TIMEOUT, SendingHold, Shard};
use sojourn_proto::cluster::{PrepareStopRequest, nodes_client::NodesClient};
use sojourn_proto::legacy::STILL_SENDING;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard, watch};
use tokio::time::{Instant, sleep, timeout_at};

/// How long a planned change of owner waits for running attempts. This is the default timeout of a
/// webhook.
pub const ATTEMPT_DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// The longest that [`drain_attempts_before_stop`] takes.
pub const MAX_ATTEMPT_DRAIN_DURATION: Duration =
    ATTEMPT_DRAIN_TIMEOUT.saturating_add(LEASE_COMMIT_TIMEOUT);
/// How long a change of the layout waits for a shard's running attempts, over all of its tries.
const LAYOUT_CHANGE_DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a shard stays held after a transfer that did not finish.
const SENDING_HOLD_EXTENSION: Duration = Duration::from_secs(3);
/// How long a node's status may lag behind its announcement that it is stopping.
const MAX_STATUS_LAG: Duration = Duration::from_secs(2);
/// How long that announcement holds up sending at most.
const ANNOUNCEMENT_LIFETIME: Duration = Duration::from_secs(120);
/// How often the other nodes' status is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What a node tracks in order to hand over cleanly.
#[derive(Default)]
pub struct Handover {
    /// When other nodes announced that they were stopping.
    announced: Mutex<BTreeMap<NodeId, Instant>>,
    /// Has a receiver for each stream whose worker holds calls.
    busy_workers: watch::Sender<()>,
    /// The hold for each shard's latest transfer, and when it began.
    transfers: Mutex<BTreeMap<u16, (Weak<SendingHold>, Instant)>>,
    /// Has a reader for each alert notification or scheduled report that is being sent.
    notices: RwLock<()>,
}

impl Handover {
    /// Delays this node's stop while the returned guard lives, because closing a worker's stream
    /// would lose its results.
    pub fn busy_worker_guard(&self) -> watch::Receiver<()> {
        self.busy_workers.subscribe()
    }

    /// Waits for the notices that are being sent. No others start while the returned guard lives.
    pub(super) async fn pause_notice_sending(
        &self,
        until: Instant,
    ) -> Option<RwLockWriteGuard<'_, ()>> {
        timeout_at(until, self.notices.write()).await.ok()
    }

    /// Holds a shard for a transfer, or continues the hold of the previous try. Also returns when
    /// the hold began.
    fn hold(&self, shard: &Arc<Shard>) -> (Arc<SendingHold>, Instant) {
        let mut transfers = self.transfers.lock();
        if let Some((hold, since)) = transfers.get(&shard.number)
            && let Some(hold) = hold.upgrade()
        {
            return (hold, *since);
        }
        let hold = Arc::new(shard.hold_sending());
        let since = Instant::now();
        transfers.insert(shard.number, (Arc::downgrade(&hold), since));
        (hold, since)
    }
}

impl ClusterContext {
    /// Lets the catalog's owner send a notice, unless it is handing over. Keep the guard until the
    /// result is committed.
    pub fn try_start_sending_notice(&self) -> Option<RwLockReadGuard<'_, ()>> {
        self.handover.notices.try_read().ok().filter(|_| !self.stopping.is_cancelled())
    }
}

/// Transfers a shard once its running attempts have finished. Sending resumes here if the transfer
/// fails.
///
/// # Errors
/// As for [`TransferError`]. If the caller `will_retry`, slow attempts are an error too, for up to
/// a minute.
pub async fn transfer(
    membership: &ClusterContext,
    shard: &Arc<Shard>,
    to: NodeId,
    until: Instant,
    will_retry: bool,
) -> Result<(), TransferError> {
    let group = &shard.group;
    if to == membership.me || !group.members().voters.contains(&to) {
        return group.transfer_to(to, until).await;
    }

    // Sending continues while the target is too far behind to take over.
    while *shard.watch_open().borrow() && !group.is_nearly_caught_up(to) {
        if timeout_at(until - ATTEMPT_DRAIN_TIMEOUT, sleep(POLL_INTERVAL)).await.is_err() {
            let why = format!(
                "{} is too many entries behind, or is not responding",
                membership.node_label(to)
            );
            return Err(TransferError::Late { why });
        }
    }

    let (hold, since) = membership.handover.hold(shard);
    // The transfer itself needs some of the time.
    let now = Instant::now();
    let within = ATTEMPT_DRAIN_TIMEOUT.min(until.saturating_duration_since(now) * 3 / 4);
    let is_settled = hold.wait_until_results_committed(now + within).await;

    let may_wait = since.elapsed() < LAYOUT_CHANGE_DRAIN_TIMEOUT;
    let outcome = if !is_settled && will_retry && may_wait {
        let why = STILL_SENDING.to_owned();
        Err(TransferError::Late { why })
    } else {
        if !is_settled {
            warn_of_unfinished_attempts(shard);
        }
        group.transfer_to(to, until).await
    };

    if may_wait {
        extend_hold(membership, hold);
    }
    outcome
}

/// Keeps a hold briefly while this node still owns the shard. A transfer that has timed out may yet
/// succeed or be retried.
pub(super) fn extend_hold(membership: &ClusterContext, hold: Arc<SendingHold>) {
    let stopping = membership.stopping.clone();
    let until = Instant::now() + SENDING_HOLD_EXTENSION;
    tokio::spawn(async move {
        let shard = hold.shard();
        let is_owner = || matches!(&*shard.group.role().borrow(), Role::Owner { .. });
        while (is_owner() || *shard.watch_open().borrow())
            && Instant::now() < until
            && !stopping.is_cancelled()
        {
            sleep(POLL_INTERVAL).await;
        }
    });
}

pub(super) fn warn_of_unfinished_attempts(shard: &Shard) {
    tracing::warn!(
        shard = shard.number,
        "some attempts did not finish before the handover, so the next owner may repeat them"
    );
}

/// Stops sending on this node, and waits for every attempt that its stop would interrupt. Keep the
/// holds until it has stopped.
pub async fn drain_attempts_before_stop(membership: &ClusterContext) -> Vec<SendingHold> {
    let shards = membership.shards.all();
    let holds: Vec<_> = shards.iter().map(Shard::hold_sending).collect();
    let until = Instant::now() + ATTEMPT_DRAIN_TIMEOUT;
    let peers = membership.topology.peer_statuses().into_keys();
    let peers = join_all(peers.map(|node| announce_stop(membership, node)));
    let workers = membership.handover.busy_workers.closed();
    // Whatever has not finished by the deadline is left to the next owner.
    let _ = tokio::join!(
        wait_for_running_attempts(&holds, until),
        timeout_at(until + LEASE_COMMIT_TIMEOUT, peers),
        timeout_at(until, workers),
        async { drop(membership.handover.pause_notice_sending(until).await) },
    );
    holds
}

async fn wait_for_running_attempts(holds: &[SendingHold], until: Instant) {
    let finished = join_all(holds.iter().map(|hold| hold.wait_until_finished(until))).await;
    for (hold, is_finished) in holds.iter().zip(finished) {
        if !is_finished {
            warn_of_unfinished_attempts(hold.shard());
        }
    }
}

/// Tells a node that this one is stopping, and waits until it is prepared or unreachable.
async fn announce_stop(membership: &ClusterContext, node: NodeId) {
    let Ok(channel) = membership.transport.channel(node) else {
        return;
    };
    let is_reachable = || {
        let heard = membership.topology.peer_statuses();
        heard.get(&node).is_some_and(|peer| peer.unreachable_reason.is_none())
    };
    let unreachable = async {
        while is_reachable() {
            sleep(POLL_INTERVAL).await;
        }
    };
    let mut client = NodesClient::new(channel);
    tokio::select! {
        _ = client.prepare_stop(PrepareStopRequest { node: membership.me }) => {}
        () = unreachable => {}
    }
}

/// Handles another node's announcement. Shards that are about to lose their majority stop sending
/// until they have one again.
pub(super) async fn prepare_for_stop(membership: Arc<ClusterContext>, node: NodeId) {
    let now = Instant::now();
    membership.handover.announced.lock().insert(node, now);
    let absent = absent_nodes(&membership);
    let mut shards = membership.shards.all();
    shards.retain(|shard| lacks_majority(&shard.group, &absent));
    let mut holds: Vec<_> = shards.iter().map(Shard::hold_sending).collect();
    wait_for_running_attempts(&holds, now + ATTEMPT_DRAIN_TIMEOUT).await;
    if lacks_majority(membership.catalog.group(), &absent) {
        drop(membership.handover.pause_notice_sending(now + ATTEMPT_DRAIN_TIMEOUT).await);
    }
    tokio::spawn(async move {
        while !holds.is_empty() && now.elapsed() < ANNOUNCEMENT_LIFETIME {
            tokio::select! {
                () = sleep(POLL_INTERVAL) => {}
                // A stopping node has holds of its own.
                () = membership.stopping.cancelled() => return,
            }
            let absent = absent_nodes(&membership);
            holds.retain(|hold| lacks_majority(&hold.shard().group, &absent));
        }
    });
}

/// The other nodes that are unreachable or about to stop.
fn absent_nodes(membership: &ClusterContext) -> BTreeSet<NodeId> {
    let mut heard = membership.topology.peer_statuses();
    let mut announced = membership.handover.announced.lock();
    announced.retain(|_, at| at.elapsed() < ANNOUNCEMENT_LIFETIME);
    heard.retain(|node, peer| {
        let is_stopping = peer.status.as_ref().is_some_and(|status| status.stopping);
        let is_leaving = |at: &Instant| is_stopping || at.elapsed() < MAX_STATUS_LAG;
        peer.unreachable_reason.is_some() || announced.get(node).is_some_and(is_leaving)
    });
    heard.into_keys().collect()
}

fn lacks_majority(group: &Group, absent: &BTreeSet<NodeId>) -> bool {
    let voters = group.members().voters;
    voters.intersection(absent).count() * 2 >= voters.len()
}
