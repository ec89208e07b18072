//! Adapts a shard's in-flight limit to the rate at which its group can commit.
//!
//! A slow entry means that the disk, network or CPU is saturated, so admitting more would only add
//! latency. Like TCP, the limit uses additive increase and multiplicative decrease.

use crate::limits::IN_FLIGHT_SHARD;
use crate::request::InFlight;
use std::sync::Arc;
use std::time::Duration;

/// An entry counts as slow after this long. A good disk syncs in under a millisecond, and a bad one
/// in tens of milliseconds.
const SLOW: Duration = Duration::from_millis(250);
/// The lowest limit, however slow the group is.
const LEAST: usize = 64;
/// How much the limit rises after a fast entry, if it was nearly reached.
const MORE: usize = 32;

pub struct Pace {
    in_flight: Arc<InFlight>,
    limit: usize,
}

impl Pace {
    /// Starts at the maximum limit.
    pub fn new(in_flight: Arc<InFlight>) -> Pace {
        in_flight.set_limit(IN_FLIGHT_SHARD);
        Pace { in_flight, limit: IN_FLIGHT_SHARD }
    }

    /// The number of external requests in flight in the shard.
    pub fn under_way(&self) -> usize {
        self.in_flight.count()
    }

    /// Records how long an entry took to commit or time out.
    pub fn entry(&mut self, took: Duration) {
        let old = self.limit;
        if took > SLOW {
            self.limit = (old - old / 4).max(LEAST);
        } else if old < IN_FLIGHT_SHARD && self.in_flight.count() * 4 >= old * 3 {
            self.limit = (old + MORE).min(IN_FLIGHT_SHARD);
        }
        if self.limit != old {
            self.in_flight.set_limit(self.limit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::Permit;

    #[test]
    fn slow_commits_lower_the_limit_and_fast_ones_raise_it() {
        let in_flight: Arc<InFlight> = Arc::default();
        let mut pace = Pace::new(in_flight.clone());
        for _ in 0..100 {
            pace.entry(SLOW * 2);
        }
        let node: Arc<InFlight> = Arc::default();
        let customers: Vec<Arc<InFlight>> = (0..=LEAST).map(|_| Arc::default()).collect();
        let mut permits: Vec<Permit> = Vec::new();
        for (n, customer) in customers.iter().enumerate() {
            match Permit::take(&node, &in_flight, customer) {
                Ok(permit) => permits.push(permit),
                Err(cause) => assert_eq!((n, cause), (LEAST, "overloaded_shard")),
            }
        }
        assert_eq!(permits.len(), LEAST);
        // A fast entry near the limit raises it.
        pace.entry(Duration::from_millis(1));
        assert!(Permit::take(&node, &in_flight, &customers[LEAST]).is_ok());
        // A fast entry far below the limit leaves it unchanged.
        permits.clear();
        let before = pace.limit;
        pace.entry(Duration::from_millis(1));
        assert_eq!(pace.limit, before);
    }
}
