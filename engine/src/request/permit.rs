//! Admission control: limits the requests in flight for the node, each shard and each customer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::sync::Notify;

/// Counts requests in flight, and notifies waiters when one ends.
#[derive(Debug, Default)]
pub struct InFlightCounter {
    count: AtomicUsize,
    /// A reduced limit, or 0 to use the configured one.
    limit: AtomicUsize,
    /// Whether anybody waits for `freed`. Notifying takes a lock even if nobody does.
    is_watched: AtomicBool,
    freed: Notify,
}

impl InFlightCounter {
    pub fn count(&self) -> usize {
        self.count.load(Ordering::SeqCst)
    }

    /// Waits until a request ends after this call.
    pub fn wait_for_release(&self) -> tokio::sync::futures::Notified<'_> {
        let freed = self.freed.notified();
        self.is_watched.store(true, Ordering::SeqCst);
        freed
    }

    /// Waits until no request is in flight.
    pub async fn wait_until_drained(&self) {
        loop {
            let freed = self.wait_for_release();
            if self.count() == 0 {
                return;
            }
            freed.await;
        }
    }

    /// Lowers the in-flight limit below its configured value. Requests already in flight are
    /// unaffected.
    pub fn set_limit(&self, limit: usize) {
        self.limit.store(limit, Ordering::Relaxed);
    }

    /// The adaptive limit, which applies if it is below the configured one.
    pub fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    fn try_take(&self, limit: usize) -> bool {
        let limit = match self.limit() {
            0 => limit,
            less => less.min(limit),
        };
        self.count
            .try_update(Ordering::SeqCst, Ordering::SeqCst, |n| (n < limit).then_some(n + 1))
            .is_ok()
    }

    fn release(&self) {
        self.count.fetch_sub(1, Ordering::SeqCst);
        if self.is_watched.load(Ordering::SeqCst) && self.is_watched.swap(false, Ordering::SeqCst) {
            self.freed.notify_waiters();
        }
    }
}

/// Counts one request towards the in-flight limits of its node, shard and customer.
#[derive(Debug)]
pub struct Permit {
    all_in_flight: [Arc<InFlightCounter>; 3],
}

impl Permit {
    /// Acquires all three slots, or names the limit that has been reached.
    pub fn take(
        node: &Arc<InFlightCounter>,
        shard: &Arc<InFlightCounter>,
        customer: &Arc<InFlightCounter>,
    ) -> Result<Permit, &'static str> {
        use crate::limits::{MAX_INPUTS_PER_CUSTOMER, MAX_INPUTS_PER_NODE, MAX_INPUTS_PER_SHARD};
        let wanted = [
            (node, MAX_INPUTS_PER_NODE, "overloaded_node"),
            (shard, MAX_INPUTS_PER_SHARD, "overloaded_shard"),
            (customer, MAX_INPUTS_PER_CUSTOMER, "overloaded_customer"),
        ];
        for (i, (in_flight, limit, cause)) in wanted.iter().enumerate() {
            if !in_flight.try_take(*limit) {
                // Roll back without notifying. Otherwise a waiter's own failed attempt would wake
                // it, in an endless loop.
                for (taken, ..) in &wanted[..i] {
                    taken.count.fetch_sub(1, Ordering::AcqRel);
                }
                return Err(cause);
            }
        }
        Ok(Permit { all_in_flight: wanted.map(|(in_flight, ..)| in_flight.clone()) })
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        for in_flight in &self.all_in_flight {
            in_flight.release();
        }
    }
}
