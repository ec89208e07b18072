//! The shard's state machine for the replication layer, which applies entries, writes checkpoints
//! and restores from them.

use super::consent_changes::{self, ShardJournal};
use super::purge::Purge;
use super::tombstone;
use crate::audit;
use crate::convert::Unreadable;
use crate::history::audit::chain::append_to_chain;
use crate::history::{HistoryError, Record, RetentionLimits, Store};
use crate::shard::decision::Decision;
use crate::shard::env::ShardEnv;
use crate::shard::leader::pending::PendingDecisions;
use crate::shard::queries::read::Replica;
use crate::shard::replica::apply::apply;
use crate::shard::replica::checkpoint::{CheckpointLoader, ShardSnapshot};
use crate::shard::replica::customer::{Slot, packed_chain_hash};
use crate::shard::replica::state::{AppliedDecision, ShardState, SharedState, Verdict};
use crate::shard::replica::traces::Traces;
use crate::shard::replica::verify_history::{HistoryValidator, position_of};
use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use sojourn_cluster::id::Position;
use sojourn_cluster::{Cut, EntryKind, HistoryPieces, Machine, Rebuilt};
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::Instant;

/// An applied decision, as watchers receive it.
#[derive(Clone, Debug)]
pub struct WatchedDecision {
    pub shard: u16,
    pub index: u64,
    pub decision: Arc<Decision>,
}

pub struct ShardMachine {
    pub shard: u16,
    pub state: SharedState,
    /// The node's history.
    pub history: Arc<Store>,
    /// The decisions that this process has made but not yet applied.
    pub pending: Arc<PendingDecisions>,
    /// Receives the decisions of each entry, while this node owns the shard.
    pub actions: Mutex<Option<mpsc::UnboundedSender<Vec<AppliedDecision>>>>,
    /// Receives every applied decision, while there are watchers.
    pub watchers: broadcast::Sender<WatchedDecision>,
    /// The catalog position that the shard has applied.
    pub catalog: watch::Sender<u64>,
    /// How long receipts are kept.
    pub keep: RetentionLimits,
    pub env: ShardEnv,
    /// Whether so much history is waiting for a checkpoint that inputs are rejected.
    pub history_full: AtomicBool,
    /// The most recently requested state hashes, with their log indexes.
    pub hashes: watch::Sender<VecDeque<(u64, u128)>>,
    /// Counts the log entries that suggest two owners at once: proposed by a node other than their
    /// leader, or applied after a later leader's entry. This must stay 0.
    pub owner_conflicts: AtomicU64,
    /// The latest changes of consent, for the consent log that is stored with the backups.
    pub consent_journal: Mutex<ShardJournal>,
    /// The term and node of the latest leader whose decisions have been applied.
    last_leader: Mutex<(u64, u64)>,
    /// The state that is being restored. Reads use the previous state until it is complete.
    restoring: Mutex<Option<CheckpointLoader>>,
    /// Whether this process has already loaded a state, so that any later state is a snapshot from
    /// another node.
    has_loaded_state: AtomicBool,
}

/// How many decisions a slow watcher may lag behind.
const WATCH_BACKLOG: usize = 4_096;
/// The number of recent state hashes to keep.
const MAX_STATE_HASHES: usize = 8;

impl ShardMachine {
    /// Creates a replica with an empty state.
    pub fn new(
        shard: u16,
        history: Arc<Store>,
        keep: RetentionLimits,
        env: ShardEnv,
    ) -> ShardMachine {
        ShardMachine {
            shard,
            state: Arc::default(),
            history,
            pending: Arc::default(),
            actions: Mutex::new(None),
            watchers: broadcast::channel(WATCH_BACKLOG).0,
            catalog: watch::channel(0).0,
            keep,
            env,
            history_full: AtomicBool::new(false),
            hashes: watch::channel(VecDeque::new()).0,
            owner_conflicts: AtomicU64::new(0),
            consent_journal: Mutex::new(ShardJournal::starting_after(0)),
            last_leader: Mutex::default(),
            restoring: Mutex::default(),
            has_loaded_state: AtomicBool::new(false),
        }
    }

    /// Describes the mismatch if history is ahead of the log. That means that the log has lost
    /// entries, and new entries would reuse their indexes. Call this only once the whole log has
    /// been applied, as it has on the owner.
    ///
    /// # Errors
    /// History cannot be read.
    pub fn history_ahead_of_log(&self, applied: u64) -> Result<Option<String>, HistoryError> {
        let Some(mark) = self.history.history_mark(self.shard)? else {
            return Ok(None);
        };
        let here = self.state.lock().last_entry;
        let there = mark.meta.map_or(0, |meta| meta.last_entry);
        // Even if the log is long enough, entries such as no-ops may have refilled the lost
        // indexes. So also compare the index of the last entry that changed the state.
        let (up_to, ends) =
            if mark.up_to > applied { (mark.up_to, applied) } else { (there, here) };
        Ok((up_to > ends).then(|| {
            format!(
                "it goes up to entry {up_to} of shard {}, but the log ends at {ends}",
                self.shard
            )
        }))
    }

    /// Carries out the erasures, expiries and purges that were only recorded, because
    /// they arrived with a snapshot or a crash interrupted them.
    fn finish_deletions(&self) -> Result<(), String> {
        if self.history.ensure_not_corrupt().is_err() {
            return Ok(());
        }
        self.history
            .delete_erased_customers(self.shard)
            .and_then(|()| self.history.delete_expired(self.shard))
            .and_then(|()| self.history.finish_purges::<Purge>(self.shard))
            .map_err(|e| e.to_string())
    }

    /// Replaces the whole state.
    fn replace_state(&self, mut state: ShardState) {
        state.buckets.compact();
        // An owner should never receive a snapshot. If it does, this ends its leadership.
        *self.actions.lock() = None;
        self.history_full.store(false, Ordering::Relaxed);
        let catalog = state.catalog;
        *self.consent_journal.lock() = ShardJournal::starting_after(state.applied);
        *self.state.lock() = state;
        self.catalog.send_replace(catalog);
        self.has_loaded_state.store(true, Ordering::Release);
    }

    /// Checks that an entry was proposed by the only owner that its term allows.
    fn check_proposer(&self, at: Position, proposer: u64) {
        let leader = (at.term, at.node);
        let mut led = self.last_leader.lock();
        if (proposer != 0 && proposer != at.node) || leader < *led {
            self.owner_conflicts.fetch_add(1, Ordering::Relaxed);
            tracing::error!(
                shard = self.shard,
                %at,
                proposer,
                before = ?*led,
                "an entry was decided by a node that did not own the shard"
            );
        }
        *led = leader.max(*led);
    }

    fn apply_decisions(&self, at: Position, body: &Bytes) {
        let index = at.index;
        let entry = stored::Decisions::decode(body.clone())
            .unwrap_or_else(|e| stop_at_unreadable_entry(self.shard, index, &e.to_string()));
        self.check_proposer(at, entry.node);

        // Move the decisions out, so that each is freed right after its receipt and the next
        // receipt can reuse its memory.
        let mut own_decisions = self.pending.take_entry(&entry).map(Vec::into_iter);
        let mut verdicts = Vec::with_capacity(entry.decisions.len());
        let mut rows = Vec::new();
        let mut applied = Vec::with_capacity(entry.decisions.len());

        {
            let mut state = self.state.lock();
            for (sub, bytes) in entry.decisions.iter().enumerate() {
                let decision = match own_decisions.as_mut().and_then(Iterator::next) {
                    Some(decision) => decision,
                    None => Arc::new(Decision::decode(bytes).unwrap_or_else(|e| {
                        stop_at_unreadable_entry(self.shard, index, &e.to_string())
                    })),
                };

                // If this node lost and regained leadership before appending a decision, the
                // decision counts as lost. Its caller has been told so, or will be.
                let of_leader = (decision.id.term, decision.id.node) == (at.term, at.node);
                let verdict = if of_leader {
                    apply(&mut state, index, sub as u32, &decision, bytes).unwrap_or_else(|e| {
                        stop_at_unreadable_entry(self.shard, index, &e.to_string())
                    })
                } else {
                    state.ignored += 1;
                    Verdict::Ignored
                };

                if let Some(indexes) = &state.indexes {
                    indexes.changed(decision.hash, decision.erasure().is_some());
                }
                if consent_changes::may_change_consent(&state, &decision) {
                    self.consent_journal.lock().push(index, 1, decision.hash);
                }
                state.subscribers.note_decision(&decision);
                state.note_audiences_due(decision.hash);
                applied.push(AppliedDecision {
                    hash: decision.hash,
                    due: state.next_due(decision.hash),
                    is_claim: decision.is_claim(),
                });
                verdicts.push((decision, verdict));
            }

            for audited in &entry.audit {
                if let Some((_, Verdict::Applied { .. })) = verdicts.get(audited.sub as usize)
                    && let Some(row) = audited.row.clone()
                {
                    let chain = state.audit.get_or_insert_default();
                    rows.push(append_to_chain(chain, Some(self.shard), index, row));
                }
            }

            state.applied = index;
            state.last_entry = index;

            // Pack now, so that a flood of new customers does not stay unpacked until the next
            // tick.
            let idle = crate::shard::replica::state::idle_cutoff(Instant::now());
            state.pack_idle_customers(idle, 2 * verdicts.len());
            let full = state.history_buffer.bytes() > crate::limits::MAX_BUFFERED_HISTORY_BYTES;
            self.history_full.store(full, Ordering::Relaxed);
        }

        self.history.queue_audit(Some(self.shard), &rows);
        if own_decisions.is_some() {
            rows.iter().for_each(audit::log);
        }

        if let Some(actions) = &*self.actions.lock() {
            // The scheduler may have stopped.
            let _ = actions.send(applied);
        }

        for ((decision, verdict), record) in verdicts.into_iter().zip(&entry.decisions) {
            if matches!(verdict, Verdict::Applied { .. }) && self.watchers.receiver_count() > 0 {
                let _ = self.watchers.send(WatchedDecision {
                    shard: self.shard,
                    index,
                    decision: decision.clone(),
                });
            }
            self.pending.resolve(self.shard, decision, record, verdict);
        }
    }

    fn apply_shard_update(&self, index: u64, body: &Bytes) {
        let entry = stored::CatalogAt::decode(body.clone())
            .unwrap_or_else(|e| stop_at_unreadable_entry(self.shard, index, &e.to_string()));
        let owner = crate::convert::tally::tally_from_proto(entry.settle_ways)
            .unwrap_or_else(|e| stop_at_unreadable_entry(self.shard, index, &e.to_string()));
        let mut state = self.state.lock();
        state.counters.adopt_owner_counts(&owner);
        if let Some(step) = entry.batch {
            state.batches.apply(step);
        }
        state.audiences.record_sweeps(entry.audience_sweeps);
        state.results.record_sweeps(entry.results_sweeps);
        state.account_values_swept |= entry.account_values_swept;
        state.catalog = state.catalog.max(entry.catalog);
        state.last_at = state.last_at.max(Time(entry.at));
        if entry.rewinds {
            state.last_at = Time(entry.at);
            state.hourly.since = state.hourly.since.min(Some(Time(entry.at)));
            state.results.rewind_to(Time(entry.at));
        }
        state.applied = index;
        state.last_entry = index;
        self.catalog.send_replace(state.catalog);
    }
}

impl Replica for ShardMachine {
    fn shard(&self) -> u16 {
        self.shard
    }
    fn state(&self) -> &SharedState {
        &self.state
    }
    fn history(&self) -> &Arc<Store> {
        &self.history
    }
}

/// Stops the replica at an entry that this release cannot apply, because it must not be skipped.
fn stop_at_unreadable_entry(shard: u16, index: u64, why: &str) -> ! {
    panic!("shard {shard} cannot apply log entry {index}: {why}")
}

/// Applies one history record to a state that is being rebuilt.
fn replay_record(state: &mut ShardState, record: &Record) -> Result<(), Unreadable> {
    let decision = Decision::decode(&record.bytes)?;
    if let Some(step) = decision.erasure() {
        tombstone::write_unchecked(state, record.index, &decision, step)?;
        return Ok(());
    }

    if let Some(remainder) = &decision.returned
        && (decision.is_expiry() || decision.expires_by_age())
    {
        // The records before an expiry may have been deleted. Mark the bucket as evicted, so that
        // `apply` loads the state that this decision carries.
        state.put(decision.hash, Slot::Evicted(packed_chain_hash(remainder)?, None));
    }
    apply(state, record.index, record.sub, &decision, &record.bytes)?;
    Ok(())
}

impl Machine for ShardMachine {
    fn apply(&self, at: Position, kind: EntryKind, body: &Bytes) -> Bytes {
        match kind {
            EntryKind::Decisions => self.apply_decisions(at, body),
            EntryKind::CatalogAt => self.apply_shard_update(at.index, body),
            EntryKind::Verify => {
                let hash = self.hash();
                tracing::info!(shard = self.shard, index = at.index, hash = %format!("{hash:032x}"), "state hash");
                self.hashes.send_modify(|all| {
                    if all.len() == MAX_STATE_HASHES {
                        all.pop_front();
                    }
                    all.push_back((at.index, hash));
                });
                return Bytes::copy_from_slice(&hash.to_be_bytes());
            }
            EntryKind::Barrier | EntryKind::NoOp => self.state.lock().applied = at.index,
        }
        Bytes::new()
    }

    fn cut(&self, at: Position, full: bool) -> Box<dyn Cut> {
        Box::new(ShardSnapshot::take(
            self.shard,
            &self.state,
            (self.history.clone(), self.keep, &self.env.clock),
            at.index,
            full,
        ))
    }

    fn needs_full_cut(&self) -> bool {
        self.state.lock().stale_base > 0
    }

    fn waiting_bytes(&self) -> u64 {
        let bytes = self.state.lock().history_buffer.bytes();
        let full = bytes > crate::limits::MAX_BUFFERED_HISTORY_BYTES;
        self.history_full.store(full, Ordering::Relaxed);
        bytes
    }

    fn rest(&self) {
        self.state.lock().shrink();
        self.pending.shrink();
        self.history.drop_receipt_filter(self.shard);
        let history = self.history.clone();
        let executor = self.env.executor.clone();
        // Like any failed write, a failure here stops the node.
        tokio::spawn(async move { executor.blocking(move || history.free_write_buffers()).await });
    }

    fn restore_begin(&self) {
        *self.restoring.lock() = Some(CheckpointLoader::default());
    }

    fn restore_chunk(&self, chunk: &[u8]) -> Result<(), String> {
        let mut restoring = self.restoring.lock();
        let state = restoring.get_or_insert_default();
        state.read_chunk(chunk).map_err(|e| e.to_string())
    }

    fn restore_end(&self, at: Option<Position>) -> Result<(), String> {
        let restoring = self.restoring.lock().take().unwrap_or_default();
        let mut state = restoring.finish().map_err(|e| e.to_string())?;

        let mark = self.history.history_mark(self.shard).map_err(|e| e.to_string())?;
        let up_to = mark.map_or(0, |m| m.up_to);
        if let Some(at) = at
            && up_to < at.index
        {
            let why = format!(
                "it ends at entry {up_to} of shard {}, but was complete up to {}",
                self.shard, at.index
            );
            if self.has_loaded_state.load(Ordering::Acquire) {
                // The snapshot arrived without its history, so keep the previous state.
                return Err(format!("history does not go as far as the snapshot: {why}"));
            }
            // History is always synced before its checkpoint is written, so history that ends
            // earlier has lost data. Stop writing to it, because new records would hide the gap.
            self.history.mark_corrupt(why);
        }

        self.finish_deletions()?;
        state.applied = at.map_or(0, |p| p.index);
        state.restored = state.applied;
        state.history_up_to = up_to;
        self.replace_state(state);
        self.pending.on_snapshot_installed();
        Ok(())
    }

    fn rebuild(&self) -> Result<Option<Rebuilt>, String> {
        self.finish_deletions()?;
        let Some(mark) = self.history.history_mark(self.shard).map_err(|e| e.to_string())? else {
            return Ok(None);
        };

        self.restoring.lock().take();
        let meta = mark.meta.unwrap_or_default();
        let mut fresh = ShardState {
            history_up_to: mark.up_to,
            // Signal types are numbered in log order, but a rebuild replays customer by customer.
            // Load the saved numbering, so that the traces come out the same.
            traces: Traces::from_meta(&meta),
            ..Default::default()
        };

        let mut failure = None;
        let read = self.history.for_each_record(self.shard, |_, record| {
            if record.index <= mark.up_to && failure.is_none() {
                if let Err(e) = replay_record(&mut fresh, &record) {
                    failure = Some(e.to_string());
                }
                fresh.pack_idle_customers(Instant::now(), 64);
            }
            Ok(())
        });
        read.map_err(|e| e.to_string())?;
        if let Some(why) = failure {
            return Err(why);
        }

        crate::shard::replica::checkpoint::read_meta(&mut fresh, meta)
            .map_err(|e| e.to_string())?;
        fresh.applied = mark.up_to;
        self.replace_state(fresh);
        Ok(Some(Rebuilt { manifest: mark.manifest.to_vec() }))
    }

    fn hash(&self) -> u128 {
        self.state.lock().hash()
    }

    fn history_upto(&self) -> Option<Position> {
        // If the stored position is missing or unreadable, request the whole history again.
        let mark = self.history.history_mark(self.shard).ok().flatten()?;
        position_of(self.shard, &mark).ok()
    }

    fn history_is_whole(&self) -> bool {
        let state = self.state.lock();
        state.restored <= state.history_up_to
    }

    fn history_after(
        &self,
        after: Option<Position>,
        upto: Position,
    ) -> Result<Option<Box<dyn HistoryPieces>>, String> {
        let after = after.map_or(0, |after| after.index);
        let giving = self.history.start_sending(self.shard, after, upto.index)?;
        Ok(Some(Box::new(giving)))
    }

    fn take_history(&self, piece: &[u8]) -> Result<(), String> {
        let now = self.env.clock.confirmed_now();
        let days = now.map_or(0..=u32::MAX, |now| self.keep.retained_receipt_days(now));
        let check = HistoryValidator { shard: self.shard };
        self.history.receive_piece(self.shard, piece, days, &check)
    }

    fn history_taken(&self, upto: Position) -> Result<(), String> {
        let up_to = self.history.finish_transfer(self.shard, upto.index)?;
        let mut state = self.state.lock();
        state.history_up_to = state.history_up_to.max(up_to);
        Ok(())
    }
}
