//! Returns unused memory to the system.
//!
//! The allocator keeps a heap of several megabytes for each thread, and a block that another thread
//! frees stays in that heap. A worker is not one thread: `block_in_place` passes its role around
//! tokio's pool, so a burst of history reads can give a hundred threads a heap. A thread releases
//! its heap by ending, or by collecting it if it lasts.

use sojourn_node_allocator::release_thread_memory;
use std::cell::Cell;
use std::time::{Duration, Instant};

/// Pool threads take turns, so with tokio's ten seconds, a few tasks per second would keep all the
/// threads of the last burst alive. Limiting their number instead would let a slow disk occupy them
/// all, and leave none for the workers.
pub const IDLE_THREAD_TIMEOUT: Duration = Duration::from_millis(200);

/// The minimum interval between a thread's checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Collecting stalls a worker for tens of milliseconds, so a busy node does it only this often.
const BUSY_COLLECT_INTERVAL: Duration = Duration::from_secs(600);
/// A node is busy if its workers together use more than this share of a core.
const BUSY_CORE_SHARE: f64 = 0.1;

#[derive(Clone, Copy)]
struct LastCheck {
    at: Instant,
    /// How long all workers had been busy by then.
    worked: Duration,
    collected: Instant,
}

thread_local! {
    static LAST_CHECK: Cell<Option<LastCheck>> = const { Cell::new(None) };
}

/// Called by an idle worker, to release the blocks of its thread that others have freed.
pub fn release_unused() {
    let at = Instant::now();
    let last = LAST_CHECK.get();
    if last.is_some_and(|last| at - last.at < CHECK_INTERVAL) {
        return;
    }

    let metrics = tokio::runtime::Handle::current().metrics();
    let workers = 0..metrics.num_workers();
    let worked: Duration = workers.map(|n| metrics.worker_total_busy_duration(n)).sum();
    let mut check = LastCheck { at, worked, collected: at };

    // A thread that has only just become a worker has nothing to release.
    if let Some(last) = last {
        let is_busy = worked.saturating_sub(last.worked) > (at - last.at).mul_f64(BUSY_CORE_SHARE);
        if is_busy && at - last.collected < BUSY_COLLECT_INTERVAL {
            check.collected = last.collected;
        } else {
            release_thread_memory();
        }
    }
    LAST_CHECK.set(Some(check));
}
