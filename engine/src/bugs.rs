//! Bugs that can be reintroduced on purpose, to show that the simulations find them. They are
//! compiled in only with the `put-back` feature. Debug builds also have points at which tests can
//! cause a panic.

use std::path::PathBuf;
use std::sync::LazyLock;

/// In a debug build, panics if the directory `SOJOURN_CHAOS_PANICS` has the file `name`. It also
/// panics for `name.once`, which it deletes.
#[inline]
pub(crate) fn panic_point(name: impl std::fmt::Display) {
    static PANIC_TRIGGER_DIR: LazyLock<Option<PathBuf>> =
        LazyLock::new(|| std::env::var_os("SOJOURN_CHAOS_PANICS").map(PathBuf::from));
    if cfg!(debug_assertions)
        && let Some(dir) = &*PANIC_TRIGGER_DIR
    {
        let once = std::fs::remove_file(dir.join(format!("{name}.once"))).is_ok();
        assert!(!once && !dir.join(name.to_string()).exists(), "injected at {name}");
    }
}

/// A bug that a simulation can enable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A decision names the number of its predecessors instead of the last one's ID, and a waking
    /// customer does not wait for its earlier decisions.
    SequenceNumber,
    /// A replica that receives a shard's history drops the receipt index.
    ForgottenReceipts,
    /// A new owner does not schedule existing timers.
    ForgottenTimers,
    /// The router caches which record an identifier was merged into, instead of asking each time.
    CachedPointer,
    /// A record that is frozen for a merge unfreezes when its offer is not answered in time.
    ResumeOnTimeout,
    /// A record that is merged into another forgets which merge offers it had accepted.
    ForgottenAdoptions,
    /// A backup records the shards' log positions without first pausing their merges.
    BackupWithoutPause,
    /// A batch lists each shard's executions without first pausing merges.
    ListWithoutPause,
    /// A batch relies on receipts alone to recognise a repeated command, although receipts do not
    /// move with a merged customer.
    IgnoredBatchMarks,
}

#[cfg(feature = "put-back")]
mod there {
    use super::Bug;
    use crate::decision_id::DecisionId;
    use parking_lot::Mutex;
    use sojourn_journey::data::signal::Identifier;
    use std::cell::RefCell;
    use std::collections::BTreeMap;
    use std::sync::atomic::{AtomicU8, Ordering};

    static BUG: AtomicU8 = AtomicU8::new(0);
    /// The sequence number that each decision's owner would have given it. All simulated nodes
    /// share one process.
    static SEQUENCE_NUMBERS: Mutex<BTreeMap<DecisionId, u64>> = Mutex::new(BTreeMap::new());

    /// Enables a bug for the whole process.
    pub fn enable_bug(bug: Bug) {
        BUG.store(bug as u8 + 1, Ordering::Relaxed);
    }

    thread_local! {
        /// The redirects cached by [`Bug::CachedPointer`]. Thread-local, because each simulation
        /// runs on one thread.
        static POINTERS: RefCell<BTreeMap<Identifier, Identifier>> = RefCell::default();
    }

    pub(crate) fn cache_pointer(from: &Identifier, to: &Identifier) {
        if has(Bug::CachedPointer) {
            POINTERS.with_borrow_mut(|known| known.insert(from.clone(), to.clone()));
        }
    }

    pub(crate) fn cached_pointer(from: Identifier) -> Identifier {
        POINTERS.with_borrow_mut(|known| known.remove(&from)).unwrap_or(from)
    }

    /// Whether this bug is enabled.
    pub fn has(bug: Bug) -> bool {
        BUG.load(Ordering::Relaxed) == bug as u8 + 1
    }

    /// Records a decision's predecessor.
    pub(crate) fn record_predecessor(id: DecisionId, previous: Option<DecisionId>) {
        if has(Bug::SequenceNumber) {
            let number = sequence_number(previous) + 1;
            SEQUENCE_NUMBERS.lock().insert(id, number);
        }
    }

    fn sequence_number(id: Option<DecisionId>) -> u64 {
        id.and_then(|id| SEQUENCE_NUMBERS.lock().get(&id).copied()).unwrap_or(0)
    }

    /// Whether a decision was made on exactly this state.
    pub(crate) fn is_based_on_last_decision(
        last: Option<DecisionId>,
        previous: Option<DecisionId>,
    ) -> bool {
        last == previous
            || (has(Bug::SequenceNumber) && sequence_number(last) == sequence_number(previous))
    }
}

#[cfg(feature = "put-back")]
pub(crate) use there::{
    cache_pointer, cached_pointer, is_based_on_last_decision, record_predecessor,
};
#[cfg(feature = "put-back")]
pub use there::{enable_bug, has};

#[cfg(not(feature = "put-back"))]
mod none {
    use super::Bug;
    use crate::decision_id::DecisionId;
    use sojourn_journey::data::signal::Identifier;

    pub(crate) const fn cache_pointer(_from: &Identifier, _to: &Identifier) {}

    pub(crate) fn cached_pointer(from: Identifier) -> Identifier {
        from
    }

    /// Whether this bug is enabled.
    pub const fn has(_bug: Bug) -> bool {
        false
    }

    pub(crate) const fn record_predecessor(_id: DecisionId, _previous: Option<DecisionId>) {}

    pub(crate) fn is_based_on_last_decision(
        last: Option<DecisionId>,
        previous: Option<DecisionId>,
    ) -> bool {
        last == previous
    }
}

#[cfg(not(feature = "put-back"))]
pub use none::has;
#[cfg(not(feature = "put-back"))]
pub(crate) use none::{
    cache_pointer, cached_pointer, is_based_on_last_decision, record_predecessor,
};
