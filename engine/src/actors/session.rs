//! State that a shard's customers share during one leadership.

use super::execution::ExecutionActors;
use crate::clock::trust::NEGLIGIBLE;
use crate::shard::confirm::Confirm;
use crate::shard::context::ShardContext;
use crate::shard::customer::DecisionId;
use crate::shard::proposer::Proposal;
use ractor::ActorCell;
use sojourn_journey::time::Time;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use tokio::sync::{Notify, mpsc};

/// One leadership of this node, in this process.
pub struct Session {
    /// The leader's term.
    pub term: u64,
    pub node: u64,
    /// When the leadership began, in microseconds. Unique within a term.
    pub epoch: u64,
    pub proposals: mpsc::UnboundedSender<Proposal>,
    /// Receives the replies that have no decision, and so need a leadership check.
    pub confirm: Confirm,
    pub context: Arc<ShardContext>,
    /// The pool of execution actors.
    pub executions: ExecutionActors,
    /// Notified when an operator asks for the shard's time to be repaired.
    pub repair_wanted: Notify,
    /// Notified regularly while the shard's time is ahead.
    pub found_ahead: Notify,
    counter: AtomicU64,
    clock: AtomicI64,
}

impl Session {
    /// Starts a leadership. Its clock starts at its epoch, which is after the shard's last `at`, so applying any of its
    /// decisions prevents that epoch from being reused.
    pub fn new(
        (term, node, epoch): (u64, u64, u64),
        (proposals, confirm): (mpsc::UnboundedSender<Proposal>, Confirm),
        context: Arc<ShardContext>,
        supervisor: ActorCell,
    ) -> Session {
        // Epochs never decrease, so after a time repair the epoch may be in the future. The decision clock must not start there.
        let last_at = context.state.lock().last_at;
        let latest = last_at.max(context.env.clock.now()).plus(NEGLIGIBLE);
        let start = match i64::try_from(epoch) {
            Ok(epoch) if epoch <= latest.0 => epoch,
            _ => last_at.0,
        };
        Session {
            term,
            node,
            epoch,
            proposals,
            confirm,
            context,
            executions: ExecutionActors::new(supervisor),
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
            counter: self.given(),
        }
    }

    /// The number of decision IDs issued so far.
    pub(super) fn given(&self) -> u64 {
        self.counter.load(Ordering::Relaxed)
    }

    /// Makes every later `at` of this leadership at least `time`.
    pub fn not_before(&self, time: Time) {
        self.clock.fetch_max(time.0, Ordering::AcqRel);
    }

    /// Moves this leadership's clock back to the node's time.
    pub fn rewind(&self) {
        let now = self.context.env.clock.now();
        self.clock.store(now.0, Ordering::Release);
    }

    /// The time for the next decision: the node's time, but no earlier than the shard's previous decision.
    pub fn at(&self) -> Time {
        let wall = self.context.env.clock.now().0;
        Time(wall.max(self.clock.fetch_max(wall, Ordering::AcqRel)))
    }
}
