//! Injects and repairs faults during a simulation's fault phase.

use super::Simulation;
use super::seed::Rate;
use super::{STEP_MICROS, node::Node};
use anyhow::Result;
use sojourn_cluster::NodeId;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// The longest freeze that must cause no election, in microseconds.
pub(super) const MAX_SHORT_FREEZE_MICROS: u64 = 1_500_000;

/// The active faults.
#[derive(Default)]
pub(super) struct Nemesis {
    /// The crashed nodes, with their restart times.
    down: Vec<(u64, NodeId)>,
    cut_until: Option<u64>,
    stores_until: Option<u64>,
    slow_until: Option<u64>,
    /// The node that is recovering from damage to its disk.
    pub(super) damaged: Option<NodeId>,
}

impl Simulation {
    fn should_inject(&mut self, rate: Rate) -> bool {
        rate > 0 && self.dice.below(rate * 1_000) < STEP_MICROS
    }

    /// Like [`Simulation::should_inject`], for a fault that takes a node away from its peers.
    fn should_inject_outage(&mut self, rate: Rate) -> bool {
        !self.is_recovering_from_damage() && self.should_inject(rate)
    }

    pub(super) fn random_node(&mut self) -> NodeId {
        1 + self.dice.below(self.plan.nodes)
    }

    /// Crashes a node if it is running, and schedules its restart.
    pub(super) fn cut_power(&mut self, id: NodeId, kind: &'static str) {
        if let Some(node) = self.nodes.get_mut(&id).filter(|node| node.is_running()) {
            node.crash(&mut self.dice);
            let away = [50, 500, 3_000][self.dice.below(3) as usize] * 1_000;
            let until = self.now + 1 + self.dice.below(away);
            self.nemesis.down.push((until, id));
            self.count(kind);
        }
    }

    /// Pauses a running node for this many microseconds.
    pub(super) fn pause(&mut self, id: NodeId, micros: u64, kind: &'static str) {
        let node = self.nodes.get_mut(&id);
        if let Some(node) = node.filter(|node| node.is_running() && node.paused_until.is_none()) {
            node.paused_until = Some(self.now + micros);
            self.count(kind);
        }
    }

    /// Repairs the faults that have expired, and randomly injects new ones.
    pub(super) fn inject_faults(&mut self) -> Result<()> {
        let now = self.now;
        let (back, down) = std::mem::take(&mut self.nemesis.down)
            .into_iter()
            .partition::<Vec<_>, _>(|(until, _)| *until <= now);
        self.nemesis.down = down;
        for (_, id) in back {
            self.start(id)?;
        }
        self.restart_failed()?;

        self.inject_crashes_and_pauses();
        self.inject_slow_disks(now);
        self.inject_partition(now);
        self.inject_store_failures(now);

        if self.should_inject(self.plan.transfers) {
            self.transfer();
        }
        if self.should_inject(self.plan.moves) {
            self.begin_move();
        }
        if self.should_inject_outage(self.plan.losses) {
            let id = self.random_node();
            self.lose_disk(id);
        }
        if self.should_inject_outage(self.plan.damage) {
            self.damage_disk();
        }
        if self.should_inject(self.plan.backups) {
            self.back_up();
        }
        self.hand_over_if_impaired();
        if self.should_inject(self.plan.clock_jumps) {
            self.jump_clock();
        }
        self.publish();
        Ok(())
    }

    fn inject_crashes_and_pauses(&mut self) {
        if self.should_inject_outage(self.plan.crashes) {
            let id = self.random_node();
            self.cut_power(id, "power cut");
        }
        if self.should_inject_outage(self.plan.stands) {
            let id = self.random_node();
            let micros = 200_000 + self.dice.below(4_000_000);
            self.pause(id, micros, "paused");
        }
        if self.should_inject_outage(self.plan.freezes) {
            let id = self.random_node();
            let micros = self.dice.below(MAX_SHORT_FREEZE_MICROS);
            self.pause(id, micros, "frozen briefly");
        }
    }

    /// Ends the current slowdown when it is due, and may slow one disk or all of them.
    fn inject_slow_disks(&mut self, now: u64) {
        if self.nemesis.slow_until.take_if(|until| *until <= now).is_some() {
            self.nodes.values().for_each(|node| node.delay_writes(0));
        }
        if self.nemesis.slow_until.is_none() && self.should_inject(self.plan.slow_disks) {
            let one = self.random_node();
            let all = self.dice.once_in(2);
            for node in self.nodes.values().filter(|node| all || node.id == one) {
                let most = if self.dice.once_in(4) { 2_900_000 } else { 900_000 };
                node.delay_writes(100_000 + self.dice.below(most));
            }
            self.nemesis.slow_until = Some(now + 500_000 + self.dice.below(8_000_000));
            self.count("disks slowed");
        }
    }

    /// Heals the current partition when it is due, and may start another.
    fn inject_partition(&mut self, now: u64) {
        if self.nemesis.cut_until.is_some_and(|until| until <= now) {
            self.nemesis.cut_until = None;
            self.net.set_cut(BTreeSet::new());
            self.net.set_blocked(BTreeSet::new());
        }
        if self.nemesis.cut_until.is_none() && self.should_inject_outage(self.plan.cuts) {
            let cut = self.random_partition();
            if self.dice.once_in(3) {
                self.net.set_blocked(cut.into_iter().map(|(from, to)| (to, from)).collect());
                self.count("calls blocked");
            } else {
                self.net.set_cut(cut);
            }
            self.nemesis.cut_until = Some(now + 300_000 + self.dice.below(6_000_000));
            self.count("wires cut");
        }
    }

    /// May make a log, history store or checkpoint store fail, and repairs checkpoint stores when
    /// due.
    fn inject_store_failures(&mut self, now: u64) {
        if self.should_inject_outage(self.plan.disks) {
            let id = self.random_node();
            let after = self.dice.below(30);
            if let Some(node) = self.nodes.get(&id) {
                node.fail_log(after);
                self.count("log refused");
            }
        }
        if self.should_inject_outage(self.plan.histories) {
            let id = self.random_node();
            let after = self.dice.below(40);
            if let Some(node) = self.nodes.get(&id) {
                node.fail_history(after);
                self.count("history refused");
            }
        }
        if self.nemesis.stores_until.is_some_and(|until| until <= now) {
            self.nemesis.stores_until = None;
            self.nodes.values().for_each(|n| n.fail_checkpoints(None));
        }
        if self.nemesis.stores_until.is_none() && self.should_inject(self.plan.stores) {
            let id = self.random_node();
            let after = self.dice.below(20);
            if let Some(node) = self.nodes.get(&id) {
                node.fail_checkpoints(Some(after));
            }
            self.nemesis.stores_until = Some(now + self.dice.below(3_000_000));
            self.count("checkpoints refused");
        }
    }

    /// Runs without faults until the cluster has recovered. Returns the conditions that are still
    /// unmet at the deadline.
    pub(super) fn settle(&mut self) -> Result<Vec<String>> {
        let until = self.now + self.plan.calm * 1_000;
        let quiet = self.now + self.plan.quiet * 1_000;
        loop {
            if self.should_check_liveness(quiet, until) {
                let waits = self.unmet_liveness_conditions();
                if waits.is_empty() || self.now >= until {
                    return Ok(waits);
                }
            }
            self.step();
            self.restart_failed()?;
        }
    }

    /// Picks a random partition: a split, an isolated node, a one-way cut, or two sides bridged by
    /// one node.
    fn random_partition(&mut self) -> BTreeSet<(NodeId, NodeId)> {
        let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
        let kind = self.dice.below(4);
        let one = self.random_node();
        let other = self.random_node();
        let left: BTreeSet<NodeId> = ids.iter().filter(|_| self.dice.once_in(2)).copied().collect();
        let mut cut = BTreeSet::new();
        for from in &ids {
            for to in &ids {
                let apart = match kind {
                    0 => left.contains(from) != left.contains(to),
                    1 => (*from == one) != (*to == one),
                    2 => *from == one && *to != one,
                    _ => {
                        let bridge = *from == other || *to == other;
                        !bridge && left.contains(from) != left.contains(to)
                    }
                };
                if apart {
                    cut.insert((*from, *to));
                }
            }
        }
        cut
    }

    /// Asks an owner to hand over to a random node, even an unsuitable one.
    fn transfer(&mut self) {
        let group = self.groups[self.dice.below(self.groups.len() as u64) as usize];
        let heir = self.random_node();
        let Some(owner) = self.owner(group) else {
            return;
        };
        let within = Duration::from_millis(200 + self.dice.below(3_000));
        let owner = self.nodes.get(&owner);
        let replica = owner.and_then(|n: &Node| Some((n, n.replica(group)?)));
        if let Some((node, replica)) = replica {
            node.spawn(async move {
                // Success, refusal and timeout are all acceptable.
                drop(replica.group.transfer_to(heir, Instant::now() + within).await);
            });
            self.count("handed over");
        }
    }
}
