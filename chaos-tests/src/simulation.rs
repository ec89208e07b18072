//! Deterministic simulation of a cluster in one process. Each node has its own runtime, clock and disks, and one seed determines
//! everything. A run injects the faults in its plan, ends them, and then requires the cluster to recover.
//!
//! The real `cluster` crate (log, groups, checkpoints, snapshots, membership changes and transfers) runs on simulated disks and a
//! simulated network. It replicates either simple lists ([`machine`]) or the engine's [`shards`]. APIs and forwarding are tested
//! only with real processes.

pub mod clocks;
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

use anyhow::Result;
use machine::Append;
use net::{Net, Wires};
use node::{Node, Part};
use record::{Answer, Record, Request};
use seed::{Of, Plan};
use sojourn_cluster::runtime::seed_thread;
use sojourn_cluster::sim::Dice;
use sojourn_cluster::{EntryKind, GroupId, NodeId, ProposeError};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The length of a step, in microseconds. A message arrives in the next step at the earliest.
const STEP: u64 = 5_000;
/// How long before the liveness deadline to start checking at every step, in microseconds.
const LAST_LOOKS: u64 = 3_000_000;
/// The timeout of a client's call.
const PATIENCE: Duration = Duration::from_millis(1_500);
/// Lists in each group.
const LISTS: u64 = 3;
/// The error with which openraft 0.9 stops a group if its leader is deposed while reading a snapshot. The data is intact, so a
/// node reopens the replica, unless it is the catalog's.
const RACE: &str = "when Read Snapshot(None): replication channel closed";
/// The minimum time between two reopenings of a replica, in microseconds, as in `node/runtime/src/membership/replica_manager.rs`.
const REOPEN_AFTER: u64 = 10_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Clean,
    /// An invariant was violated.
    Safety(Vec<String>),
    /// The cluster did not recover after the faults.
    Liveness(Vec<String>),
}

/// The statistics of a simulation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SimulationCounts {
    /// Appends, signals or commands that were acknowledged.
    pub acknowledged: u64,
    /// Reads that were answered.
    pub reads: u64,
    /// Calls with an unknown outcome.
    pub unknown: u64,
    pub refused: u64,
    /// Resent signals or commands that got their original receipt.
    pub again: u64,
    /// Operator commands that were applied.
    pub commands: u64,
    /// Timers that fired.
    pub fired: u64,
    /// Actions that were settled.
    pub settled: u64,
    /// Faults, by kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// Network messages that were delivered.
    pub delivered: u64,
    /// Network messages that were dropped.
    pub lost: u64,
    /// The simulated duration, in milliseconds.
    pub lasted: u64,
    /// A hash of everything that clients and replicas saw.
    pub digest: u64,
}

/// The result of a simulation.
#[derive(Clone, Debug)]
pub struct Ended {
    pub verdict: Verdict,
    pub seen: SimulationCounts,
}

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
    publishing: shards::Publishing,
    linking: shards::merges::Clients,
    batching: shards::batches::Operator,
    segmenting: shards::audiences::Clients,
    backups: Arc<parking_lot::Mutex<shards::backups::Backups>>,
    /// How many resume commands remain to be sent after the faults.
    resumes: u64,
    /// Present only when simulating shards.
    common: Option<shards::Common>,
}

/// A client that makes one call at a time.
#[derive(Default)]
struct Client {
    /// The call in flight, its node and that node's incarnation.
    calling: Option<(Calling, NodeId, Option<u64>)>,
    /// The earliest time of its next call.
    rests_until: u64,
}

/// The number of a call in flight.
#[derive(Clone, Copy)]
enum Calling {
    List(usize),
    Shard(usize),
}

/// Runs a simulation. An error means that a node or its runtime could not start, so there is no verdict.
pub fn run(plan: &Plan) -> Result<Ended> {
    // Seed the thread-local randomness that the code under test uses.
    seed_thread(plan.seed);
    let mut simulation = Simulation::begin(plan)?;
    let fault_phase = plan.fault_phase * 1_000;
    while simulation.now < fault_phase {
        simulation.go_wrong()?;
        simulation.step();
        if !simulation.record.broken().is_empty() {
            return Ok(simulation.end(Vec::new()));
        }
    }
    simulation.end_faults()?;
    let mut waits = simulation.settle()?;
    if waits.is_empty() && plan.of == Of::Lists && plan.cuts > 0 {
        waits = match simulation.partition_one_way()? {
            Some(complaint) => vec![complaint],
            None => simulation.settle()?,
        };
    }
    let mut ended = simulation.end(waits);
    if ended.verdict == Verdict::Clean && plan.of == Of::Lists && plan.slow_disks > 0 {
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
            Of::Lists => None,
            Of::Shards => Some(shards::Common::new(plan)?),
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
                    let part = Part::Begins(voters.clone());
                    node.parts.insert(*group, part);
                }
            }
        }
        let mut simulation = Simulation {
            plan: plan.clone(),
            dice,
            operators: Dice::new(plan.seed ^ shards::OPERATORS.rotate_left(7)),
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
            publishing: shards::Publishing::new(plan.seed),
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
        match self.nodes.get_mut(&id) {
            Some(node) if !node.runs() => {
                if self.plan.clock_jumps > 0 {
                    node.clocks.restart(self.now, &mut self.dice);
                }
                node.start(self.now, &mut self.dice, takes)?;
            }
            _ => return Ok(()),
        }
        self.announce(id);
        Ok(())
    }

    fn count(&mut self, fault: &'static str) {
        *self.faults.entry(fault).or_default() += 1;
    }

    /// Delivers messages, makes client calls, and runs each node for one [`STEP`].
    fn step(&mut self) {
        let paused: BTreeSet<NodeId> = self
            .nodes
            .values()
            .filter(|n| n.paused_until.is_some_and(|until| until > self.now))
            .map(|n| n.id)
            .collect();
        self.net.deliver(self.now, &paused);
        self.compare_clocks();
        self.call();
        self.moves_step();
        self.merges_step();
        self.batches_step();
        self.audiences_step();
        self.learn();
        let to = self.now + STEP;
        for node in self.nodes.values_mut() {
            if !paused.contains(&node.id) {
                node.step(to);
            }
        }
        self.now = to;
        for (node, group, reason) in self.record.take_closed() {
            let expected = self.nodes.get(&node).is_none_or(|n| {
                n.has_failed()
                    || !matches!(n.parts.get(&group), Some(Part::Begins(_) | Part::Joins))
            });
            if expected {
                continue;
            }
            let last = self.reopened.insert((node, group), self.now);
            let rare = last.is_none_or(|last| self.now - last >= REOPEN_AFTER);
            if reason.contains(RACE) && group != GroupId::CATALOG && rare {
                self.count("closed itself, opened again");
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.open_again(group);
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

    /// Starts a call for each idle client.
    fn call(&mut self) {
        for at in 0..self.clients.len() {
            if let Some((call, node, life)) = self.clients[at].calling {
                let now = self.nodes.get(&node).and_then(Node::life);
                if now.is_some() && now == life && !self.is_over(call) {
                    continue;
                }
                self.clients[at].calling = None;
                self.clients[at].rests_until = self.now + self.dice.below(60_000);
            }
            if self.clients[at].rests_until > self.now {
                continue;
            }
            let group = self.groups[self.dice.below(self.groups.len() as u64) as usize];
            // Usually call the owner, but sometimes a random node, which may be a stale owner.
            let node = match self.owner(group) {
                Some(owner) if !self.dice.once_in(4) => owner,
                _ => 1 + self.dice.below(self.plan.nodes),
            };
            let life = self.nodes.get(&node).and_then(Node::life);
            let call = if self.common.is_some() && group != GroupId::CATALOG {
                self.call_shard(group, node).map(Calling::Shard)
            } else {
                self.call_node(group, node).map(Calling::List)
            };
            self.clients[at].calling = call.map(|call| (call, node, life));
            if self.clients[at].calling.is_none() {
                self.clients[at].rests_until = self.now + self.dice.below(60_000);
            }
        }
    }

    fn is_over(&self, call: Calling) -> bool {
        match (call, &self.common) {
            (Calling::Shard(call), Some(common)) => common.books.is_over(call),
            (Calling::List(call) | Calling::Shard(call), _) => self.record.is_over(call),
        }
    }

    fn call_node(&mut self, group: GroupId, node: NodeId) -> Option<usize> {
        let list = self.dice.below(LISTS);
        let reads = self.dice.once_in(3);
        let node = self.nodes.get(&node)?;
        let replica = node.replica(group)?;
        let lists = replica.list()?.clone();
        let clock = node.clock();
        let record = self.record.clone();
        if reads {
            let call = record.begin(group, node.id, Request::Read { list }, self.now);
            node.spawn(async move {
                let until = Instant::now() + PATIENCE;
                let answer = match replica.group.read_index(until).await {
                    Ok(_) => Answer::List(lists.read(list)),
                    // A read changes nothing, so any error counts as a refusal.
                    Err(_) => Answer::Refused,
                };
                record.end(call, clock(), answer);
            });
            return Some(call);
        }
        let id = self.next_id;
        self.next_id += 1;
        let append = Append { list, id };
        let call = record.begin(group, node.id, Request::Append { list, id }, self.now);
        node.spawn(async move {
            let until = Instant::now() + PATIENCE;
            let proposed = replica
                .group
                .propose(EntryKind::Decisions, append.body(), until)
                .await;
            let answer = match proposed {
                Ok(proposed) => Answer::Appended(proposed.at),
                Err(ProposeError::Unknown { .. }) => Answer::Unknown,
                Err(_) => Answer::Refused,
            };
            record.end(call, clock(), answer);
        });
        Some(call)
    }

    /// Repairs the network and the disks, and starts every node.
    fn end_faults(&mut self) -> Result<()> {
        self.net.set_wires(Wires::GOOD);
        self.net.set_cut(BTreeSet::new());
        self.net.set_blocked(BTreeSet::new());
        for node in self.nodes.values_mut() {
            node.fail_checkpoints(None);
            node.heal_history();
            node.delay_writes(0);
            node.paused_until = node.paused_until.map(|_| self.now);
        }
        if let Some(common) = &self.common {
            common
                .calm
                .store(true, std::sync::atomic::Ordering::Relaxed);
        }
        if self.plan.commands > 0 {
            self.resumes = shards::RESUMES * self.plan.shards * self.customers(self.now);
        }
        self.restart_failed()?;
        for id in 1..=self.plan.nodes {
            self.start(id)?;
        }
        Ok(())
    }

    /// Restarts the nodes that would have exited after a disk error.
    fn restart_failed(&mut self) -> Result<()> {
        let failed: Vec<NodeId> = self
            .nodes
            .values()
            .filter(|n| n.has_failed())
            .map(|n| n.id)
            .collect();
        for id in failed {
            if let Some(node) = self.nodes.get_mut(&id) {
                node.crash(&mut self.dice);
            }
            self.start(id)?;
        }
        Ok(())
    }

    /// Whether to check liveness at this step. With shards, that reads all history, so usually only one step in twenty is
    /// checked. The check needs a moment when no entry is in flight, which busy clients make rare, so near the deadline every
    /// step is checked.
    fn looks(&self, quiet: u64, until: u64) -> bool {
        let is_sampled = (self.now / STEP).is_multiple_of(20) || self.now + LAST_LOOKS >= until;
        self.common.is_none() || (self.now >= quiet && is_sampled)
    }

    /// Lists the liveness conditions that do not hold yet.
    fn waits_for(&self) -> Vec<String> {
        let mut waits = Vec::new();
        for group in &self.groups {
            let Some(owner) = self.owner(*group) else {
                waits.push(format!("no node owns {group}"));
                continue;
            };
            let Some(replica) = self.nodes.get(&owner).and_then(|n| n.replica(*group)) else {
                continue;
            };
            let members = replica.group.members();
            if members.changing {
                waits.push(format!("the voters of {group} are between two sets"));
            }
            let applied = *replica.group.applied().borrow();
            let all = replica.hash();
            for member in members.voters.iter().chain(&members.learners) {
                let theirs = self.nodes.get(member).and_then(|n| n.replica(*group));
                let there = theirs.as_ref().and_then(|r| *r.group.applied().borrow());
                if there != applied {
                    waits.push(format!(
                        "node {member} has {group} up to {there:?}, its owner {owner} up to {applied:?}"
                    ));
                } else if theirs.is_some_and(|r| r.hash() != all) {
                    self.record.fail(format!(
                        "same prefix, same state: node {member} and node {owner} differ in {group} at {applied:?}"
                    ));
                }
            }
        }
        // Each group must have served a write and a read since the faults ended.
        let since = self.plan.fault_phase * 1_000;
        let mut answered: BTreeSet<(GroupId, bool)> = BTreeSet::new();
        for call in self.record.calls() {
            match call.answer {
                Some((_, Answer::Appended(_))) if call.begun >= since => {
                    answered.insert((call.group, true));
                }
                Some((_, Answer::List(_))) if call.begun >= since => {
                    answered.insert((call.group, false));
                }
                _ => {}
            }
        }
        if let Some(common) = &self.common {
            for call in common.books.calls() {
                use shards::books::Answer;
                match call.answer {
                    Some((_, Answer::Receipt { .. })) if call.begun >= since => {
                        answered.insert((call.group, true));
                    }
                    Some((_, Answer::Seen(_))) if call.begun >= since => {
                        answered.insert((call.group, false));
                    }
                    _ => {}
                }
            }
        }
        if waits.is_empty() {
            waits = self.left_to_do();
        }
        for group in &self.groups {
            for (append, what) in [(true, "append"), (false, "read")] {
                if !answered.contains(&(*group, append)) {
                    waits.push(format!("no {what} of {group} was answered since"));
                }
            }
        }
        waits
    }

    fn end(mut self, waits: Vec<String>) -> Ended {
        let calls = self.record.calls();
        let finals: BTreeMap<GroupId, BTreeMap<u64, Vec<u64>>> = self
            .groups
            .iter()
            .filter_map(|group| {
                let owner = self.nodes.get(&self.owner(*group)?)?;
                Some((*group, owner.replica(*group)?.list()?.all()))
            })
            .collect();
        let mut broken = self.record.broken();
        if waits.is_empty() && broken.is_empty() {
            broken.extend(judge::judge(&calls, &finals));
            broken.extend(self.judge_merges());
            broken.extend(self.judge_audiences());
        }
        let (mut fired, mut settled) = (0, 0);
        if let Some(common) = &self.common
            && broken.is_empty()
        {
            match self.all_customers(common) {
                Ok(finals) => {
                    (fired, settled) = shards::judge::count(&finals);
                    broken.extend(shards::judge::judge(
                        &common.books,
                        &finals,
                        &self.bounds(),
                        waits.is_empty(),
                    ));
                }
                Err(why) => broken.push(format!("history can be read: {why}")),
            }
        }
        let (delivered, lost) = self.net.counts();
        let digest = self.record.digest();
        let digest = match &self.common {
            Some(common) => common.books.digest(digest),
            None => digest,
        };
        let mut seen = SimulationCounts {
            faults: self.faults,
            delivered,
            lost,
            lasted: self.now / 1_000,
            digest,
            fired,
            settled,
            ..SimulationCounts::default()
        };
        seen.faults
            .insert("backup restored", self.backups.lock().restored);
        for call in &calls {
            match &call.answer {
                Some((_, Answer::Appended(_))) => seen.acknowledged += 1,
                Some((_, Answer::List(_))) => seen.reads += 1,
                Some((_, Answer::Refused)) => seen.refused += 1,
                Some((_, Answer::Unknown)) | None => seen.unknown += 1,
            }
        }
        for call in self.common.iter().flat_map(|c| c.books.calls()) {
            use shards::books::Answer;
            match &call.answer {
                Some((_, Answer::Receipt { again, .. })) => {
                    seen.acknowledged += 1;
                    seen.again += u64::from(*again);
                    seen.commands += u64::from(call.by_hand && !*again);
                }
                Some((_, Answer::Seen(_) | Answer::NoCustomer)) => seen.reads += 1,
                Some((_, Answer::Refused)) => seen.refused += 1,
                Some((_, Answer::Unknown)) | None => seen.unknown += 1,
            }
        }
        let verdict = if !broken.is_empty() {
            Verdict::Safety(broken)
        } else if !waits.is_empty() {
            Verdict::Liveness(waits)
        } else {
            Verdict::Clean
        };
        Ended { verdict, seen }
    }
}
