//! Derives a simulation's size, duration and fault rates from its seed.
//!
//! Each seed turns some kinds of fault off, so that one fault cannot always hide the bugs that
//! another would expose.

use super::net::LinkQuality;
use sojourn_cluster::sim::Dice;

/// The mean interval between faults of one kind, in milliseconds. 0 turns them off.
pub type Rate = u64;

/// The state machine to replicate. The catalog's group always uses lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MachineKind {
    /// Lists: see [`super::machine`].
    Lists,
    /// The node's shards: see [`super::shards`].
    Shards,
}

/// The parameters of a simulation. Times are in milliseconds unless noted.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    pub of: MachineKind,
    pub seed: u64,
    /// The number of nodes. Each group has three voters.
    pub nodes: u64,
    /// The number of groups, apart from the catalog's.
    pub shards: u64,
    /// How long faults are injected.
    pub fault_phase: u64,
    /// The time allowed for recovery after the faults.
    pub calm: u64,
    /// The minimum running time after the faults, in which background work must proceed without
    /// being prompted by clients.
    pub quiet: u64,
    /// The number of clients. Each makes one call at a time.
    pub clients: u64,
    /// The network conditions during the fault phase.
    pub wires: LinkQuality,
    /// How often a node loses power.
    pub crashes: Rate,
    /// How often a node is paused, as if by SIGSTOP.
    pub stands: Rate,
    /// How often a node is paused too briefly to cause an election.
    pub freezes: Rate,
    /// How often one disk, or every disk, becomes slow for a while.
    pub slow_disks: Rate,
    /// How often the network is partitioned.
    pub cuts: Rate,
    /// How often a log write fails, which stops the node.
    pub disks: Rate,
    /// How often a checkpoint store fails for a while.
    pub stores: Rate,
    /// How often an owner is asked to hand over a group.
    pub transfers: Rate,
    /// How often a voter is replaced by a spare node.
    pub moves: Rate,
    /// How soon a node loses its disk and is replaced. This happens at most once.
    pub losses: Rate,
    /// How often a node's disk loses or corrupts writes that it has synced.
    pub damage: Rate,
    /// The maximum latency of a log write, in microseconds.
    pub write_takes: u64,
    /// How often a history write fails, which stops the node. This field and the following ones
    /// apply only to shards.
    pub histories: Rate,
    /// The maximum clock skew, in microseconds.
    pub skew: i64,
    /// How often a node's clock jumps forwards or backwards.
    pub clock_jumps: Rate,
    /// How long an owner waits for an entry to be committed.
    pub deadline: u64,
    /// One in this many new inputs is an operator command, or none if it is 0.
    pub commands: u64,
    /// How often a version of the journey is published.
    pub publishes: Rate,
    /// How often a shard is backed up and restored.
    pub backups: Rate,
    /// How often a client sends a signal with linked identifiers, or merges or unlinks customers.
    pub merges: Rate,
    /// How often an operator starts a batch. This has no effect unless `merges` is on too.
    pub batches: Rate,
    /// How often a client of the audience workload sends a signal, merges customers or edits an
    /// audience. This is 0 for every seed, and must be set explicitly.
    pub audiences: Rate,
}

impl Plan {
    /// Derives the plan for a simulation of append-only lists.
    pub fn for_lists(seed: u64) -> Plan {
        let dice = &mut Dice::new(seed ^ 0x5eed);
        let mut rate = |often: u64| match dice.below(5) {
            0 | 1 => 0,
            2 => often * 4,
            3 => often,
            _ => often / 3,
        };
        let crashes = rate(2_000);
        let stands = rate(3_000);
        let cuts = rate(2_000);
        let disks = rate(6_000);
        let stores = rate(5_000);
        let transfers = rate(1_500);
        let moves = rate(3_000);

        let wires = match dice.below(4) {
            0 => LinkQuality::GOOD,
            1 => LinkQuality { least: 500, more: 20_000, lost: 0, twice: 20 },
            2 => LinkQuality { lost: 5 + dice.below(60), twice: 50, ..LinkQuality::GOOD },
            _ => LinkQuality { least: 1_000, more: 120_000, lost: 40, twice: 10 },
        };

        Plan {
            of: MachineKind::Lists,
            seed,
            nodes: 3 + dice.below(3),
            shards: 4,
            fault_phase: 5_000 + dice.below(15_000),
            calm: 30_000,
            quiet: 0,
            clients: 2 + dice.below(7),
            wires,
            crashes,
            stands,
            cuts,
            disks,
            stores,
            transfers,
            moves,
            write_takes: [400, 3_000, 3_000, 60_000][dice.below(4) as usize],
            histories: 0,
            skew: 0,
            clock_jumps: 0,
            deadline: 0,
            commands: 0,
            publishes: 0,
            backups: 0,
            merges: 0,
            batches: 0,
            audiences: 0,
            // New parameters are drawn last, so that existing seeds keep their other values.
            losses: [0, 0, 4_000][dice.below(3) as usize],
            freezes: [0, 0, 1_500][dice.below(3) as usize],
            slow_disks: [0, 0, 4_000][dice.below(3) as usize],
            damage: [0, 4_000, 1_500][dice.below(3) as usize],
        }
    }

    /// Derives the plan for a simulation of the engine's shards.
    pub fn for_shards(seed: u64) -> Plan {
        let plan = Plan::for_lists(seed);
        let dice = &mut Dice::new(seed ^ 0x5eed_5eed);
        // A separate generator keeps these parameters from changing a seed's other values.
        let by_hand = &mut Dice::new(seed ^ super::shards::OPERATOR_SEED_SALT);
        Plan {
            of: MachineKind::Shards,
            shards: 2,
            fault_phase: 5_000 + dice.below(10_000),
            quiet: 7_000,
            clients: 6 + dice.below(15),
            histories: [0, 0, 8_000, 3_000][dice.below(4) as usize],
            skew: [0, 20_000, 700_000][dice.below(3) as usize],
            deadline: [150, 400, 1_000, 5_000][dice.below(4) as usize],
            commands: [0, 30, 8][by_hand.below(3) as usize],
            publishes: [0, 4_000, 1_500][by_hand.below(3) as usize],
            backups: [0, 700][by_hand.below(2) as usize],
            merges: [0, 100, 30][by_hand.below(3) as usize],
            batches: [0, 1_500, 400][by_hand.below(3) as usize],
            clock_jumps: [0, 0, 3_000, 500][dice.below(4) as usize],
            ..plan
        }
    }
}
