//! Divides the machine's memory among the parts of a node that can trade it for speed.

use sojourn_cluster::HostConfig;
use sojourn_engine::limits::MAX_AWAKE_CUSTOMERS;

/// Assumed where the system does not report its memory.
const ASSUMED_MEMORY_BYTES: u64 = 4 << 30;
/// An awake customer with one execution, including its actor.
const BYTES_PER_AWAKE_CUSTOMER: u64 = 15_000;

/// The memory of the container, service or machine, whichever is least.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryBudget(u64);

impl MemoryBudget {
    pub fn of_this_machine() -> MemoryBudget {
        MemoryBudget(crate::metrics::memory_limit().unwrap_or(ASSUMED_MEMORY_BYTES))
    }

    /// The default of `reports.memory_bytes`.
    pub fn report_bytes(self) -> u64 {
        self.0 / 4
    }

    /// How many customers the node keeps ready for their next signal.
    pub fn awake_customers(self) -> usize {
        let affordable = self.0 / 8 / BYTES_PER_AWAKE_CUSTOMER;
        usize::try_from(affordable).unwrap_or(usize::MAX).min(MAX_AWAKE_CUSTOMERS)
    }

    /// How much log all shards together may write before a checkpoint. Its history waits in memory
    /// until then.
    pub fn replay_bytes(self) -> u64 {
        (self.0 / 16).min(HostConfig::default().replay_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::MemoryBudget;

    fn shares(memory_bytes: u64) -> (u64, usize, u64) {
        let budget = MemoryBudget(memory_bytes);
        (budget.report_bytes(), budget.awake_customers(), budget.replay_bytes())
    }

    #[test]
    fn a_small_machine_gets_less_of_everything() {
        assert_eq!(shares(960_000_000), (240_000_000, 8_000, 60_000_000));
    }

    #[test]
    fn only_the_share_of_reports_grows_beyond_four_gigabytes() {
        assert_eq!(shares(4 << 30), (1 << 30, 25_000, 256 << 20));
        assert_eq!(shares(64 << 30), (16 << 30, 25_000, 256 << 20));
    }
}
