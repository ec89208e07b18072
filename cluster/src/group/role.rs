//! Derives ownership from openraft's leadership state.

use super::GroupInner;
use crate::bugs::{self, Bug};
use crate::format;
use crate::id::NodeId;
use crate::machine::EntryKind;
use crate::runtime::{Rng, align_to_tick};
use crate::types::{LogId, Proposal, Raft};
use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// This node's role in a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// A follower, learner or candidate, or a leader that has lost contact with the majority.
    Follower { leader: Option<NodeId> },
    /// A new leader that has not yet applied its barrier, the entry that it appends on election.
    /// Its state may lack acknowledged entries, so it must not make decisions.
    Leading,
    /// A leader that has applied its barrier, and therefore every entry that earlier leaders
    /// committed.
    Owner {
        term: u64,
        node: NodeId,
        /// Identifies this leadership uniquely among all groups in this process.
        epoch: u64,
    },
    /// The replica has stopped. This role is final.
    Closed { reason: String },
}

/// The delay before a leader retries a failed barrier.
const BARRIER_RETRY_DELAY: Duration = Duration::from_millis(50);

/// How often a leader checks that it is still in contact with a majority.
const MAJORITY_CHECK_INTERVAL: Duration = Duration::from_millis(200);

type BarrierFuture = Pin<Box<dyn Future<Output = Option<LogId>> + Send>>;

/// Proposes a barrier that is unique to this leadership, and returns its position once it is
/// applied.
fn propose_barrier(raft: Raft, epoch: u64, after: Duration) -> BarrierFuture {
    let mut nonce = Vec::with_capacity(17);
    nonce.push(format::FORMAT);
    nonce.extend_from_slice(&epoch.to_le_bytes());
    nonce.extend_from_slice(&Rng.draw().to_le_bytes());
    Box::pin(async move {
        if !after.is_zero() {
            tokio::time::sleep(after).await;
        }
        let proposal = Proposal { kind: EntryKind::Barrier, body: nonce.into() };
        raft.client_write(proposal).await.ok().map(|written| written.log_id)
    })
}

/// Publishes the group's [`Role`] as openraft's leadership changes.
pub(super) async fn watch_role(inner: Arc<GroupInner>) {
    static EPOCHS: AtomicU64 = AtomicU64::new(1);
    let mut metrics = inner.raft.server_metrics();
    // The `(term, node)` for which the current barrier entry was proposed.
    let mut leading: Option<(u64, NodeId)> = None;
    let mut epoch = 0;
    let mut pending_barrier: Option<BarrierFuture> = None;
    let mut failed = inner.failed.clone();
    let next_check = || align_to_tick(Instant::now() + MAJORITY_CHECK_INTERVAL);
    let mut majority_check = Box::pin(tokio::time::sleep_until(next_check()));
    let mut has_lost_majority = false;

    loop {
        let leads = leadership(&metrics.borrow_and_update(), inner.settings.node);
        has_lost_majority &= leads.is_ok();
        match if has_lost_majority { Err(None) } else { leads } {
            Ok(session) if leading != Some(session) => {
                leading = Some(session);
                *inner.led_since.lock() = Instant::now();
                epoch = EPOCHS.fetch_add(1, Ordering::Relaxed);
                if bugs::has(Bug::NoBarrier) {
                    let (term, node) = session;
                    inner.role.send_replace(Role::Owner { term, node, epoch });
                } else {
                    inner.role.send_replace(Role::Leading);
                    pending_barrier =
                        Some(propose_barrier(inner.raft.clone(), epoch, Duration::ZERO));
                }
            }
            Ok(_) => {}
            Err(leader) => {
                leading = None;
                pending_barrier = None;
                let role = Role::Follower { leader };
                inner.role.send_if_modified(|old| {
                    let changed = *old != role;
                    *old = role;
                    changed
                });
            }
        }

        let is_open = tokio::select! {
            biased;
            // An idle group would not otherwise notice that the log has failed.
            _ = failed.wait_for(Option::is_some) => false,
            changed = metrics.changed() => changed.is_ok(),
            applied = wait_for_barrier(&mut pending_barrier) => {
                pending_barrier = match (applied, leading) {
                    (Some(at), Some((term, node))) if at.leader_id.term == term && at.leader_id.node_id == node => {
                        inner.role.send_replace(Role::Owner { term, node, epoch });
                        None
                    }
                    // The barrier was lost or applied under another leadership, so propose a new
                    // one.
                    _ => Some(propose_barrier(inner.raft.clone(), epoch, BARRIER_RETRY_DELAY)),
                };
                true
            }
            () = &mut majority_check, if leads.is_ok() => {
                majority_check.as_mut().reset(next_check());
                has_lost_majority = inner.has_lost_group();
                true
            }
        };
        if !is_open {
            break;
        }
    }

    inner.role.send_replace(Role::Closed { reason: closed_reason(&inner) });
}

/// Waits for the pending barrier. Never resolves if there is none.
async fn wait_for_barrier(waiting: &mut Option<BarrierFuture>) -> Option<LogId> {
    match waiting {
        Some(applied) => applied.await,
        None => std::future::pending().await,
    }
}

/// Returns `(term, node)` if this node leads. Otherwise the error holds the leader, if known.
fn leadership(
    metrics: &RaftServerMetrics<NodeId, openraft::EmptyNode>,
    node: NodeId,
) -> Result<(u64, NodeId), Option<NodeId>> {
    let leader = metrics.vote.leader_id;
    if metrics.state == ServerState::Leader && metrics.vote.is_committed() && leader.node_id == node
    {
        Ok((leader.term, leader.node_id))
    } else {
        Err(metrics.current_leader.filter(|leader| *leader != node))
    }
}

fn closed_reason(inner: &GroupInner) -> String {
    if let Some(reason) = inner.replica.broken_reason() {
        return reason;
    }
    if inner.closing.load(Ordering::Acquire) {
        return "closed".to_owned();
    }
    if let Some(failure) = &*inner.failed.borrow() {
        return failure.to_string();
    }
    match &inner.raft.metrics().borrow().running_state {
        Err(error) => error.to_string(),
        Ok(()) => "its task has ended".to_owned(),
    }
}
