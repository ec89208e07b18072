//! Applies one operation to many executions, at most once each. `docs/decisions/0018-batches.md`
//! explains the design.
//!
//! 1. The catalog records the batch ([`crate::catalog::batches`]).
//! 2. The [`coordinator`] has each shard's [`owner`] commit a [`list`] of the executions in the
//!    batch's [`selection`].
//! 3. Each owner's `runner` sends a command to each listed execution, which the customer decides
//!    and [`mark`]s.
//! 4. The runner commits the results, and the coordinator ends the batch once every list has all of
//!    them.

pub mod coordinator;
pub mod list;
pub mod listings;
pub mod mark;
pub mod members;
pub mod once;
pub mod owner;
pub mod recipients;
pub mod restore;
pub(crate) mod runner;
pub mod selection;

use crate::limits;
use crate::owner::Shard;
use crate::shard::leader::proposer;
use sojourn_proto::stored::{self, batch_step::Step};
use sojourn_proto::v1::{BatchCounts, BatchOutcome, BatchReason};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Adds up the results of several lists, and returns the counts and the most frequent reasons.
pub fn summarise<'a>(
    reasons: impl IntoIterator<Item = &'a BatchReason>,
) -> (BatchCounts, Vec<BatchReason>) {
    let mut counts = BatchCounts::default();
    let mut totals: BTreeMap<(i32, &str), BatchReason> = BTreeMap::new();
    for one in reasons {
        match one.outcome() {
            BatchOutcome::Done => counts.done += one.count,
            BatchOutcome::Skipped => counts.skipped += one.count,
            BatchOutcome::Refused => counts.refused += one.count,
            BatchOutcome::Cancelled => counts.cancelled += one.count,
            BatchOutcome::Pending | BatchOutcome::Unspecified => {}
        }
        if !one.reason.is_empty() {
            let key = (one.outcome, one.reason.as_str());
            let total =
                totals.entry(key).or_insert_with(|| BatchReason { count: 0, ..one.clone() });
            total.count += one.count;
            // Lists created before level 12 store the same reason without its code.
            total.skip_code = total.skip_code.max(one.skip_code);
        }
    }
    let mut frequent = Vec::from_iter(totals.into_values());
    frequent.sort_by_key(|one| Reverse(one.count));
    frequent.truncate(limits::BATCH_REASONS_SHOWN);
    (counts, frequent)
}

/// Proposes a change to a shard's list, and waits until it has been applied or ignored.
async fn commit(shard: &Shard, batch: u64, step: Step) -> Result<(), String> {
    let step = Some(step);
    let entry = stored::CatalogAt {
        batch: Some(stored::BatchStep { batch, step }),
        ..stored::CatalogAt::default()
    };
    proposer::commit(&shard.group, entry).await
}
