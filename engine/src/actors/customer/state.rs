//! Loads and evicts a customer's record, reads its committed state, and finds the receipts of
//! repeated requests.

use super::draft::Response;
use super::{AwakeCustomer, Fault};
use crate::bugs;
use crate::convert::Unreadable;
use crate::erasure::tombstone;
use crate::history::{command_hash, id_hash};
use crate::linking::Step;
use crate::request::{CustomerKey, Input, Reply, Request};
use crate::shard::context::ShardContext;
use crate::shard::customer::{Bucket, CustomerState, DecisionId};
use crate::shard::read::{self, ReadError};
use crate::shard::state::Lookup;
use crate::shard::{receipt, retention};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::feature::Feature;
use sojourn_proto::stored::{self, cause::Cause};
use sojourn_proto::v1;
use std::sync::Arc;

/// Whether the committed state has to be read before the next decision.
pub(super) enum Unread {
    No,
    /// The customer has just woken.
    Woken,
    /// The record is not in memory.
    Evicted,
    /// This decision evicts the record. Afterwards the record must be reloaded from disk, because
    /// the pending state lacks fields such as the trace.
    Left(DecisionId),
    /// The record must be reloaded once this decision has been applied or ignored, because the
    /// pending state does not reflect its result.
    Until(DecisionId),
}

impl AwakeCustomer {
    /// Loads the pending state from the committed record, unless it is already loaded.
    pub(super) async fn load(&mut self) -> Result<(), Reply> {
        if matches!(self.unread, Unread::Woken) {
            self.unread = self.wake().map_err(Reply::internal)?;
        }
        match self.unread {
            Unread::No | Unread::Woken => return Ok(()),
            // Don't wait for the eviction. If it takes effect, the next decision is ignored because
            // the record is no longer in memory, and its request is decided again.
            Unread::Left(by) if self.context.pending.waits(by) => return Ok(()),
            Unread::Until(before) => self.await_decision(Some(before)).await,
            Unread::Left(_) | Unread::Evicted => {}
        }
        let (bucket, returning) = Box::pin(self.session.reloads.read(&self.context, self.me.hash))
            .await
            .map_err(Reply::Internal)?;
        self.start_from(&bucket);
        if let Some(packed) = &returning {
            let hash = self.me.hash;
            let packed = Arc::from(&packed[..]);
            self.context.state.lock().opened.keep(hash, packed, bucket);
        }
        self.rows = Default::default();
        (self.returning, self.recalled, self.unread) = (returning, None, Unread::No);
        Ok(())
    }

    /// Loads the committed record if it is in memory and no pending decision can still change it.
    /// Otherwise returns the reason why it has yet to be read.
    fn wake(&mut self) -> Result<Unread, Unreadable> {
        // Check for pending decisions before reading the state, so that a decision applied in
        // between is not missed.
        let before = self.context.pending.last_of(self.me.hash);
        // The injected `SequenceNumber` bug skips this wait, which would otherwise hide the bug
        // from simulations.
        if let Some(before) = before.filter(|_| !bugs::has(bugs::Bug::SequenceNumber)) {
            return Ok(Unread::Until(before));
        }
        let look = self.context.state.lock().open(self.me.hash)?;
        match look {
            Lookup::Nobody => {}
            Lookup::Here(bucket) => self.start_from(&bucket),
            Lookup::Evicted { .. } => return Ok(Unread::Evicted),
        }
        Ok(Unread::No)
    }

    fn start_from(&mut self, bucket: &Bucket) {
        (self.known, self.is_vacant) =
            tombstone::for_actor(bucket, &self.me.workspace, &self.me.key);
    }

    /// The pending record, unless it has been erased.
    pub(super) fn living(&self) -> Option<&CustomerState> {
        self.known.as_ref().filter(|_| !self.is_vacant)
    }

    /// A copy of the pending record, which is blank if there is none.
    pub(super) fn record(&self) -> CustomerState {
        self.known.clone().unwrap_or_else(|| blank(&self.me))
    }

    pub(super) fn unsettled(&self) -> &[Arc<Execution>] {
        self.known.as_ref().map_or(&[], |known| &known.executions)
    }

    /// The customer's latest decision.
    pub(super) fn last(&self) -> Option<DecisionId> {
        self.known.as_ref()?.last
    }

    /// Waits until a decision has been applied or ignored. Only applied decisions are in the trace
    /// and the history.
    pub(super) async fn await_decision(&self, id: Option<DecisionId>) {
        if let Some(fate) = id.and_then(|id| self.context.pending.fate_of(id)) {
            // The sender is dropped once the decision's outcome is known.
            let _ = fate.await;
        }
    }

    /// Runs a blocking read, which receives the shard and the customer's hash.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&ShardContext, u64) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, Reply> {
        let context = self.context.clone();
        let hash = self.me.hash;
        let executor = &self.context.env.executor;
        executor
            .blocking(move || read(&context, hash))
            .await
            .map_err(Reply::Internal)?
            .map_err(Reply::internal)
    }

    /// The committed records of the customer's hash. Unlike the pending record, they have traces.
    pub(super) fn committed(&self) -> Result<Arc<Bucket>, Unreadable> {
        let mut state = self.context.state.lock();
        Ok(match (state.open(self.me.hash)?, &self.returning) {
            (Lookup::Here(bucket), _) => bucket,
            (Lookup::Evicted { .. }, Some(packed)) => state.opened.unpack(self.me.hash, packed)?,
            // The pending state is out of date, so the next decision will be ignored and made
            // again.
            (Lookup::Evicted { .. } | Lookup::Nobody, _) => Arc::default(),
        })
    }

    /// Replies to a duplicate request with its original receipt. Returns the request if it is not a
    /// duplicate.
    pub(super) fn unless_repeated(&mut self, request: Request) -> Result<Option<Request>, Fault> {
        let Some(id) = self.id_of(&request.input) else {
            return Ok(Some(request));
        };
        let Err(request) = self.context.pending.follow(id, request) else {
            return Ok(None);
        };
        match self.first_receipt(id, request.content()) {
            Ok(None) => return Ok(Some(request)),
            Ok(Some(receipt)) => request.reply(Reply::Receipt(receipt)),
            Err(error) => _ = self.respond(request, Err(Reply::internal(error)))?,
        }
        Ok(None)
    }

    /// The input's deduplication key, if it has one.
    pub(super) fn id_of(&self, input: &Input) -> Option<u128> {
        match input {
            Input::Signal { sent, .. } => match sent.history() {
                v1::History::End | v1::History::Wake => None,
                _ => Some(id_hash(self.me.hash, &sent.source, &sent.id)),
            },
            Input::Command { command, .. } => Some(command_hash(self.me.hash, &command.id)),
            Input::Link(step) => match &**step {
                Step::Read(id) if !id.is_empty() => Some(command_hash(self.me.hash, id)),
                _ => None,
            },
            _ => None,
        }
    }

    /// The receipt for a duplicate, if an input with this deduplication key has already been
    /// applied.
    pub(super) fn first_receipt(
        &self,
        id: u128,
        content: u64,
    ) -> Result<Option<v1::Receipt>, ReadError> {
        let may_exist = self.known.as_ref().is_some_and(|known| {
            known.recent.iter().any(|recent| recent.hash == id)
                || known.recent_overflowed && !matches!(read::receipt(&*self.context, id), Ok(None))
        });
        if !may_exist {
            return Ok(None);
        }
        let first = read::first_answer(&*self.context, self.me.hash, id)?;
        Ok(first.map(|first| {
            let receipt = receipt::of(&first.decision, self.context.shard, first.index);
            receipt::duplicate(receipt, first.content != content)
        }))
    }

    /// Evicts a record that has been idle for the deduplication window, or expires the history of
    /// an evicted one.
    pub(super) async fn evict(&mut self) -> Result<Response, Reply> {
        let now = self.now();
        let packed = self.returning.as_ref();
        let long_ago = Time(now.0.saturating_sub(self.context.dedup_window.0));
        let remainder = packed.and_then(|packed| retention::remainder(&self.context, packed));
        let is_here = packed.is_none();
        let expires = remainder.is_some();
        let record = match &self.known {
            // Update the audiences first, because they cannot read the history once it has expired.
            Some(_) if expires => self.caught_up(true).await?,
            Some(known) if is_here && known.is_idle() && known.last_at < long_ago => known.clone(),
            _ => return Ok(Response::unchanged()),
        };
        let active_at =
            if self.context.has(Feature::CustomerRetention) { record.last_activity().0 } else { 0 };
        self.returning = remainder;
        let cause = Cause::Leave(stored::LeaveCause { expires, active_at, ..Default::default() });
        Ok(Response::Decision(self.draft(cause, record.customer)))
    }
}

/// An empty record, for a customer that does not exist yet.
pub(super) fn blank(who: &CustomerKey) -> CustomerState {
    CustomerState::new(who.workspace.to_string(), Customer::new(who.key.clone()), 0)
}
