//! State that a shard's customers share during one leadership.

use super::execution::ExecutionActors;
use super::reloads::ReloadBatcher;
use crate::clock::trust::NEGLIGIBLE_DRIFT;
use crate::decision_id::DecisionId;
use crate::shard::leader::confirm::ConfirmationQueue;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer::Proposal;
use ractor::ActorCell;
use sojourn_journey::data::time::Time;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use tokio::sync::{Notify, mpsc};

/// One uninterrupted period in which this process owns the shard. Issues decision IDs and times.
pub struct LeaderSession {
    /// The leader's term.
    pub term: u64,
    pub node: u64,
    /// When the leadership began, in microseconds. Unique within a term.
    pub epoch: u64,
    pub proposals: mpsc::UnboundedSender<Proposal>,
    /// The queue for replies that have no log entry. They are sent only after a quorum has
    /// confirmed that this node still leads.
    pub confirm: ConfirmationQueue,
    pub context: Arc<ShardContext>,
    pub executions: ExecutionActors,
    /// Notified when an operator asks for the shard's time to be repaired.
    pub repair_wanted: Notify,
    /// Notified regularly while the shard's decision time is ahead of the node's clock.
    pub found_ahead: Notify,
    pub(super) reloads: ReloadBatcher,
    counter: AtomicU64,
    clock: AtomicI64,
}

impl LeaderSession {
    /// Starts a leadership. Decision times start at `epoch`. A later leadership picks an epoch
    /// after the shard's last decision time, so an epoch cannot be reused once one of its decisions
    /// is applied.
    pub fn new(
        (term, node, epoch): (u64, u64, u64),
        (proposals, confirm): (mpsc::UnboundedSender<Proposal>, ConfirmationQueue),
        context: Arc<ShardContext>,
        supervisor: ActorCell,
    ) -> LeaderSession {
        // Epochs never decrease, so after a time repair the epoch may be in the future. The
        // decision clock must not start there.
        let last_at = context.state.lock().last_at;
        let latest = last_at.max(context.env.clock.now()).plus(NEGLIGIBLE_DRIFT);
        let start = match i64::try_from(epoch) {
            Ok(epoch) if epoch <= latest.0 => epoch,
            _ => last_at.0,
        };

        LeaderSession {
            term,
            node,
            epoch,
            proposals,
            confirm,
            context,
            executions: ExecutionActors::new(supervisor),
            reloads: ReloadBatcher::default(),
            counter: AtomicU64::new(0),
            clock: AtomicI64::new(start),
            repair_wanted: Notify::new(),
            found_ahead: Notify::new(),
        }
    }

    pub fn next_id(&self) -> DecisionId {
        DecisionId {
            term: self.term,
            node: self.node,
            epoch: self.epoch,
            counter: self.counter.fetch_add(1, Ordering::Relaxed) + 1,
        }
    }

    /// The ID of the latest decision.
    pub(super) fn last_id(&self) -> DecisionId {
        DecisionId {
            term: self.term,
            node: self.node,
            epoch: self.epoch,
            counter: self.ids_issued(),
        }
    }

    /// The number of decision IDs issued so far.
    pub(super) fn ids_issued(&self) -> u64 {
        self.counter.load(Ordering::Relaxed)
    }

    /// Ensures that [`Self::decision_time`] returns at least `time` from now on.
    pub fn advance_clock_to(&self, time: Time) {
        self.clock.fetch_max(time.0, Ordering::AcqRel);
    }

    /// Moves this leadership's clock back to the node's time.
    pub fn rewind_clock(&self) {
        let now = self.context.env.clock.now();
        self.clock.store(now.0, Ordering::Release);
    }

    /// The time for the next decision: the node's time, but no earlier than the shard's previous
    /// decision.
    pub fn decision_time(&self) -> Time {
        let wall = self.context.env.clock.now().0;
        Time(wall.max(self.clock.fetch_max(wall, Ordering::AcqRel)))
    }
}
