//! The schedule of faults in a chaos run. A seed always gives the same steps, whatever their
//! results, but their targets depend on the members at the time.

use crate::chance;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultKind {
    /// A node gets SIGKILL, and is restarted after a while.
    Kill,
    /// SIGSTOP for longer than an election, then SIGCONT.
    Standstill,
    /// A symmetric network partition.
    Apart,
    /// All traffic to one node, or all traffic from it, is dropped.
    OneWay,
    /// A partition in which one node can still reach both sides.
    Bridge,
    /// A node's wall clock jumps.
    ClockStep,
    /// Ownership of a shard is handed over.
    Transfer,
    /// A version of the journey is published.
    Publish,
    /// A rolling restart with SIGTERM.
    Rolling,
    /// A node is drained and then reactivated.
    Drain,
    /// One node joins, and another is removed.
    Exchange,
    /// A node's disk is full until the node exits.
    DiskFull,
    /// A node's fsyncs fail until it exits.
    SyncFails,
    /// A file of a stopped node is damaged.
    Damage,
    /// A node loses its disk, and is started with `--bootstrap`.
    LostDisk,
    /// An older copy of a node's folder is started.
    Copy,
    /// Nodes restart at new addresses.
    Addresses,
    /// A backup is taken and restored into a separate cluster.
    Restore,
    /// One node's inbound or outbound connections are blocked.
    Firewall,
    /// Every fsync of a node hangs for a while.
    DiskStalls,
}

impl FaultKind {
    pub const ALL: [FaultKind; 20] = [
        FaultKind::Kill,
        FaultKind::Standstill,
        FaultKind::Apart,
        FaultKind::OneWay,
        FaultKind::Bridge,
        FaultKind::ClockStep,
        FaultKind::Transfer,
        FaultKind::Publish,
        FaultKind::Rolling,
        FaultKind::Drain,
        FaultKind::Exchange,
        FaultKind::DiskFull,
        FaultKind::SyncFails,
        FaultKind::Damage,
        FaultKind::LostDisk,
        FaultKind::Copy,
        FaultKind::Addresses,
        FaultKind::Restore,
        FaultKind::Firewall,
        FaultKind::DiskStalls,
    ];

    pub fn description(self) -> &'static str {
        match self {
            FaultKind::Kill => "kill -9",
            FaultKind::Standstill => "standstill (SIGSTOP)",
            FaultKind::Apart => "links cut, symmetric",
            FaultKind::OneWay => "links cut, one way",
            FaultKind::Bridge => "links cut, bridge",
            FaultKind::ClockStep => "clock step",
            FaultKind::Transfer => "transfer of ownership",
            FaultKind::Publish => "version published",
            FaultKind::Rolling => "rolling restart (SIGTERM)",
            FaultKind::Drain => "drain and return",
            FaultKind::Exchange => "join and removal",
            FaultKind::DiskFull => "full disk",
            FaultKind::SyncFails => "failing fsync",
            FaultKind::Damage => "damaged file",
            FaultKind::LostDisk => "lost disk",
            FaultKind::Copy => "copy of a folder",
            FaultKind::Addresses => "new addresses",
            FaultKind::Restore => "backup and restore",
            FaultKind::Firewall => "firewall, one way",
            FaultKind::DiskStalls => "stalled disk",
        }
    }

    /// Whether this fault can overlap with another. The rest need a healthy cluster, because only a
    /// minority may be damaged at a time.
    pub fn is_light(self) -> bool {
        !matches!(
            self,
            FaultKind::Rolling
                | FaultKind::Drain
                | FaultKind::Exchange
                | FaultKind::DiskFull
                | FaultKind::SyncFails
                | FaultKind::Damage
                | FaultKind::LostDisk
                | FaultKind::Copy
                | FaultKind::Addresses
                | FaultKind::Restore
        )
    }
}

/// The faults that can be injected while another fault is active.
const OVERLAPPING_FAULTS: [FaultKind; 5] = [
    FaultKind::Kill,
    FaultKind::Standstill,
    FaultKind::ClockStep,
    FaultKind::Transfer,
    FaultKind::Publish,
];

/// The random parameters of one fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultParameters {
    /// Selects the target node.
    pub who: u32,
    /// Selects a second node, a shard or a size.
    pub other: u32,
    /// Selects the variant of the fault.
    pub how: u32,
    /// The duration, for faults that have one.
    pub lasts: Duration,
}

/// One step of a chaos run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The delay before the step.
    pub pause: Duration,
    pub kind: FaultKind,
    pub draw: FaultParameters,
    /// A second fault to inject while the first is active.
    pub beside: Option<(FaultKind, FaultParameters)>,
}

/// An endless sequence of steps, in which every kind occurs once before any repeats.
pub struct Schedule {
    chance: StdRng,
    kinds: Vec<FaultKind>,
    deck: Vec<FaultKind>,
}

impl Schedule {
    pub fn new(seed: u64, kinds: &[FaultKind]) -> Schedule {
        Schedule { chance: chance::rng_from_seed(seed), kinds: kinds.to_vec(), deck: Vec::new() }
    }

    fn draw(&mut self, kind: FaultKind) -> FaultParameters {
        let lasts = match kind {
            FaultKind::Kill => 0..10_000,
            // Longer than an election timeout.
            FaultKind::Standstill => 3_000..9_000,
            _ => 3_000..12_000,
        };
        FaultParameters {
            who: self.chance.random(),
            other: self.chance.random(),
            how: self.chance.random(),
            lasts: Duration::from_millis(self.chance.random_range(lasts)),
        }
    }
}

impl Iterator for Schedule {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        if self.deck.is_empty() {
            self.deck.clone_from(&self.kinds);
            self.deck.shuffle(&mut self.chance);
        }
        let kind = self.deck.pop()?;
        let pause = Duration::from_millis(self.chance.random_range(0..4_000));
        let draw = self.draw(kind);
        let other = OVERLAPPING_FAULTS[self.chance.random_range(0..OVERLAPPING_FAULTS.len())];
        let also = self.draw(other);
        let wanted =
            kind.is_light() && self.kinds.contains(&other) && self.chance.random_ratio(1, 3);
        Some(Step { pause, kind, draw, beside: wanted.then_some((other, also)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_schedule_is_reproducible_and_covers_every_fault() {
        let steps = |seed| {
            Schedule::new(seed, &FaultKind::ALL).take(3 * FaultKind::ALL.len()).collect::<Vec<_>>()
        };
        assert_eq!(steps(7), steps(7));
        assert_ne!(steps(7), steps(8));
        for round in steps(7).chunks(FaultKind::ALL.len()) {
            let kinds: BTreeSet<FaultKind> = round.iter().map(|s| s.kind).collect();
            assert_eq!(kinds.len(), FaultKind::ALL.len());
        }
        assert!(steps(7).iter().any(|s| s.beside.is_some()));
        assert_eq!(Schedule::new(7, &[]).next(), None);
    }
}
