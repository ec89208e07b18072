//! Checks that elections happen only when needed. An owner must keep its groups during a brief
//! freeze or when all disks are slow, and must be replaced promptly when it fails.

use super::nemesis::MAX_SHORT_FREEZE_MICROS;
use super::net::LinkQuality;
use super::seed::Plan;
use super::{Simulation, Verdict};
use anyhow::{Context, Result, ensure};
use sojourn_cluster::{GroupId, NodeId, Role};

const SECOND: u64 = 1_000_000;
const SLOW_WRITE_MICROS: u64 = 500_000;

/// Runs the check with the nodes and clients of `plan`. Seven consecutive seeds cover every way of
/// losing an owner.
pub fn check(plan: &Plan) -> Result<Verdict> {
    let mut simulation =
        Simulation::begin(&Plan { wires: LinkQuality::GOOD, fault_phase: 0, ..plan.clone() })?;
    let mut waits = simulation.settle()?;
    let checked = simulation.keep_owners().and_then(|()| simulation.replace_owner());
    waits.extend(checked.err().map(|error| format!("election rule: {error}")));
    simulation.net.set_stuck(None);
    simulation.end_faults()?;
    waits.extend(simulation.settle()?);
    Ok(simulation.end(waits).verdict)
}

impl Simulation {
    fn run_for(&mut self, micros: u64) {
        let until = self.now + micros;
        while self.now < until {
            self.hand_over_if_impaired();
            self.step();
        }
    }

    fn delay_all_writes(&self, micros: u64) {
        self.nodes.values().for_each(|node| node.delay_writes(micros));
    }

    /// Every replica's term and role. An owner's role includes its epoch, so even a brief loss of
    /// ownership shows.
    fn roles(&self, groups: &[GroupId]) -> Vec<(u64, Role)> {
        groups
            .iter()
            .flat_map(|id| self.nodes.values().filter_map(|node| node.replica(*id)))
            .map(|replica| (replica.group.term(), replica.group.role().borrow().clone()))
            .collect()
    }

    fn keep_owners(&mut self) -> Result<()> {
        let before = self.roles(&self.groups);
        let frozen = 1 + self.dice.below(self.plan.nodes);
        self.pause(frozen, MAX_SHORT_FREEZE_MICROS, "frozen briefly");
        self.run_for(MAX_SHORT_FREEZE_MICROS + SECOND);
        ensure!(
            self.roles(&self.groups) == before,
            "a short freeze of node {frozen} changed an owner"
        );
        self.delay_all_writes(SLOW_WRITE_MICROS);
        self.run_for(6 * SECOND);
        self.delay_all_writes(0);
        self.run_for(2 * SECOND);
        ensure!(self.roles(&self.groups) == before, "slow disks changed an owner");
        Ok(())
    }

    /// Injects the fault that the seed selects. Returns the fault's name, and how many seconds the
    /// other nodes have to take over.
    fn disable(&mut self, victim: NodeId) -> Result<(&'static str, u64)> {
        let node = self.nodes.get_mut(&victim).context("no such node")?;
        Ok(match self.plan.seed % 7 {
            0 => {
                node.crash(&mut self.dice);
                ("a crash", 2)
            }
            1 => {
                node.crash(&mut self.dice);
                self.delay_all_writes(SLOW_WRITE_MICROS);
                ("a crash among slow disks", 15)
            }
            2 => {
                node.paused_until = Some(u64::MAX);
                ("a long freeze", 5)
            }
            3 => {
                let links =
                    self.nodes.keys().flat_map(|other| [(victim, *other), (*other, victim)]);
                self.net.set_cut(links.collect());
                ("a partition", 5)
            }
            4 => {
                self.net.set_stuck(Some(victim));
                ("a stuck leader", 13)
            }
            5 => {
                node.delay_writes(7 * SECOND);
                ("a stalled disk", 6)
            }
            _ => {
                node.delay_writes(SLOW_WRITE_MICROS);
                ("one slow disk", 20)
            }
        })
    }

    fn replace_owner(&mut self) -> Result<()> {
        let victim = self.owner(GroupId::CATALOG).context("no owner")?;
        let (owned, others): (Vec<GroupId>, Vec<GroupId>) =
            self.groups.iter().partition(|id| self.owner(**id) == Some(victim));
        let before = self.roles(&others);

        let (fault, seconds) = self.disable(victim)?;
        let deadline = self.now + seconds * SECOND;
        while let Some(group) =
            owned.iter().find(|id| self.owner(**id).is_none_or(|owner| owner == victim))
        {
            ensure!(
                self.now < deadline,
                "nobody took {group} from node {victim} within {seconds} s of {fault}"
            );
            self.run_for(1);
        }
        ensure!(
            !matches!(fault, "a partition" | "a stuck leader")
                || !owned.iter().any(|id| self.nodes[&victim].owns(*id)),
            "node {victim} still acts as an owner after {fault}"
        );

        self.net.set_stuck(None);
        self.end_faults()?;
        self.run_for(5 * SECOND);
        ensure!(
            self.roles(&others) == before,
            "node {victim} disturbed another owner after {fault}"
        );
        Ok(())
    }
}
