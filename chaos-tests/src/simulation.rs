//! Deterministic simulation of a cluster in one process. Each node has its own runtime, clock and
//! disks, and one seed determines everything. A run injects the faults in its plan, ends them, and
//! then requires the cluster to recover.
//!
//! The real `cluster` crate (log, groups, checkpoints, snapshots, membership changes and transfers)
//! runs on simulated disks and a simulated network. It replicates either simple lists ([`machine`])
//! or the engine's [`shards`]. APIs and forwarding are tested only with real processes.

mod clients;
pub mod clocks;
mod damage;
pub mod elections;
pub mod judge;
pub mod machine;
mod moves;
mod nemesis;
pub mod net;
pub mod node;
mod one_way;
pub mod record;
pub mod seed;
pub mod shards;
pub mod shrink;
mod verdict;

pub use verdict::{SimulationCounts, SimulationResult, Verdict};

use anyhow::Result;
use clients::Client;
use net::{LinkQuality, Net};
use node::{Node, Participation};
use record::Record;
use seed::{MachineKind, Plan};
use sojourn_cluster::runtime::seed_thread;
use sojourn_cluster::sim::Dice;
use sojourn_cluster::{GroupId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The length of a step, in microseconds. A message arrives in the next step at the earliest.
const STEP_MICROS: u64 = 5_000;
/// The timeout of a client's call.
const CALL_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The error with which openraft 0.9 stops a group if its leader is deposed while reading a
/// snapshot. The data is intact, so a node reopens the replica, unless it is the catalog's.
const SNAPSHOT_RACE_ERROR: &str = "when Read Snapshot(None): replication channel closed";
/// The minimum time between two reopenings of a replica, in microseconds, as in
/// `node/runtime/src/membership/replica_manager.rs`.
const MIN_REOPEN_INTERVAL_MICROS: u64 = 10_000_000;

pub(crate) struct Simulation {
    plan: Plan,
    dice: Dice,
    /// A separate source of randomness for operator commands.
    operators: Dice,
    now: u64,
    net: Arc<Net>,
    record: Arc<Record>,
    nodes: BTreeMap<NodeId, Node>,
    groups: Vec<GroupId>,
    clients: Vec<Client>,
    next_id: u64,
    faults: BTreeMap<&'static str, u64>,
    /// When each replica was last reopened after closing itself.
    reopened: BTreeMap<(NodeId, GroupId), u64>,
    moves: moves::Moves,
    nemesis: nemesis::Nemesis,
    publishing: shards::Publisher,
    linking: shards::merges::Clients,
    batching: shards::batches::Operator,
    segmenting: shards::audiences::Clients,
    backups: Arc<parking_lot::Mutex<shards::backups::Backups>>,
    /// How many resume commands remain to be sent after the faults.
    resumes: u64,
    /// Present only when simulating shards.
    common: Option<shards::SharedSimulationState>,
}

/// Runs a simulation. An error means that a node or its runtime could not start, so there is no
/// verdict.
pub fn run(plan: &Plan) -> Result<SimulationResult> {
    // Seed the thread-local randomness that the code under test uses.
    seed_thread(plan.seed);
    let mut simulation = Simulation::begin(plan)?;
    let fault_phase = plan.fault_phase * 1_000;
    while simulation.now < fault_phase {
        simulation.inject_faults()?;
        simulation.step();
        if !simulation.record.violations().is_empty() {
            return Ok(simulation.end(Vec::new()));
        }
    }
    simulation.end_faults()?;
    let mut waits = simulation.settle()?;
    if waits.is_empty() && plan.of == MachineKind::Lists && plan.cuts > 0 {
        waits = match simulation.partition_one_way()? {
            Some(complaint) => vec![complaint],
            None => simulation.settle()?,
        };
    }
    let mut ended = simulation.end(waits);
    if ended.verdict == Verdict::Clean && plan.of == MachineKind::Lists && plan.slow_disks > 0 {
        ended.verdict = elections::check(plan)?;
        ended.seen.faults.insert("election rule checked", 1);
    }
    Ok(ended)
}

impl Simulation {
    fn begin(plan: &Plan) -> Result<Simulation> {
        let mut dice = Dice::new(plan.seed);
        let net = Net::new(Dice::new(dice.roll()));
        let record = Arc::new(Record::default());
        net.set_wires(plan.wires.clone());
        let groups: Vec<GroupId> = (0..=plan.shards).map(GroupId).collect();
        let common = match plan.of {
            MachineKind::Lists => None,
            MachineKind::Shards => Some(shards::SharedSimulationState::new(plan)?),
        };

        let mut skews = Dice::new(plan.seed ^ 0xc10c);
        let mut nodes: BTreeMap<NodeId, Node> = (1..=plan.nodes)
            .map(|id| {
                let drawn = skews.below(2 * plan.skew.unsigned_abs() + 1);
                let skew = drawn.cast_signed() - plan.skew;
                let node = Node::new(id, net.clone(), record.clone(), common.clone(), skew);
                (id, node)
            })
            .collect();

        for group in &groups {
            let voters: Vec<NodeId> = (0..3).map(|n| (group.0 + n) % plan.nodes + 1).collect();
            for voter in &voters {
                if let Some(node) = nodes.get_mut(voter) {
                    let part = Participation::Begins(voters.clone());
                    node.parts.insert(*group, part);
                }
            }
        }

        let mut simulation = Simulation {
            plan: plan.clone(),
            dice,
            operators: Dice::new(plan.seed ^ shards::OPERATOR_SEED_SALT.rotate_left(7)),
            now: 0,
            net,
            record,
            nodes,
            groups,
            clients: (0..plan.clients).map(|_| Client::default()).collect(),
            next_id: 1,
            faults: BTreeMap::new(),
            reopened: BTreeMap::new(),
            moves: moves::Moves::default(),
            nemesis: nemesis::Nemesis::default(),
            publishing: shards::Publisher::new(plan.seed),
            linking: shards::merges::Clients::new(plan.seed),
            batching: shards::batches::Operator::new(plan.seed),
            segmenting: shards::audiences::Clients::new(plan.seed),
            resumes: 0,
            backups: Arc::default(),
            common,
        };

        for id in 1..=plan.nodes {
            simulation.start(id)?;
        }
        Ok(simulation)
    }

    fn start(&mut self, id: NodeId) -> Result<()> {
        let takes = self.plan.write_takes;
        let peers = self.nodes.keys().copied().filter(|other| *other != id).collect();
        match self.nodes.get_mut(&id) {
            Some(node) if !node.is_running() => {
                if self.plan.clock_jumps > 0 {
                    node.clocks.restart(self.now, &mut self.dice);
                }
                node.start(self.now, &mut self.dice, takes, peers)?;
            }
            _ => return Ok(()),
        }
        self.announce(id);
        Ok(())
    }

    fn count(&mut self, fault: &'static str) {
        *self.faults.entry(fault).or_default() += 1;
    }

    /// Delivers messages, makes client calls, and runs each node for one [`STEP_MICROS`].
    fn step(&mut self) {
        let paused: BTreeSet<NodeId> = self
            .nodes
            .values()
            .filter(|n| n.paused_until.is_some_and(|until| until > self.now))
            .map(|n| n.id)
            .collect();

        self.net.deliver(self.now, &paused);
        self.compare_clocks();
        self.start_client_calls();
        self.moves_step();
        self.merges_step();
        self.batches_step();
        self.audiences_step();
        self.deliver_catalog_changes();

        let to = self.now + STEP_MICROS;
        for node in self.nodes.values_mut() {
            if !paused.contains(&node.id) {
                node.step(to);
            }
        }
        self.now = to;

        self.check_closed_groups();
    }

    /// Reopens the groups that closed because of a known race, and reports other unexpected
    /// closures.
    fn check_closed_groups(&mut self) {
        for (node, group, reason) in self.record.take_closed() {
            let expected = self.nodes.get(&node).is_none_or(|n| {
                n.has_failed()
                    || !matches!(
                        n.parts.get(&group),
                        Some(Participation::Begins(_) | Participation::Joins)
                    )
            });
            if expected {
                continue;
            }

            let last = self.reopened.insert((node, group), self.now);
            let rare = last.is_none_or(|last| self.now - last >= MIN_REOPEN_INTERVAL_MICROS);
            if reason.contains(SNAPSHOT_RACE_ERROR) && group != GroupId::CATALOG && rare {
                self.count("closed itself, opened again");
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.reopen_replica(group);
                }
            } else {
                let what = format!("node {node} closed {group} by itself: {reason}");
                self.record.fail(what);
            }
        }
    }

    /// The node that claims to own a group. If several do, the highest term wins.
    fn owner(&self, group: GroupId) -> Option<NodeId> {
        self.nodes
            .values()
            .filter(|n| n.paused_until.is_none())
            .filter_map(|node| {
                let role = node.replica(group)?.group.role().borrow().clone();
                match role {
                    sojourn_cluster::Role::Owner { term, .. } => Some((term, node.id)),
                    _ => None,
                }
            })
            .max()
            .map(|(_, node)| node)
    }

    /// Ends every partition and pause.
    fn reconnect_all(&mut self) {
        self.net.set_cut(BTreeSet::new());
        self.net.set_blocked(BTreeSet::new());
        for node in self.nodes.values_mut() {
            node.paused_until = node.paused_until.map(|_| self.now);
        }
    }

    /// Repairs the network and the disks, and starts every node.
    fn end_faults(&mut self) -> Result<()> {
        self.net.set_wires(LinkQuality::GOOD);
        self.reconnect_all();
        for node in self.nodes.values() {
            node.fail_checkpoints(None);
            node.heal_history();
            node.delay_writes(0);
        }
        if let Some(common) = &self.common {
            common.calm.store(true, std::sync::atomic::Ordering::Relaxed);
        }
        if self.plan.commands > 0 {
            self.resumes =
                shards::RESUMES_PER_CUSTOMER * self.plan.shards * self.customers(self.now);
        }
        self.restart_failed()?;
        for id in 1..=self.plan.nodes {
            self.start(id)?;
        }
        Ok(())
    }

    /// Restarts the nodes that would have exited after a disk error.
    fn restart_failed(&mut self) -> Result<()> {
        let failed: Vec<NodeId> =
            self.nodes.values().filter(|n| n.has_failed()).map(|n| n.id).collect();
        for id in failed {
            if let Some(node) = self.nodes.get_mut(&id) {
                node.crash(&mut self.dice);
            }
            self.start(id)?;
        }
        Ok(())
    }
}
