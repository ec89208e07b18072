//! The machine resources that a node uses, each of which can be real or simulated.
//!
//! These are the log, the checkpoint store, and threads or tasks. Time and randomness are in [`crate::runtime`].

use crate::checkpoint::CheckpointStore;
use crate::log::LogStore;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// On what the work of a host runs.
#[derive(Clone)]
pub enum Executor {
    /// The log's writer has a thread; checkpoints are written on threads that may block.
    Threads,
    /// Everything is a task of the runtime that opens the host, so that a world on one thread is repeatable.
    Tasks {
        /// How long the next write of the log takes.
        write_takes: Arc<dyn Fn() -> Duration + Send + Sync>,
    },
}

impl fmt::Debug for Executor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Executor::Threads => "Threads",
            Executor::Tasks { .. } => "Tasks",
        })
    }
}

/// What a host runs on.
#[derive(Clone)]
pub struct Env {
    /// The log of all groups.
    pub log: Arc<dyn LogStore>,
    /// Their checkpoints.
    pub checkpoints: Arc<dyn CheckpointStore>,
    /// Threads or tasks.
    pub executor: Executor,
}

impl fmt::Debug for Env {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Env")
            .field("executor", &self.executor)
            .finish_non_exhaustive()
    }
}

impl Executor {
    /// Runs work that may block for long.
    ///
    /// # Errors
    /// A text: it panicked, or the runtime ends.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, String> {
        match self {
            Executor::Threads => tokio::task::spawn_blocking(work)
                .await
                .map_err(|e| e.to_string()),
            Executor::Tasks { .. } => {
                tokio::task::yield_now().await;
                Ok(work())
            }
        }
    }
}
