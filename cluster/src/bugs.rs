//! Bugs that can be reintroduced on purpose, to show that the simulations find them. They are
//! compiled in only with the `put-back` feature.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Log writes are acknowledged before they are durable. Affects only the writer task of
    /// simulations.
    AckBeforeFsync,
    /// Reads use local state without confirming leadership with a majority.
    StaleRead,
    /// A new leader becomes the owner before it has applied every acknowledged entry.
    NoBarrier,
    /// A restarted replica trusts its own log, and resumes its old leadership.
    TrustedLog,
}

#[cfg(feature = "put-back")]
mod there {
    use super::Bug;
    use std::sync::atomic::{AtomicU8, Ordering};

    static BUG: AtomicU8 = AtomicU8::new(0);

    /// Enables `bug` for the whole process.
    pub fn put_back(bug: Bug) {
        BUG.store(bug as u8 + 1, Ordering::Relaxed);
    }

    pub(crate) fn has(bug: Bug) -> bool {
        BUG.load(Ordering::Relaxed) == bug as u8 + 1
    }
}

#[cfg(feature = "put-back")]
pub(crate) use there::has;
#[cfg(feature = "put-back")]
pub use there::put_back;

#[cfg(not(feature = "put-back"))]
pub(crate) const fn has(_bug: Bug) -> bool {
    false
}
