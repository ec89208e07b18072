//! The machine resources that a node uses, each of which can be real or simulated.
//!
//! These are the log, the checkpoint store, and threads or tasks. Time and randomness are in
//! [`crate::runtime`].

use crate::checkpoint::CheckpointStore;
use crate::log::LogStore;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// How a host runs blocking work.
#[derive(Clone)]
pub enum Executor {
    /// The log's writer has a thread; checkpoints are written on threads that may block.
    Threads,
    /// Everything runs as a task on the host's runtime, which keeps single-threaded simulations
    /// deterministic.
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

/// A host's storage and executor.
#[derive(Clone)]
pub struct Env {
    pub log: Arc<dyn LogStore>,
    pub checkpoints: Arc<dyn CheckpointStore>,
    pub executor: Executor,
}

impl fmt::Debug for Env {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Env").field("executor", &self.executor).finish_non_exhaustive()
    }
}

impl Executor {
    /// Runs blocking work. Fails if the work panics or the runtime shuts down.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, String> {
        match self {
            Executor::Threads => tokio::task::spawn_blocking(work).await.map_err(|e| e.to_string()),
            Executor::Tasks { .. } => {
                tokio::task::yield_now().await;
                Ok(work())
            }
        }
    }
}
