//! Keeps waits for the disk off tokio's workers.
//!
//! A node may have only two workers. If both wait for a slow sync, it stops answering its peers,
//! and they replace it. Use [`Executor::blocking`](crate::Executor::blocking) where the caller can
//! await. This module is for code that both async tasks and blocking threads call.

use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work` on this thread. If this is one of tokio's workers, its other tasks move to another
/// thread first.
///
/// The calling task still waits, so it must not hold an ordinary lock that other tasks take.
pub fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        // Simulations have one thread, and their disks never block.
        _ => work(),
    }
}

/// A mutex that may be held across a sync, because waiting for it does not occupy a worker.
#[derive(Debug, Default)]
pub struct DiskMutex<T>(Mutex<T>);

impl<T> DiskMutex<T> {
    pub fn new(value: T) -> Self {
        DiskMutex(Mutex::new(value))
    }

    pub fn lock(&self) -> MutexGuard<'_, T> {
        let uncontended = self.0.try_lock();
        uncontended.unwrap_or_else(|| block_in_place(|| self.0.lock()))
    }
}
