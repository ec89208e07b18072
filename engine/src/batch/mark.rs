//! The marks that batches leave in a customer's record. Unlike receipts, they follow the executions through a merge and
//! do not expire with the deduplication window.
//!
//! A mark has the batch's number in its high 28 bits, so that the oldest sort first. A hash of its subject and the outcome
//! follow. Marks are stored, so this layout must not change.

use sojourn_journey::customer::Customer;
use sojourn_journey::identifier::ExecutionId;
use sojourn_proto::v1::BatchOutcome;

const OUTCOMES: [BatchOutcome; 3] = [
    BatchOutcome::Done,
    BatchOutcome::Skipped,
    BatchOutcome::Refused,
];
const OUTCOME_MASK: u64 = 0b11;

/// An execution or a customer in one batch.
#[derive(Clone, Copy, Debug)]
pub struct Subject(u64);

impl Subject {
    pub fn execution(batch: u64, id: ExecutionId) -> Subject {
        let hash = xxhash_rust::xxh3::xxh3_64(id.to_string().as_bytes());
        Subject((batch << 36) | ((hash >> 28) & !OUTCOME_MASK))
    }

    pub fn customer(batch: u64) -> Subject {
        Subject(batch << 36)
    }

    /// The mark that records an outcome for this subject.
    pub fn mark(self, outcome: BatchOutcome) -> u64 {
        let index = OUTCOMES.iter().position(|known| *known == outcome);
        self.0 | index.map_or(OUTCOME_MASK, |index| index as u64)
    }

    /// The outcome that a customer's record has for this subject.
    pub fn outcome(self, customer: &Customer) -> Option<BatchOutcome> {
        let mut marks = customer.activity.batches.iter();
        let mark = marks.find(|mark| **mark & !OUTCOME_MASK == self.0)?;
        OUTCOMES.get((mark & OUTCOME_MASK) as usize).copied()
    }
}
