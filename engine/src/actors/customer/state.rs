//! A customer's *pending state*: the record as it will be once all proposed decisions have been
//! applied.

use super::draft::DecisionDraft;
use super::history_cache::HistoryCache;
use super::past::PastSignalReader;
use crate::actors::session::LeaderSession;
use crate::bugs;
use crate::convert::Unreadable;
use crate::convert::reason::add_notes;
use crate::convert::value::identifier_to_proto;
use crate::decision_id::DecisionId;
use crate::history::{command_hash, id_hash};
use crate::request::linking::{Answer, ResolvedCustomer};
use crate::request::{CustomerInput, CustomerKey, MergeStep, Reply};
use crate::shard::decision::Decision;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::receipt;
use crate::shard::replica::customer::{Bucket, CustomerState, RecentSignalId, customer_of};
use crate::shard::replica::link_record::RecordState;
use crate::shard::replica::state::Lookup;
use crate::shard::replica::tombstone;
use bytes::Bytes;
use parking_lot::Mutex;
use sojourn_journey::customers::activity::Activity;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::turn::{Changes, ExecutionCursor};
use sojourn_journey::data::reason::Note;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::catch_up::{CatchUpWindow, LatestSignals};
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::stored::cause::Cause;
use sojourn_proto::v1;
use std::sync::Arc;

/// Whether the committed state has to be read before the next decision.
pub(super) enum LoadStatus {
    Loaded,
    /// The customer has just woken.
    Woken,
    /// The record is not in memory.
    Evicted,
    /// This decision evicts the record. Afterwards the record must be reloaded from disk, because
    /// the pending state lacks fields such as the trace.
    EvictedBy(DecisionId),
    /// The record must be reloaded once this decision has been applied or ignored, because the
    /// pending state does not reflect its result.
    ReloadAfter(DecisionId),
}

/// One record's pending state, with access to its committed state and its history.
pub(super) struct PendingState {
    pub customer_key: CustomerKey,
    pub context: Arc<ShardContext>,
    pub session: Arc<LeaderSession>,
    /// The record as it will be once all decisions are applied; `None` if this key has no record.
    pub record: Option<CustomerState>,
    /// Whether the record is an empty placeholder for an erased record.
    pub is_vacant: bool,
    /// The encoded records with this customer's hash, if they had been evicted to disk. The next
    /// decision includes them, so that every replica can load them without reading the disk.
    pub reloaded_bytes: Option<Bytes>,
    pub load_status: LoadStatus,
    /// The summary of the customer's earlier signals, and the catalog position that it was read
    /// for.
    pub cached_activity: Option<(u64, Activity)>,
    /// Only the customer's own turn takes this lock.
    pub cache: Mutex<HistoryCache>,
    /// The record's own signals, including those not yet applied.
    signals: LatestSignals,
}

impl PendingState {
    /// Creates a state that has yet to be [loaded](Self::load).
    pub(super) fn new(me: CustomerKey, session: Arc<LeaderSession>) -> PendingState {
        PendingState {
            customer_key: me,
            context: session.context.clone(),
            session,
            record: None,
            is_vacant: false,
            reloaded_bytes: None,
            load_status: LoadStatus::Woken,
            cached_activity: None,
            cache: Mutex::default(),
            signals: LatestSignals::default(),
        }
    }

    /// Loads the pending state from the committed record, unless it is already loaded. Returns
    /// whether it had to wait for the record to be read.
    pub(super) async fn load(&mut self) -> Result<bool, Reply> {
        // A record's decisions are made under its real key, so the state that was loaded for its
        // anonymous key may be out of date.
        if self.customer_key.key.name.is_empty() && matches!(self.load_status, LoadStatus::Loaded) {
            self.load_status = LoadStatus::Woken;
            self.reloaded_bytes = None;
        }
        if matches!(self.load_status, LoadStatus::Woken) {
            self.load_status = self.wake().map_err(Reply::internal)?;
        }
        match self.load_status {
            LoadStatus::Loaded | LoadStatus::Woken => return Ok(false),
            // Don't wait for the eviction. If it takes effect, the next decision is ignored because
            // the record is no longer in memory, and its request is decided again.
            LoadStatus::EvictedBy(by) if self.context.pending.is_awaited(by) => return Ok(false),
            LoadStatus::ReloadAfter(before) => self.await_decision(Some(before)).await,
            LoadStatus::EvictedBy(_) | LoadStatus::Evicted => {}
        }

        let (bucket, returning) =
            Box::pin(self.session.reloads.read(&self.context, self.customer_key.hash))
                .await
                .map_err(Reply::Internal)?;
        self.load_from_bucket(&bucket);
        if let Some(packed) = &returning {
            let hash = self.customer_key.hash;
            let packed = Arc::from(&packed[..]);
            self.context.state.lock().opened.keep(hash, packed, bucket);
        }

        self.reloaded_bytes = returning;
        self.cached_activity = None;
        self.load_status = LoadStatus::Loaded;
        Ok(true)
    }

    /// Loads the committed record if it is in memory and no pending decision can still change it.
    /// Otherwise returns the reason why it has yet to be read.
    fn wake(&mut self) -> Result<LoadStatus, Unreadable> {
        // Check for pending decisions before reading the state, so that a decision applied in
        // between is not missed.
        let before = self.context.pending.latest_for_customer(self.customer_key.hash);
        // The injected `SequenceNumber` bug skips this wait, which would otherwise hide the bug
        // from simulations.
        if let Some(before) = before.filter(|_| !bugs::has(bugs::Bug::SequenceNumber)) {
            return Ok(LoadStatus::ReloadAfter(before));
        }

        let look = self.context.state.lock().lookup_and_cache(self.customer_key.hash)?;
        match look {
            Lookup::Absent => {}
            Lookup::InMemory(bucket) => self.load_from_bucket(&bucket),
            Lookup::Evicted { .. } => return Ok(LoadStatus::Evicted),
        }
        Ok(LoadStatus::Loaded)
    }

    fn load_from_bucket(&mut self, bucket: &Bucket) {
        (self.record, self.is_vacant) = tombstone::record_for_actor(
            bucket,
            &self.customer_key.workspace,
            &self.customer_key.key,
        );
        self.cache = Mutex::default();
        let latest = bucket.iter().filter_map(|record| record.trace.last_time()).max();
        self.signals = LatestSignals::unknown_until(latest.map(Time));
    }

    /// Whether any of the customer's records may have a signal that occurred after `time`. This is
    /// false for a signal that arrives in order.
    pub(super) fn may_have_signal_after(&self, time: Time) -> bool {
        self.unerased_record().is_some_and(|known| {
            // The activity summary covers all the signals of merged records.
            let mut summary = known.customer.activity.signals.values();
            self.signals.latest() > Some(time) || summary.any(|times| times.last > time)
        })
    }

    /// Whether an execution may have a signal to catch up on. If not, no history is read.
    pub(super) fn may_have_signal_in(
        &self,
        window: &CatchUpWindow,
        compiled: &CompiledJourney,
    ) -> bool {
        let Some(known) = self.unerased_record() else { return false };

        // A merged record's signals all occurred before its merge.
        let mut merges = known.customer.links.linked.iter();
        let is_newly_merged = merges.any(|link| link.at > window.decided_after);
        self.signals.may_matter(window, compiled)
            || (is_newly_merged && self.may_have_signal_after(window.lower_bound()))
    }

    /// The pending record, unless it has been erased.
    pub(super) fn unerased_record(&self) -> Option<&CustomerState> {
        self.record.as_ref().filter(|_| !self.is_vacant)
    }

    /// A copy of the pending record, which is blank if there is none.
    pub(super) fn record_or_blank(&self) -> CustomerState {
        self.record.clone().unwrap_or_else(|| blank_record(&self.customer_key))
    }

    pub(super) fn unsettled_executions(&self) -> &[Arc<Execution>] {
        self.record.as_ref().map_or(&[], |known| &known.executions)
    }

    /// The customer's latest decision.
    pub(super) fn last_decision(&self) -> Option<DecisionId> {
        self.record.as_ref()?.last
    }

    /// Waits until a decision has been applied or ignored. Only applied decisions are in the trace
    /// and the history.
    pub(super) async fn await_decision(&self, id: Option<DecisionId>) {
        if let Some(fate) = id.and_then(|id| self.context.pending.watch_outcome(id)) {
            // The sender is dropped once the decision's outcome is known.
            let _ = fate.await;
        }
    }

    /// Runs a blocking read, which receives the shard and the customer's hash.
    pub(super) async fn read_blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&ShardContext, u64) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, Reply> {
        let context = self.context.clone();
        let hash = self.customer_key.hash;
        self.context
            .env
            .executor
            .blocking(move || read(&context, hash))
            .await
            .map_err(Reply::Internal)?
            .map_err(Reply::internal)
    }

    /// A reader of the customer's earlier signals.
    pub(super) fn past_signal_reader(&self) -> PastSignalReader<'_> {
        PastSignalReader::new(self)
    }

    /// The committed records of the customer's hash. Unlike the pending record, they have traces.
    pub(super) fn committed_bucket(&self) -> Result<Arc<Bucket>, Unreadable> {
        let mut state = self.context.state.lock();
        Ok(match (state.lookup_and_cache(self.customer_key.hash)?, &self.reloaded_bytes) {
            (Lookup::InMemory(bucket), _) => bucket,
            (Lookup::Evicted { .. }, Some(packed)) => {
                state.opened.unpack(self.customer_key.hash, packed)?
            }
            // The pending state is out of date, so the next decision will be ignored and made
            // again.
            (Lookup::Evicted { .. } | Lookup::Absent, _) => Arc::default(),
        })
    }

    /// The input's deduplication key, if it has one.
    pub(super) fn deduplication_key(&self, input: &CustomerInput) -> Option<u128> {
        match input {
            CustomerInput::Signal { sent, .. } => match sent.history() {
                v1::History::End | v1::History::Wake => None,
                _ => Some(id_hash(self.customer_key.hash, &sent.source, &sent.id)),
            },
            CustomerInput::Command { command, .. } => {
                Some(command_hash(self.customer_key.hash, &command.id))
            }
            CustomerInput::Link(step) => match &**step {
                MergeStep::Read(id) if !id.is_empty() => {
                    Some(command_hash(self.customer_key.hash, id))
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// The receipt for a duplicate, if an input with this deduplication key has already been
    /// applied.
    pub(super) fn original_receipt(
        &self,
        id: u128,
        content: u64,
    ) -> Result<Option<v1::Receipt>, ReadError> {
        let may_exist = self.record.as_ref().is_some_and(|known| {
            known.recent.iter().any(|recent| recent.hash == id)
                || known.recent_overflowed && !matches!(read::receipt(&*self.context, id), Ok(None))
        });
        if !may_exist {
            return Ok(None);
        }

        let first = read::original_decision(&*self.context, self.customer_key.hash, id)?;
        Ok(first.map(|first| {
            let receipt = receipt::from_decision(&first.decision, self.context.shard, first.index);
            receipt::into_duplicate(receipt, first.content != content)
        }))
    }

    /// The time of the next decision, which is never before the record's last decision. Even while
    /// the shard's time is being repaired, a new opt-out must not look older than the consent that
    /// it withdraws.
    pub(super) fn next_decision_time(&self) -> Time {
        let at = self.session.decision_time();
        self.unerased_record().map_or(at, |known| at.max(known.last_at))
    }

    /// Whether the record is a live customer, rather than erased, frozen or merged into another.
    pub(super) fn is_live_customer(&self) -> bool {
        self.unerased_record().is_some_and(|known| known.linking.state == RecordState::Customer)
    }

    /// The answer of a record that is frozen or merged into another; `None` for a live customer.
    pub(super) fn answer_if_frozen_or_merged(&self) -> Option<Answer> {
        match &self.record.as_ref()?.linking.state {
            RecordState::Customer => None,
            RecordState::Frozen(_) => Some(Answer::Busy),
            RecordState::Pointer { to, .. } => Some(Answer::Pointer(to.clone())),
        }
    }

    pub(super) fn routing_snapshot(&self) -> ResolvedCustomer {
        let Some(record) = &self.record else {
            return ResolvedCustomer {
                customer: Arc::new(Customer::new(self.customer_key.key.clone())),
                revision: 0,
                last_at: Time(0),
            };
        };

        let has_expired = self.reloaded_bytes.is_some() && record.recent.is_empty();
        ResolvedCustomer {
            customer: record.customer.clone(),
            revision: record.linking.revision,
            last_at: if has_expired { Time(0) } else { record.last_at },
        }
    }

    /// Whether all of this customer's decisions have been applied by now.
    pub(super) fn all_decisions_applied(&self) -> Result<bool, Unreadable> {
        let Some(last) = self.last_decision() else {
            return Ok(true);
        };
        let look = self.context.state.lock().lookup(self.customer_key.hash)?;
        Ok(match look {
            Lookup::Absent => false,
            Lookup::InMemory(bucket) => bucket.iter().any(|record| record.last == Some(last)),
            // An evicted record is current only if this customer has loaded it from disk. Otherwise
            // the next request loads it.
            Lookup::Evicted { .. } => self.reloaded_bytes.is_some(),
        })
    }

    /// The pending record, with `trace` and `first_index` copied from the committed one. Those
    /// fields change only when decisions are applied, so the caller must first wait for pending
    /// decisions.
    pub(super) fn record_with_trace(&self) -> Result<CustomerState, Reply> {
        let mut record = self.record_or_blank();
        let bucket = self.committed_bucket().map_err(Reply::internal)?;
        if let Some(committed) =
            customer_of(&bucket, &self.customer_key.workspace, &self.customer_key.key)
        {
            record.trace = committed.trace.clone();
            record.first_index = committed.first_index;
        }
        Ok(record)
    }

    /// The receipt of a signal that is not recorded.
    pub(super) fn unrecorded_receipt(
        &self,
        sent: &v1::Signal,
        moment: Moment,
        notes: &[Note],
    ) -> v1::Receipt {
        let mut receipt = v1::Receipt {
            signal_id: sent.id.clone(),
            source: sent.source.clone(),
            customer: Some(identifier_to_proto(&self.customer_key.key)),
            position: Some(v1::Position {
                shard: self.context.shard.into(),
                index: self.context.state.lock().applied,
            }),
            at: moment.at.0,
            occurred: moment.occurred.0,
            no_match: true,
            ..v1::Receipt::default()
        };
        add_notes(&mut receipt, notes);
        receipt
    }

    /// Starts an empty draft for a decision that does not run the journey rules, such as an
    /// eviction.
    pub(super) fn empty_draft(&self, cause: Cause, customer: Arc<Customer>) -> DecisionDraft {
        DecisionDraft {
            cause,
            changes: Changes::new(customer, Moment::now(self.next_decision_time())),
            content: 0,
            catalog: self.context.view().position,
            record: None,
            link_click: None,
            purges: false,
        }
    }

    /// Advances the pending state to what it will be once the decision is applied.
    pub(super) fn advance(&mut self, decision: &Decision) {
        let Some(outcome) = &decision.outcome else {
            return;
        };

        let known = self.record.get_or_insert_with(|| blank_record(&self.customer_key));
        known.customer = outcome.customer.clone();
        self.is_vacant = false;
        known.last = Some(decision.id);
        if !decision.keeps_last_activity_time() {
            known.last_at = decision.at;
            known.active_at = decision.active_at();
        }
        match &decision.cause {
            _ if !decision.traced => {}
            Cause::Signal(sent) => {
                self.signals.add(&sent.r#type, decision.occurred, &decision.parts)
            }
            _ => self.signals.add_unknown(decision.occurred),
        }
        if let Some(hash) = decision.id_hash {
            known.remember_signal_id(RecentSignalId { hash, index: 0 });
        }

        Changes::update_unsettled_executions(&mut known.executions, &outcome.executions);
        // Skipped executions are not in the outcome, so they still lack their event.
        let all = &mut known.executions;
        let mut search = ExecutionCursor::default();
        for part in &decision.parts {
            if let Some(event) = part.unmatched_event()
                && let Some(place) =
                    search.position(all, |e| e.matches_run(&part.journey, &part.instance, part.run))
                && all[place].next == event.number
            {
                evolve(Arc::make_mut(&mut all[place]), event);
            }
        }
    }
}

/// An empty record, for a customer that does not exist yet.
fn blank_record(who: &CustomerKey) -> CustomerState {
    CustomerState::new(who.workspace.to_string(), Customer::new(who.key.clone()), 0)
}
