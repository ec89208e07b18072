//! Derives the order of steps from the sequence in which customers first take them.
//!
//! The steps that most conversions pass are placed first, and each of the others is inserted where
//! it agrees best with those. In doubt a step goes early, because a step that wrongly counts as
//! further hides a loss and ends a nudge.

use super::{FirstVisits, first_visits};
use crate::report::merge::merge_fields;
use crate::report::{QueryScope, matching_activity_mask};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The most steps in a derived order. It keeps those that the most conversions pass.
const MAX_DERIVED_STEPS: usize = 60;
/// A step is a dead end if its conversion rate is this many times lower than that of all paths.
const DEAD_END_FACTOR: u128 = 10;
/// A step that this share of the conversions pass still lies ahead of those who have not taken it.
const REQUIRED_STEP_PERCENT: u64 = 80;
/// How many cases that agree with a later position are needed to outweigh one that contradicts it.
const CONTRADICTION_WEIGHT: i128 = 2;

/// Signals that follow from any campaign, a nudge included, whatever the customer was doing.
const CAMPAIGN_SIGNAL_TYPES: [&str; 4] =
    ["audience.enrolled", "email.sent", "email.opened", "email.clicked"];

#[derive(Default)]
pub(super) struct OrderEvidence {
    visits: FirstVisits,
    campaign_steps: BTreeSet<String>,
    has_campaign_goal: bool,
}
merge_fields!(OrderEvidence { visits, campaign_steps, has_campaign_goal });

impl OrderEvidence {
    pub fn new(scope: QueryScope<'_>) -> OrderEvidence {
        let log = scope.log;
        let goals = scope.goals();
        let mut evidence =
            OrderEvidence { visits: first_visits(scope, &|_| false), ..OrderEvidence::default() };

        let mask = matching_activity_mask(log, &CAMPAIGN_SIGNAL_TYPES.map(str::to_owned));
        for (activity, _) in (0..).zip(mask).filter(|(_, is_campaign)| *is_campaign) {
            evidence.campaign_steps.insert(log.name(activity).to_owned());
            evidence.has_campaign_goal |= goals.iter().any(|goals| goals.contains(activity));
        }
        evidence
    }
}

pub(super) struct DerivedOrder {
    pub steps: Vec<String>,
    pub dead_ends: BTreeSet<String>,
}

/// How many cases took a step before any goal, and how many of those converted.
#[derive(Clone, Copy, Default)]
struct Reach {
    cases: u64,
    converted: u64,
}

impl Reach {
    fn is_dead_end(self, all: Reach) -> bool {
        u128::from(self.converted) * u128::from(all.cases) * DEAD_END_FACTOR
            < u128::from(all.converted) * u128::from(self.cases)
    }

    fn is_required(self, all: Reach) -> bool {
        all.converted > 0 && self.converted * 100 >= all.converted * REQUIRED_STEP_PERCENT
    }
}

impl DerivedOrder {
    pub fn new(evidence: OrderEvidence) -> DerivedOrder {
        let OrderEvidence { visits, campaign_steps, has_campaign_goal } = evidence;
        let names = visits.names();
        let (all, reach) = count_reach(&visits);

        let taken = (0..names.len()).filter(|step| reach[*step].cases > 0);
        let (dead_ends, mut candidates): (Vec<usize>, Vec<usize>) =
            taken.partition(|step| reach[*step].is_dead_end(all));
        candidates.sort_by_key(|step| {
            (Reverse(reach[*step].converted), Reverse(reach[*step].cases), &names[*step])
        });
        candidates.truncate(MAX_DERIVED_STEPS);

        let precedes = count_precedence(&visits, &candidates);
        let candidate_reach = Vec::from_iter(candidates.iter().map(|step| reach[*step]));
        let sorted = insert_in_turn(&precedes, &candidate_reach, all);
        let mut steps = Vec::from_iter(sorted.iter().map(|at| names[candidates[*at]].to_string()));
        if !has_campaign_goal {
            // Getting or opening an email is no progress from any other step.
            steps.sort_by_key(|step| !campaign_steps.contains(step));
        }

        let dead_ends = dead_ends.iter().map(|step| names[*step].to_string()).collect();
        DerivedOrder { steps, dead_ends }
    }
}

/// The totals of all cases, and those of each step.
fn count_reach(visits: &FirstVisits) -> (Reach, Vec<Reach>) {
    let mut all = Reach::default();
    let mut steps = vec![Reach::default(); visits.names().len()];
    for (path, outcomes) in visits.paths().filter(|(path, _)| !path.is_empty()) {
        all.cases += outcomes.cases;
        all.converted += outcomes.converted;
        for step in path {
            steps[*step as usize].cases += outcomes.cases;
            steps[*step as usize].converted += outcomes.converted;
        }
    }
    (all, steps)
}

/// For each pair of candidates, the cases that took the first before the second.
fn count_precedence(visits: &FirstVisits, candidates: &[usize]) -> Vec<Vec<u64>> {
    let mut indices = vec![None; visits.names().len()];
    for (index, step) in candidates.iter().enumerate() {
        indices[*step] = Some(index);
    }

    let mut precedes = vec![vec![0; candidates.len()]; candidates.len()];
    for (path, outcomes) in visits.paths() {
        let taken: Vec<usize> = path.iter().filter_map(|step| indices[*step as usize]).collect();
        for (at, earlier) in taken.iter().enumerate() {
            for later in &taken[at + 1..] {
                precedes[*earlier][*later] += outcomes.cases;
            }
        }
    }
    precedes
}

/// Returns the candidates' indices in their order. Each goes to the earliest of its best positions.
fn insert_in_turn(precedes: &[Vec<u64>], reach: &[Reach], all: Reach) -> Vec<usize> {
    let support_for_following = |step: usize, other: usize| {
        let after = i128::from(precedes[other][step]);
        let before = i128::from(precedes[step][other]);
        let without = i128::from(reach[step].cases) - after - before;
        let still_ahead = if reach[other].is_required(all) { without } else { 0 };
        after - CONTRADICTION_WEIGHT * before - still_ahead
    };

    let mut sorted: Vec<usize> = Vec::new();
    for step in 0..reach.len() {
        let mut support = 0;
        let mut best_support = 0;
        let mut best_position = 0;
        for (at, other) in sorted.iter().enumerate() {
            support += support_for_following(step, *other);
            if support > best_support {
                best_support = support;
                best_position = at + 1;
            }
        }
        sorted.insert(best_position, step);
    }
    sorted
}
