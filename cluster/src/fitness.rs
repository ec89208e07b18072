//! Decides whether this node is able to serve as an owner, from the probes that nodes exchange and
//! the state of its disk.
//!
//! Raft only needs the leader to reach its followers, but an owner must also be reachable by the
//! nodes that forward requests to it. A probe and its response both carry their sender's health
//! report, so two nodes know each other's state as long as either can call the other.
//!
//! Link faults are detected by counting probes instead of measuring time. An overloaded or paused
//! machine is slow in both directions, so it is not mistaken for one with a one-way link.

pub(crate) mod disk;
pub(crate) mod pace;
#[cfg(test)]
mod tests;

use crate::id::{GroupId, NodeId};
use sojourn_proto::cluster::Probe;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How often a node probes its peers and checks its disk.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// A node reports that it cannot call a peer after this many failed probes in a row.
const FAILED_PROBES_BEFORE_REPORT: u32 = 2;
/// A failing link counts as one-way once this many consecutive probes have succeeded in the
/// opposite direction.
const PROBES_TO_CONFIRM_ONE_WAY: u32 = 4;
/// A peer's health report expires after this many probe rounds.
const REPORT_EXPIRY_ROUNDS: u32 = 5;
/// A node that has recovered is offered no ownership for this many rounds. Each relapse doubles the
/// number.
const PROBATION_ROUNDS: u32 = 4;
/// The longest probation, in rounds.
const PROBATION_ROUNDS_MAX: u32 = 64;
/// Earlier faults are forgotten after this many healthy rounds.
const HEALTHY_ROUNDS_TO_FORGET_FAULTS: u32 = 120;

/// A node's ability to serve as an owner.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Fitness {
    /// The node cannot talk directly to a majority, because some links work in only one direction
    /// or only through a third node.
    pub cut_off: bool,
    /// A write to the node's disk has been blocked for several seconds.
    pub disk_stalled: bool,
    /// The node's disk or processor is much slower than those of most of its peers.
    pub lagging: bool,
    /// The node has only just recovered. It may stand for election, but no groups should be
    /// transferred to it yet.
    pub on_probation: bool,
}

impl Fitness {
    /// Whether the node is neither impaired nor on probation.
    pub fn is_fit(self) -> bool {
        !self.is_impaired() && !self.on_probation
    }

    /// Whether the node is cut off, is lagging or has a stalled disk.
    pub fn is_impaired(self) -> bool {
        self.cut_off || self.disk_stalled || self.lagging
    }
}

#[derive(Default)]
struct Peer {
    report: Option<Probe>,
    /// Rounds since `report` arrived.
    age: u32,
    is_being_probed: bool,
    /// Failed probes since the last successful one.
    failures: u32,
    /// The number of probes received from the peer while this node could not call it directly.
    only_inbound: u32,
    /// The number of consecutive responses in which the peer reported that it cannot call this node
    /// directly.
    only_outbound: u32,
}

/// What one node knows about its own fitness and that of its peers.
#[derive(Default)]
pub(crate) struct Assessment {
    me: NodeId,
    peers: BTreeMap<NodeId, Peer>,
    fitness: Fitness,
    pace: pace::SlownessTracker,
    healthy_rounds: u32,
    probation_rounds: u32,
    /// The peers that this node reaches only through a third node.
    pub detours: Vec<NodeId>,
    /// The groups that this node could not take over.
    pub cannot_lead: Vec<u64>,
}

impl Assessment {
    pub fn new(me: NodeId) -> Assessment {
        Assessment { me, ..Assessment::default() }
    }

    pub fn fitness(&self) -> Fitness {
        self.fitness
    }

    /// Records the mean time of a round's writes, and how late the round started.
    pub fn record_timings(&mut self, write: Option<Duration>, late: Duration) {
        let peers: Vec<_> = self.peers.keys().map(|node| self.delay_of(*node)).collect();
        self.pace.observe(write, late, &peers);
    }

    fn delay_of(&self, node: NodeId) -> Option<Duration> {
        let report = self.report_of(node)?;
        (report.delay_micros > 0 && !report.disk_stalled)
            .then(|| Duration::from_micros(report.delay_micros.into()))
    }

    /// How long a write takes on the slower of this node and `node`.
    pub fn max_write_delay_with(&self, node: NodeId) -> Duration {
        self.delay_of(node).unwrap_or_default().max(self.pace.delay)
    }

    /// Starts a round, and returns the peers to probe.
    pub fn start_round(&mut self, members: &BTreeSet<NodeId>, disk_stalled: bool) -> Vec<NodeId> {
        self.peers.retain(|node, _| members.contains(node));
        let mut due = Vec::new();
        for node in members.iter().filter(|node| **node != self.me) {
            let peer = self.peers.entry(*node).or_default();
            peer.age = peer.age.saturating_add(1);
            if peer.age > REPORT_EXPIRY_ROUNDS {
                peer.report = None;
                peer.only_inbound = 0;
                peer.only_outbound = 0;
            }
            if !std::mem::replace(&mut peer.is_being_probed, true) {
                due.push(*node);
            }
        }
        self.update_fitness(disk_stalled);
        due
    }

    fn update_fitness(&mut self, disk_stalled: bool) {
        let cut_off = self.is_cut_off(PROBES_TO_CONFIRM_ONE_WAY);
        let lagging = self.pace.lagging.holds;
        let is_impaired = cut_off || disk_stalled || lagging;
        if is_impaired {
            if !self.fitness.is_impaired() {
                self.probation_rounds =
                    (self.probation_rounds * 2).clamp(PROBATION_ROUNDS, PROBATION_ROUNDS_MAX);
            }
            self.healthy_rounds = 0;
        } else if self.healthy_rounds < HEALTHY_ROUNDS_TO_FORGET_FAULTS {
            self.healthy_rounds += 1;
        } else {
            self.probation_rounds = 0;
        }
        self.fitness = Fitness {
            cut_off,
            disk_stalled,
            lagging,
            on_probation: !is_impaired && self.healthy_rounds <= self.probation_rounds,
        };
    }

    /// Whether one-way links leave this node unable to call a majority, or to be called by one. A
    /// link counts as one-way after `confirmations` probes have shown it to be.
    fn is_cut_off(&self, confirmations: u32) -> bool {
        let lacks_majority = |evidence: fn(&Peer) -> u32| {
            let running = self.peers.values().filter(|peer| peer.report.is_some());
            let broken = running.clone().filter(|peer| evidence(peer) >= confirmations).count();
            broken > 0 && !is_majority(1 + running.count() - broken, 1 + self.peers.len())
        };
        lacks_majority(|peer| peer.only_outbound) || lacks_majority(|peer| peer.only_inbound)
    }

    /// Records the response to a probe, or that there was none.
    pub fn record_probe_response(&mut self, node: NodeId, response: Option<Probe>) {
        let Some(peer) = self.peers.get_mut(&node) else {
            return;
        };
        peer.is_being_probed = false;
        let Some(report) = response else {
            peer.failures = peer.failures.saturating_add(1);
            return;
        };
        peer.failures = 0;
        if !self.detours.contains(&node) {
            peer.only_inbound = 0;
        }
        let is_one_way = report.cannot_call.contains(&self.me) || report.detours.contains(&self.me);
        peer.only_outbound = if is_one_way { peer.only_outbound.saturating_add(1) } else { 0 };
        peer.report = Some(report);
        peer.age = 0;
    }

    /// Records a probe from a peer.
    pub fn record_incoming_probe(&mut self, node: NodeId, report: Probe) {
        let Some(peer) = self.peers.get_mut(&node) else {
            return;
        };
        if !report.detours.contains(&self.me) {
            peer.only_outbound = 0;
        }
        // A peer with a stalled disk can stop reading its streams, which says nothing about the
        // link.
        if (peer.failures >= FAILED_PROBES_BEFORE_REPORT && !report.disk_stalled)
            || self.detours.contains(&node)
        {
            peer.only_inbound = peer.only_inbound.saturating_add(1);
        }
        peer.report = Some(report);
        peer.age = 0;
    }

    /// The health report that this node sends in its probes and probe responses.
    pub fn report(&self) -> Probe {
        let peers_where = |is: fn(&Peer) -> bool| -> Vec<NodeId> {
            self.peers.iter().filter(|(_, peer)| is(peer)).map(|(node, _)| *node).collect()
        };
        Probe {
            cannot_call: peers_where(|peer| peer.failures >= FAILED_PROBES_BEFORE_REPORT),
            detours: self.detours.clone(),
            not_called_by: peers_where(|peer| peer.only_outbound >= PROBES_TO_CONFIRM_ONE_WAY),
            cut_off: self.fitness.cut_off,
            disk_stalled: self.fitness.disk_stalled,
            cannot_lead: self.cannot_lead.clone(),
            delay_micros: u32::try_from(self.pace.delay.as_micros()).unwrap_or(u32::MAX),
            slow: self.pace.slow.holds,
            lagging: self.fitness.lagging,
            // Nodes of 0.6.0 read this flag.
            answers_roll_calls: true,
        }
    }

    /// The current reports of this node and its peers.
    pub fn reports(&self) -> BTreeMap<NodeId, Probe> {
        self.peers
            .iter()
            .filter_map(|(node, peer)| Some((*node, peer.report.clone()?)))
            .chain([(self.me, self.report())])
            .collect()
    }

    fn report_of(&self, node: NodeId) -> Option<&Probe> {
        self.peers.get(&node)?.report.as_ref()
    }

    /// Whether `node` has repeatedly reported that it cannot call this one.
    pub fn is_not_called_by(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.only_outbound >= PROBES_TO_CONFIRM_ONE_WAY)
    }

    /// Whether `node` could win an election and commit entries.
    pub fn could_lead(&self, node: NodeId, group: GroupId, voters: &BTreeSet<NodeId>) -> bool {
        let Some(report) = self.report_of(node) else {
            return false;
        };
        let followers = voters.iter().filter(|voter| {
            let is_stalled = if **voter == self.me {
                self.fitness.disk_stalled
            } else {
                self.report_of(**voter).is_some_and(|other| other.disk_stalled)
            };
            !is_stalled && !report.cannot_call.contains(voter)
        });
        !report.cut_off
            && !report.disk_stalled
            && !report.cannot_lead.contains(&group.0)
            && is_majority(followers.count(), voters.len())
    }

    /// Whether this node should stay out of a group's elections, because it is cut off or its disk
    /// has stalled, and another voter could lead. One probe that shows it to be cut off is enough.
    /// Otherwise a node whose address its peers cannot resolve yet could win an election just after
    /// it starts.
    pub fn should_abstain_from_elections(&self, group: GroupId, voters: &BTreeSet<NodeId>) -> bool {
        (self.fitness.disk_stalled || self.is_cut_off(1))
            && voters.iter().any(|voter| self.could_lead(*voter, group, voters))
    }
}

pub(crate) fn is_majority(count: usize, of: usize) -> bool {
    count * 2 > of
}
