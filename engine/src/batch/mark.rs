//! Marks record in a customer's record that a batch has processed them, so that it never does so
//! twice. Unlike receipts, they follow the executions through a merge and do not expire with the
//! deduplication window.
//!
//! A mark has the batch's number in its high 28 bits, so that the oldest sort first. A hash of its
//! subject and the outcome follow. Marks are stored, so this layout must not change.

use crate::shard::leader::context::ShardContext;
use crate::shard::replica::batch_list::Entry;
use sojourn_journey::customers::activity::{Activity, BATCH_NUMBER_SHIFT};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_proto::v1::BatchOutcome;

const OUTCOMES: [BatchOutcome; 3] =
    [BatchOutcome::Done, BatchOutcome::Skipped, BatchOutcome::Refused];
const OUTCOME_MASK: u64 = 0b11;
/// The first batch number that does not fit in a mark.
const BATCH_NUMBER_LIMIT: u64 = 1 << 28;

/// What a batch's mark refers to: an execution, a customer or an address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MarkSubject(u64);

impl MarkSubject {
    pub fn execution(batch: u64, id: ExecutionId) -> MarkSubject {
        MarkSubject::from_hash(batch, xxhash_rust::xxh3::xxh3_64(id.to_string().as_bytes()))
    }

    pub fn from_hash(batch: u64, hash: u64) -> MarkSubject {
        MarkSubject((batch << BATCH_NUMBER_SHIFT) | ((hash >> 28) & !OUTCOME_MASK))
    }

    pub fn customer(batch: u64) -> MarkSubject {
        MarkSubject(batch << BATCH_NUMBER_SHIFT)
    }

    /// The mark that records an outcome for this subject.
    pub fn mark(self, outcome: BatchOutcome) -> u64 {
        let index = OUTCOMES.iter().position(|known| *known == outcome);
        self.0 | index.map_or(OUTCOME_MASK, |index| index as u64)
    }

    /// The mark for an execution that the batch affected indirectly, for example through a signal
    /// sent for another of the customer's executions.
    pub fn indirectly_affected_mark(self) -> u64 {
        self.0 | OUTCOME_MASK
    }

    /// The outcome that a customer's record has for this subject.
    pub fn outcome(self, customer: &Customer) -> Option<BatchOutcome> {
        let mark =
            customer.activity.batches.iter().find(|mark| **mark & !OUTCOME_MASK == self.0)?;
        OUTCOMES.get((mark & OUTCOME_MASK) as usize).copied()
    }
}

/// Copies batch marks from the execution `from` to `to`, which has taken over its hold, so that
/// filters by batch select both.
pub(crate) fn copy_marks(customer: &mut Customer, from: ExecutionId, to: ExecutionId) {
    let marks = customer.activity.batches.iter().filter_map(|&mark| {
        let [old, new] =
            [from, to].map(|id| MarkSubject::execution(mark >> BATCH_NUMBER_SHIFT, id));
        (mark == old.mark(BatchOutcome::Done) || mark == old.indirectly_affected_mark())
            .then(|| new.indirectly_affected_mark())
    });
    let passed = Activity { batches: marks.collect(), ..Activity::default() };
    customer.activity.merge(&passed);
}

/// Whether one of these batches changed an execution. `record` is the hash of the customer's record
/// on this shard.
///
/// Marks follow an execution through merges, but a record keeps only the latest, and they leave
/// ended executions behind. The shard's lists cover both cases for as long as a batch's results are
/// kept.
pub fn was_changed_by(
    batches: &[u64],
    context: &ShardContext,
    (record, customer): (u64, &Customer),
    execution: ExecutionId,
) -> bool {
    batches.iter().filter(|batch| **batch < BATCH_NUMBER_LIMIT).any(|&batch| {
        let subject = MarkSubject::execution(batch, execution);
        let marks = [subject.mark(BatchOutcome::Done), subject.indirectly_affected_mark()];
        marks.iter().any(|mark| customer.activity.batches.contains(mark)) || {
            let state = context.state.lock();
            let list = state.batches.get(batch);
            list.is_some_and(|list| list.is_done(Entry { record, execution }))
        }
    })
}
