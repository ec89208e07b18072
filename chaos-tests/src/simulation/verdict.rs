//! Decides whether a simulation has recovered and kept its invariants, and collects its statistics.

use super::record::Answer;
use super::{STEP_MICROS, Simulation, judge, shards};
use sojourn_cluster::GroupId;
use std::collections::{BTreeMap, BTreeSet};

/// How long before the liveness deadline to start checking at every step, in microseconds.
const FINAL_CHECK_WINDOW_MICROS: u64 = 3_000_000;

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
pub struct SimulationResult {
    pub verdict: Verdict,
    pub seen: SimulationCounts,
}

impl Simulation {
    /// Whether to check liveness at this step. With shards, that reads all history, so usually only
    /// one step in twenty is checked. The check needs a moment when no entry is in flight, which
    /// busy clients make rare, so near the deadline every step is checked.
    pub(super) fn should_check_liveness(&self, quiet: u64, until: u64) -> bool {
        let is_sampled = (self.now / STEP_MICROS).is_multiple_of(20)
            || self.now + FINAL_CHECK_WINDOW_MICROS >= until;
        self.common.is_none() || (self.now >= quiet && is_sampled)
    }

    /// Lists the liveness conditions that do not hold yet.
    pub(super) fn unmet_liveness_conditions(&self) -> Vec<String> {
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
        let answered = self.answered_since_faults();

        if waits.is_empty() {
            waits = self.unfinished_work();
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

    /// The groups that have served a write (`true`) or a read (`false`) since the faults ended.
    fn answered_since_faults(&self) -> BTreeSet<(GroupId, bool)> {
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
        answered
    }

    pub(super) fn end(mut self, waits: Vec<String>) -> SimulationResult {
        let calls = self.record.calls();
        let finals: BTreeMap<GroupId, BTreeMap<u64, Vec<u64>>> = self
            .groups
            .iter()
            .filter_map(|group| {
                let owner = self.nodes.get(&self.owner(*group)?)?;
                Some((*group, owner.replica(*group)?.list()?.all()))
            })
            .collect();

        let mut broken = self.record.violations();
        if waits.is_empty() && broken.is_empty() {
            broken.extend(judge::find_violations(&calls, &finals));
            broken.extend(self.merge_violations());
            broken.extend(self.audience_violations());
        }

        let mut fired = 0;
        let mut settled = 0;
        if let Some(common) = &self.common
            && broken.is_empty()
        {
            match self.all_customers(common) {
                Ok(finals) => {
                    (fired, settled) = shards::judge::count_fired_and_settled(&finals);
                    broken.extend(shards::judge::find_violations(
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
        seen.faults.insert("backup restored", self.backups.lock().restored);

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
        SimulationResult { verdict, seen }
    }
}
