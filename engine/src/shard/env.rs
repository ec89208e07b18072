//! The machine resources that a shard uses besides its log, checkpoints and history. Each can be
//! real or simulated.

use crate::clock::Clock;
use sojourn_cluster::Executor;

#[derive(Clone, Debug)]
pub struct ShardEnv {
    /// The wall clock.
    pub clock: Clock,
    /// Runs history reads, on threads or, in simulations, as tasks.
    pub executor: Executor,
}

impl ShardEnv {
    /// The real clock and threads.
    pub fn real() -> ShardEnv {
        ShardEnv { clock: Clock::Wall, executor: Executor::Threads }
    }
}
