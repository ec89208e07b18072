//! Simulations in which every group but the catalog's is a real shard, with its owner, proposer,
//! actors, scheduler, receipts and history. The clock, the history's disk, the endpoint and the
//! catalog are simulated. Catalog changes reach each node at a different time (`publishing`). APIs
//! and forwarding are not included.

pub mod audiences;
pub mod backups;
pub mod batches;
pub mod books;
pub mod catalog;
mod clients;
pub mod journey;
pub mod judge;
pub mod merges;
pub mod outside;
mod publishing;
pub mod replica;

pub use publishing::Publisher;
pub use replica::{NodeShards, RecordedShardMachine, RunningShard, SharedSimulationState};

use super::Simulation;
use books::{FinalHistories, TimeBounds};
use sojourn_cluster::GroupId;
use std::sync::Arc;

/// Mixed into the seed to give operators and publishers their own random numbers.
pub const OPERATOR_SEED_SALT: u64 = 0x4a4d_0001;
/// How many resume commands each customer gets after the faults, since not every call reaches the
/// owner.
pub const RESUMES_PER_CUSTOMER: u64 = 3;

impl Simulation {
    /// Reads every shard's customers from its owner.
    pub(super) fn all_customers(
        &self,
        common: &SharedSimulationState,
    ) -> Result<FinalHistories, String> {
        let mut all = FinalHistories::new();
        for group in &self.groups {
            let Some(shard) = self.owned_shard(*group) else {
                continue;
            };
            let customers = self.customers(self.now);
            let found = replica::customers_of(&shard, *group, customers, common);
            all.insert(*group, found.map_err(|why| format!("{group}: {why}"))?);
        }
        Ok(all)
    }

    fn owned_shard(&self, group: GroupId) -> Option<Arc<sojourn_engine::owner::Shard>> {
        let owner = self.nodes.get(&self.owner(group)?)?;
        Some(owner.replica(group)?.running_shard()?.shard.clone())
    }

    /// The times and clock tolerance that the checkers need.
    pub(super) fn bounds(&self) -> TimeBounds {
        TimeBounds {
            end: (self.now, replica::EPOCH + i64::try_from(self.now).unwrap_or(i64::MAX / 2)),
            calm: self.plan.fault_phase * 1_000,
            skew: match self.plan.clock_jumps {
                0 => self.plan.skew,
                _ => self.plan.skew + super::clocks::MAX_UNDETECTED_ERROR_MICROS,
            },
        }
    }

    /// Lists the shards' unfinished work, such as overdue timers and pending actions.
    pub(super) fn unfinished_work(&self) -> Vec<String> {
        let Some(common) = &self.common else {
            return Vec::new();
        };
        let mut left = match self.all_customers(common) {
            Ok(finals) => judge::overdue_work(&finals, &self.bounds()),
            Err(why) => vec![why],
        };
        left.extend(self.unfinished_merges());
        left.extend(self.unfinished_batches(common));
        left.extend(self.unfinished_audiences(&common.catalog));
        let newest = common.catalog.state().position;
        for group in &self.groups {
            let at = self.owned_shard(*group).map(|s| s.view().position);
            if at.is_some_and(|at| at != newest) {
                left.push(format!(
                    "{group} decides with catalog {at:?}, and {newest} is published"
                ));
            }
        }
        left
    }

    /// The number of customers per shard at a given time, which grows steadily.
    pub(super) fn customers(&self, now: u64) -> u64 {
        4 + now / 400_000
    }
}
