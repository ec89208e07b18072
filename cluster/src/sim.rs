//! Simulated disks, which lose or tear unsynced writes when they crash.
//!
//! Their behaviour is determined by a seed. This module also has a file system for the real log
//! whose writes and syncs fail on demand.

mod checkpoints;
mod disk;
mod intercepted;
mod log;

pub use checkpoints::SimCheckpoints;
pub use disk::{Fault, FaultyDisk};
pub use intercepted::{Intercepted, Interceptor};
pub use log::SimLog;

use crate::runtime::mix;

/// A seeded random number generator (SplitMix64).
#[derive(Debug, Clone)]
pub struct Dice(u64);

impl Dice {
    pub fn new(seed: u64) -> Self {
        Dice(seed)
    }

    pub fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.0)
    }

    /// A number below `bound`; 0 for a bound of 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        ((u128::from(self.roll()) * u128::from(bound)) >> 64) as u64
    }

    /// Returns true with probability `1 / n`.
    pub fn once_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }
}
