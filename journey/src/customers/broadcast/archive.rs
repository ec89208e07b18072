//! The ended broadcasts in a customer's record.
//!
//! Nobody can enter a broadcast that has ended, so its runs are no longer needed. When a customer
//! enters the next one, each shrinks to the number of its batch. That is enough to find its
//! timeline, and to stop a second email after a merge.

use super::{SENDING_STAGE, broadcast_of_journey};
use crate::customers::activity::BATCH_NUMBER_SHIFT;
use crate::customers::customer::{Customer, Run};
use crate::customers::plan::Catalog;
use crate::data::identifier::{ExecutionId, slot_hash};
use crate::executions::execution::{Execution, Status};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The ended broadcasts that a customer took part in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Archive {
    /// The broadcasts' sorted batch numbers, grouped by the `customer` and `run` fields of their
    /// [`ExecutionId`].
    pub groups: BTreeMap<(u64, u32), Vec<u64>>,
    /// The highest run number among the archived runs. History still uses these numbers, so they
    /// must not be reused.
    pub highest_run: u32,
}

/// A run that moves to the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchivedRun {
    /// The number of the batch that enrolled the broadcast's recipients.
    pub batch: u64,
    pub execution: ExecutionId,
}

impl Archive {
    /// Adds the broadcasts of a merged customer.
    pub(crate) fn absorb(&mut self, other: &Archive) {
        for (group, batches) in &other.groups {
            self.add(*group, batches);
        }
    }

    fn add(&mut self, group: (u64, u32), batches: &[u64]) {
        let all = self.groups.entry(group).or_default();
        all.extend(batches);
        all.sort_unstable();
        all.dedup();
    }
}

impl Customer {
    /// The customer's execution of a broadcast, if it is archived.
    pub fn archived_execution(&self, batch: u64, journey: &str) -> Option<ExecutionId> {
        let (&(customer, run), _) = self
            .broadcasts
            .as_ref()?
            .groups
            .iter()
            .find(|(_, all)| all.binary_search(&batch).is_ok())?;
        let slot = slot_hash(journey, None);
        Some(ExecutionId { customer, slot, run })
    }

    /// The runs that can be archived: their broadcast has ended, and their email is neither pending
    /// nor failed.
    pub(crate) fn archivable_runs(
        &self,
        workspace: &str,
        catalog: &dyn Catalog,
        unsettled: &[Arc<Execution>],
    ) -> Vec<ArchivedRun> {
        let archived = |run: &Run| {
            let batch = catalog.ended_broadcast(broadcast_of_journey(&run.journey)?)?;
            let is_settled = run.status == Status::Completed
                && run.outcome.as_deref() == Some(SENDING_STAGE)
                && unsettled.iter().all(|e| e.journey != run.journey);
            let execution = run.id(workspace, &self.key);
            is_settled.then_some(ArchivedRun { batch, execution })
        };
        // A merge can leave several runs of one broadcast, of which only the latest may send the
        // email.
        let is_latest = |run: &&Run| {
            self.runs.iter().all(|other| other.run <= run.run || other.journey != run.journey)
        };
        self.runs.iter().filter(is_latest).filter_map(archived).collect()
    }

    /// Moves runs to the archive, and removes their batches from the customer's activity summary.
    pub(crate) fn archive(&mut self, runs: &[ArchivedRun]) {
        let archive = Arc::make_mut(self.broadcasts.get_or_insert_default());
        for &ArchivedRun { batch, execution } in runs {
            let is_archived = |run: &mut Run| slot_hash(&run.journey, None) == execution.slot;
            for run in self.runs.extract_if(.., is_archived) {
                archive.highest_run = archive.highest_run.max(run.run);
            }
            archive.add((execution.customer, execution.run), &[batch]);
            self.activity.batches.retain(|mark| mark >> BATCH_NUMBER_SHIFT != batch);
        }
    }
}
