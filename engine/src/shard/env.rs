//! The machine resources that a shard uses besides its log, checkpoints and history. Each can be real or simulated.

use crate::clock::Clock;
use sojourn_cluster::Executor;

/// The environment of a shard.
#[derive(Clone, Debug)]
pub struct ShardEnv {
    /// The wall clock.
    pub clock: Clock,
    /// Threads, or tasks: where history is read that is not in memory.
    pub executor: Executor,
}

impl ShardEnv {
    /// This machine's own.
    pub fn real() -> ShardEnv {
        ShardEnv {
            clock: Clock::Wall,
            executor: Executor::Threads,
        }
    }
}
