//! Continues a restored backup with the log entries that were shipped after it. All functions here
//! block.
//!
//! Each group's log ends at another moment. A shard's entry is therefore applied only once the
//! entries of other groups that led to it have been applied. Whichever entries are left over, the
//! result is a state that a crash could have left, and ordinary recovery finishes its merges.

use crate::catalog::{CatalogMachine, CatalogParts};
use crate::convert::linking::merge_from_proto;
use crate::history::Store;
use crate::panics::panic_text;
use crate::record_id::RecordId;
use crate::shard::replica::link_record::{Record, RecordState};
use crate::shard::replica::machine::ShardMachine;
use crate::shard::replica::restoring::Restore;
use bytes::Bytes;
use prost::Message;
use sojourn_cluster::{EntryKind, Machine, MachineEntry, Position};
use sojourn_proto::stored::{self, link_step::Step};
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// History is written to disk each time that this many bytes of entries have been applied.
const MAX_UNWRITTEN_BYTES: usize = 16 << 20;

/// All shards in order, each with the position of its last entry.
pub type Shards = Vec<(Arc<ShardMachine>, Position)>;

/// A record, and the revision at which it was frozen for a merge.
type MergeKey = (RecordId, u64);

/// The result of offering an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Offered {
    /// The entry was applied.
    Applied,
    /// The entry needs a later catalog, or the previous step of a merge or unlink.
    Waits {
        /// When the shard's owner decided the entry.
        decided_at: i64,
    },
}

/// Applies entries to the catalog and the shards, in an order that keeps them consistent.
pub struct Replay {
    history: Arc<Store>,
    catalog: CatalogMachine,
    /// The index of the catalog's last entry.
    catalog_index: u64,
    shards: Shards,
    /// The merges whose unlink has been decided, but not confirmed.
    unlinks: BTreeSet<MergeKey>,
    unwritten_bytes: usize,
}

impl Replay {
    /// Starts from a backup's catalog and shards, whose history is already in `history`.
    ///
    /// # Errors
    /// A record cannot be read.
    pub fn new(
        history: Arc<Store>,
        catalog: CatalogParts,
        catalog_index: u64,
        shards: Shards,
    ) -> Result<Replay, String> {
        let mut unlinks = BTreeSet::new();
        for (machine, _) in &shards {
            collect_unfinished_unlinks(machine, &mut unlinks)?;
        }
        let catalog = CatalogMachine::from_parts(history.clone(), catalog);
        Ok(Replay { history, catalog, catalog_index, shards, unlinks, unwritten_bytes: 0 })
    }

    /// Applies the next entry of a shard, or of the catalog for `None`, unless it has to wait for
    /// another group.
    ///
    /// # Errors
    /// The entry or a record cannot be read, or the history cannot be written.
    pub fn offer(&mut self, shard: Option<u32>, entry: &MachineEntry) -> Result<Offered, String> {
        if let Some(shard) = shard {
            let outline = EntryOutline::read(entry)?;
            if !self.is_ready_for(&outline)? {
                return Ok(Offered::Waits { decided_at: outline.decided_at });
            }

            let (machine, position) = &mut self.shards[shard as usize];
            apply_entry(&**machine, entry)?;
            *position = entry.at;
            outline.steps.iter().try_for_each(|step| self.track_unlink(step))?;
        } else {
            apply_entry(&self.catalog, entry)?;
            self.catalog_index = entry.at.index;
        }

        self.unwritten_bytes += entry.body.len();
        if self.unwritten_bytes >= MAX_UNWRITTEN_BYTES {
            self.write_history()?;
        }
        Ok(Offered::Applied)
    }

    /// Returns the catalog and the shards.
    ///
    /// # Errors
    /// The history cannot be written.
    pub fn finish(self) -> Result<(CatalogParts, Shards), String> {
        self.history.sync_audit().map_err(|e| e.to_string())?;
        Ok((self.catalog.state().to_parts(), self.shards))
    }

    fn is_ready_for(&self, entry: &EntryOutline) -> Result<bool, String> {
        for step in &entry.steps {
            if !self.has_predecessor(step)? {
                return Ok(false);
            }
        }
        Ok(entry.catalog <= self.catalog_index)
    }

    /// Whether the other record has taken the step that led to this one. Revisions only rise, so
    /// the answer stays true however far the other record's shard runs ahead.
    fn has_predecessor(&self, step: &RecordStep) -> Result<bool, String> {
        match &step.step {
            // The adopted record was frozen first.
            Step::Adopt(adopt) => {
                let link = adopt.link.clone().unwrap_or_default();
                let frozen = RecordId::from_stored_key(&step.workspace, link.identifier.as_ref());
                Ok(self.linking(frozen)?.revision >= link.revision)
            }
            // The other record adopted this one first. A declined merge has moved nothing.
            Step::Finish(finish) if finish.adopted => {
                let own = self.linking(step.record)?;
                match own.state {
                    RecordState::Frozen(freeze) if own.revision == finish.revision => {
                        let (adopter, expected) = merge_key(&step.workspace, freeze.into)?;
                        Ok(self.linking(adopter)?.revision > expected)
                    }
                    _ => Ok(true),
                }
            }
            // The customer unlinked this record first.
            Step::Detach(detach) => {
                let merge = merge_key(&step.workspace, detach.merge.clone())?;
                Ok(self.unlinks.contains(&merge) || self.is_detached(merge)?)
            }
            // The unlinked record became a customer first.
            Step::Detached(merge) => {
                self.is_detached(merge_key(&step.workspace, Some(merge.clone()))?)
            }
            Step::Finish(_)
            | Step::Freeze(_)
            | Step::Decline(_)
            | Step::Unlink(_)
            | Step::Conflicts(_)
            | Step::Erase(_)
            | Step::ForgetConflicts(_) => Ok(true),
        }
    }

    /// Whether a merge has finished, and its record has since stopped being that merge's pointer.
    fn is_detached(&self, (record, merged_at): MergeKey) -> Result<bool, String> {
        let linking = self.linking(record)?;
        let still_points =
            matches!(linking.state, RecordState::Pointer { revision, .. } if revision == merged_at);
        Ok(linking.revision > merged_at && !still_points)
    }

    fn track_unlink(&mut self, step: &RecordStep) -> Result<(), String> {
        if let Step::Unlink(unlink) = &step.step {
            let merge = unlink.detach.as_ref().and_then(|detach| detach.merge.clone());
            self.unlinks.insert(merge_key(&step.workspace, merge)?);
        } else if let Step::Detached(merge) = &step.step {
            self.unlinks.remove(&merge_key(&step.workspace, Some(merge.clone()))?);
        }
        Ok(())
    }

    fn linking(&self, id: RecordId) -> Result<Record, String> {
        let (record, _) = Restore { shards: &self.shards, steps: 0 }.read_record(id)?;
        Ok(record.map(|record| record.linking).unwrap_or_default())
    }

    /// Moves the buffered history to disk and packs the customers, so that memory does not grow
    /// with the length of the log.
    fn write_history(&mut self) -> Result<(), String> {
        for (machine, position) in &self.shards {
            // The restored shard's first checkpoint replaces this history mark, so it needs no
            // cover.
            let mut cut = machine.cut(*position, false);
            let written = cut.before(&[]);
            cut.done(written.is_ok());
            written?;
            machine.state.lock().shrink();
        }
        self.unwritten_bytes = 0;
        self.history.sync_audit().map_err(|e| e.to_string())
    }
}

fn apply_entry(machine: &impl Machine, entry: &MachineEntry) -> Result<(), String> {
    // This kind changes nothing, and would hash the whole state.
    if entry.kind == EntryKind::Verify {
        return Ok(());
    }

    // The state keeps slices of a body, which must not keep the whole shipped object in memory.
    let body = Bytes::copy_from_slice(&entry.body);
    // A state machine panics on an entry that it cannot read.
    let applied = catch_unwind(AssertUnwindSafe(|| machine.apply(entry.at, entry.kind, &body)));
    applied.map(drop).map_err(|panic| panic_text(panic.as_ref()))
}

fn merge_key(workspace: &str, merge: Option<stored::MergeId>) -> Result<MergeKey, String> {
    let (key, revision) = merge_from_proto(merge).map_err(|e| e.to_string())?;
    Ok((RecordId::from_key(workspace, &key), revision))
}

fn collect_unfinished_unlinks(
    machine: &ShardMachine,
    unlinks: &mut BTreeSet<MergeKey>,
) -> Result<(), String> {
    let state = machine.state.lock();
    if state.merge_steps == 0 {
        return Ok(());
    }

    // A record with an unfinished step is never evicted.
    for (_, slot) in state.buckets.iter() {
        let bucket = slot.open().map_err(|e| e.to_string())?.unwrap_or_default();
        for record in bucket.iter() {
            for detach in &record.linking.detaches {
                unlinks.insert(merge_key(&record.workspace, detach.merge.clone())?);
            }
        }
    }
    Ok(())
}

/// A step of a merge or unlink, and the record that takes it.
struct RecordStep {
    workspace: String,
    record: RecordId,
    step: Step,
}

/// The parts of a shard's entry that depend on other groups.
#[derive(Default)]
struct EntryOutline {
    /// The latest catalog position that the entry uses.
    catalog: u64,
    decided_at: i64,
    steps: Vec<RecordStep>,
}

/// The fields of a [`stored::Decision`] that an [`EntryOutline`] needs.
#[derive(Clone, PartialEq, Message)]
struct DecisionOutline {
    #[prost(int64, tag = "5")]
    at: i64,
    #[prost(message, optional, tag = "7")]
    cause: Option<LinkCause>,
    #[prost(uint64, tag = "10")]
    catalog: u64,
}

/// A [`stored::Cause`] that is empty unless it is a step of a merge or unlink.
#[derive(Clone, PartialEq, Message)]
struct LinkCause {
    #[prost(message, optional, tag = "8")]
    link: Option<stored::LinkStep>,
}

impl EntryOutline {
    fn read(entry: &MachineEntry) -> Result<EntryOutline, String> {
        let body = entry.body.clone();
        let outline = match entry.kind {
            EntryKind::Decisions => EntryOutline::from_decisions(body),
            EntryKind::CatalogAt => stored::CatalogAt::decode(body).map(|update| EntryOutline {
                catalog: update.catalog,
                decided_at: update.at,
                steps: Vec::new(),
            }),
            EntryKind::Barrier | EntryKind::Verify | EntryKind::NoOp => Ok(EntryOutline::default()),
        };
        outline.map_err(|error| format!("entry {} cannot be read: {error}", entry.at.index))
    }

    fn from_decisions(body: Bytes) -> Result<EntryOutline, prost::DecodeError> {
        let mut outline = EntryOutline::default();
        for bytes in stored::Decisions::decode(body)?.decisions {
            let decision = DecisionOutline::decode(bytes.clone())?;
            outline.catalog = outline.catalog.max(decision.catalog);
            outline.decided_at = outline.decided_at.max(decision.at);

            if let Some(step) = decision.cause.and_then(|cause| cause.link?.step) {
                let owner = stored::DecisionOwner::decode(bytes)?;
                let record = RecordId::from_stored_key(&owner.workspace, owner.customer.as_ref());
                outline.steps.push(RecordStep { workspace: owner.workspace, record, step });
            }
        }
        Ok(outline)
    }
}
