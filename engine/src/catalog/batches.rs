//! The records of batches, and the changes that users make to them. [`crate::batch`] carries them
//! out.

use crate::limits;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{CatalogBatch, CatalogBatches};
use sojourn_proto::v1::batch_operation::{Enrol, Operation};
use sojourn_proto::v1::{BatchOperation, BatchState, ExecutionFilter, Workspace, WorkspaceState};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// All unfinished batches and the latest finished ones. Cloning is cheap.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Batches {
    all: Arc<BTreeMap<u64, Arc<CatalogBatch>>>,
    last: u64,
}

/// Whether a batch has completed, been cancelled or failed.
pub fn has_ended(batch: &CatalogBatch) -> bool {
    batch.ended_at.is_some()
}

pub fn operation(batch: &CatalogBatch) -> Option<&Operation> {
    batch.operation.as_ref()?.operation.as_ref()
}

/// A batch's operation, if it enrols an audience.
pub fn enrolment(batch: &CatalogBatch) -> Option<&Enrol> {
    match operation(batch)? {
        Operation::Enrol(enrol) => Some(enrol),
        _ => None,
    }
}

/// The initial record of a batch that enrols an audience. Its filter serves only to prevent the
/// journey from being deleted.
pub fn new_enrolment_batch(workspace: &str, enrol: Enrol, now: Time) -> CatalogBatch {
    let filter =
        ExecutionFilter { journeys: vec![enrol.journey.clone()], ..ExecutionFilter::default() };
    let operation = Some(Operation::Enrol(enrol));
    CatalogBatch {
        workspace: workspace.to_owned(),
        operation: Some(BatchOperation { operation }),
        filter: Some(filter),
        state: BatchState::Listing.into(),
        created_at: now.0,
        ..CatalogBatch::default()
    }
}

pub(crate) fn operation_name(batch: &CatalogBatch) -> &'static str {
    match operation(batch) {
        None => "",
        Some(Operation::Hold(_)) => "hold",
        Some(Operation::Resume(_)) => "resume",
        Some(Operation::Stop(_)) => "stop",
        Some(Operation::Override(_)) => "override",
        Some(Operation::Retry(_)) => "retry",
        Some(Operation::Skip(_)) => "skip",
        Some(Operation::Signal(_)) => "signal",
        Some(Operation::Migrate(_)) => "migrate",
        Some(Operation::Enrol(_)) => "enrol",
    }
}

/// Ends a batch. If the shards have not finished selecting its executions, it has no results.
pub(crate) fn end_batch(batch: &mut CatalogBatch, state: BatchState, at: Time) {
    batch.set_state(state);
    batch.ended_at = Some(at.0);
    batch.results_dropped = batch.total.is_none();
    batch.note.clear();
}

/// A user's change to a batch.
#[derive(Clone, Copy, Debug)]
pub enum BatchControl {
    /// Stop sending commands for now.
    Pause,
    /// Continue, at this rate unless it is 0.
    Resume(u32),
    /// Stop sending commands for good.
    Cancel,
}

impl BatchControl {
    /// Returns the changed batch, or `None` if it is already as requested.
    ///
    /// # Errors
    /// The batch has ended or is being cancelled.
    pub fn apply(self, old: &CatalogBatch, now: Time) -> Result<Option<CatalogBatch>, String> {
        use BatchState::{Cancelled, Cancelling, Listing, Paused, Running};
        let mut batch = old.clone();
        let is_listed = batch.total.is_some();
        match (self, old.state()) {
            (BatchControl::Cancel, Cancelling | Cancelled) => {}
            (_, Cancelling | Cancelled) => {
                return Err(format!("batch {} was cancelled", old.number));
            }
            _ if has_ended(old) => return Err(format!("batch {} has already ended", old.number)),
            (BatchControl::Pause, _) => batch.set_state(Paused),
            (BatchControl::Resume(rate), _) => {
                batch.set_state(if is_listed { Running } else { Listing });
                batch.rate = if rate > 0 { rate } else { old.rate };
            }
            (BatchControl::Cancel, _) if is_listed => batch.set_state(Cancelling),
            (BatchControl::Cancel, _) => end_batch(&mut batch, Cancelled, now),
        }
        if batch.state != old.state {
            batch.note.clear();
        }
        Ok((batch != *old).then_some(batch))
    }
}

impl Batches {
    pub fn get(&self, number: u64) -> Option<&CatalogBatch> {
        self.all.get(&number).map(|batch| &**batch)
    }

    /// All batches, newest first.
    pub fn all(&self) -> impl Iterator<Item = &CatalogBatch> {
        self.all.values().rev().map(|batch| &**batch)
    }

    /// A workspace's batches, newest first.
    pub fn in_workspace<'a>(
        &'a self,
        workspace: &'a str,
    ) -> impl Iterator<Item = &'a CatalogBatch> {
        self.all().filter(move |batch| batch.workspace == workspace)
    }

    /// The batches in a state, oldest first.
    pub fn in_state(&self, state: BatchState) -> impl Iterator<Item = &CatalogBatch> {
        self.all.values().map(|batch| &**batch).filter(move |batch| batch.state() == state)
    }

    /// The highest batch number assigned so far.
    pub fn last_number(&self) -> u64 {
        self.last
    }

    /// Checks that a journey version can be deleted. Version 0 stands for the whole journey.
    ///
    /// # Errors
    /// An unfinished batch uses the version or journey.
    pub fn check_version_deletable(
        &self,
        workspace: &str,
        journey: &str,
        version: u32,
    ) -> Result<(), String> {
        let names = |batch: &&CatalogBatch| {
            let migrates = matches!(operation(batch), Some(Operation::Migrate(migration))
                if [migration.from_version, migration.to_version].contains(&version));
            batch.filter.as_ref().is_some_and(|filter| {
                filter.journeys.iter().any(|named| named == journey)
                    && (version == 0 || migrates || filter.versions.contains(&version))
            })
        };
        match self.in_workspace(workspace).filter(|b| !has_ended(b)).find(names) {
            None => Ok(()),
            Some(CatalogBatch { number, .. }) => Err(format!(
                "batch {number} still uses it; let the batch finish, or run `sojourn batch cancel {number}`"
            )),
        }
    }

    /// Adds or replaces a batch, and drops the oldest finished batches and results beyond their
    /// limits.
    pub fn put(&mut self, batch: CatalogBatch) {
        self.last = self.last.max(batch.number);
        let all = Arc::make_mut(&mut self.all);
        all.insert(batch.number, Arc::new(batch));

        let mut ended: Vec<_> = all.values().filter(|b| has_ended(b)).cloned().collect();
        ended.sort_by_key(|batch| (batch.ended_at, batch.number));

        let mut kept = 0;
        let mut results = 0;
        let mut by_workspace: HashMap<&str, usize> = HashMap::new();
        for batch in ended.iter().rev() {
            let in_workspace = by_workspace.entry(&batch.workspace).or_default();
            if *in_workspace == limits::BATCHES_KEPT_PER_WORKSPACE
                || kept == limits::BATCHES_KEPT_IN_CLUSTER
            {
                all.remove(&batch.number);
                continue;
            }

            *in_workspace += 1;
            kept += 1;
            if !batch.results_dropped {
                // A batch that exceeds the limit by itself loses its results anyway, so don't let
                // it evict older batches' results.
                let is_too_large = batch.total() > limits::MAX_EXECUTIONS_PER_BATCH;
                results += if is_too_large { 0 } else { batch.total() };
                if is_too_large || results > limits::MAX_EXECUTIONS_PER_BATCH {
                    let dropped = CatalogBatch { results_dropped: true, ..(**batch).clone() };
                    all.insert(batch.number, Arc::new(dropped));
                }
            }
        }
    }

    /// Pauses the batches of a deleted workspace, and removes those of an erased one.
    pub(super) fn apply_workspace_state(&mut self, workspace: &Workspace) {
        let all = Arc::make_mut(&mut self.all);
        match workspace.state() {
            WorkspaceState::Erased => all.retain(|_, batch| batch.workspace != workspace.name),
            WorkspaceState::Deleted => {
                for batch in all.values_mut().filter(|b| b.workspace == workspace.name) {
                    if matches!(batch.state(), BatchState::Listing | BatchState::Running) {
                        let batch = Arc::make_mut(batch);
                        batch.set_state(BatchState::Paused);
                        batch.note = "the batch was paused when its workspace was deleted".into();
                    }
                }
            }
            _ => {}
        }
    }

    pub(super) fn to_stored(&self) -> Option<CatalogBatches> {
        (self.last > 0).then(|| CatalogBatches {
            batches: self.all.values().map(|batch| (**batch).clone()).collect(),
            last: self.last,
        })
    }

    pub(super) fn from_stored(stored: Option<CatalogBatches>) -> Batches {
        let CatalogBatches { batches, last } = stored.unwrap_or_default();
        let all = batches.into_iter().map(|b| (b.number, Arc::new(b)));
        Batches { all: Arc::new(all.collect()), last }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_finished_batches_and_results_are_kept() {
        let mut batches = Batches::default();
        for number in 1..=150 {
            batches.put(CatalogBatch {
                number,
                workspace: if number == 2 { "bank" } else { "shop" }.into(),
                total: Some(limits::MAX_EXECUTIONS_PER_BATCH / 4),
                ended_at: (number > 1).then_some(number as i64),
                ..CatalogBatch::default()
            });
        }
        batches.put(CatalogBatch {
            number: 151,
            workspace: "press".into(),
            total: Some(limits::MAX_EXECUTIONS_PER_BATCH + 1),
            ended_at: Some(151),
            ..CatalogBatch::default()
        });

        let batches = Batches::from_stored(batches.to_stored());

        assert_eq!(batches.in_workspace("shop").count(), limits::BATCHES_KEPT_PER_WORKSPACE + 1);
        assert_eq!(batches.in_workspace("bank").count(), 1);
        let numbers: Vec<u64> = batches
            .all()
            .filter(|batch| !batch.results_dropped)
            .map(|batch| batch.number)
            .collect();
        assert_eq!(numbers, [150, 149, 148, 147, 1]);
    }
}
