//! Converts customers' assignments to split groups, the groups' counters, and experiment reports.

use sojourn_journey::data::time::Time;
use sojourn_journey::executions::split::{
    Assignment, Assignments, CONVERTED_OUTCOME, ExperimentTarget, GroupAssignment,
};
use sojourn_journey::reports::experiment::{
    Difference, GroupResult, PeriodResults, SuccessMeasure,
};
use sojourn_journey::reports::tally::{GroupTally, SplitTally};
use sojourn_proto::{stored, v1};

pub(super) fn assigned_to_proto(assigned: &GroupAssignment) -> v1::event::Assigned {
    v1::event::Assigned {
        split: assigned.split.clone(),
        group: assigned.group.clone(),
        version: assigned.version,
        counted: assigned.counted,
        target: assigned.target.as_ref().map(|target| v1::event::assigned::Target {
            stage: target.stage.clone(),
            from: target.from.0,
            until: target.until.map(|until| until.0),
        }),
        credited: assigned.credited,
    }
}

pub(super) fn assigned_from_proto(assigned: v1::event::Assigned) -> GroupAssignment {
    GroupAssignment {
        split: assigned.split,
        group: assigned.group,
        version: assigned.version,
        counted: assigned.counted,
        target: assigned.target.map(|target| ExperimentTarget {
            stage: target.stage,
            from: Time(target.from),
            until: target.until.map(Time),
        }),
        credited: assigned.credited,
    }
}

pub(super) fn assignments_to_proto(assignments: &Assignments) -> Vec<stored::Assignment> {
    assignments
        .iter()
        .map(|((journey, split), one)| stored::Assignment {
            journey: journey.clone(),
            split: split.clone(),
            group: one.group.clone(),
            version: one.version,
            at: one.at.0,
            counted: one.counted,
            merges_across: one.merges_across,
        })
        .collect()
}

pub(super) fn assignments_from_proto(stored: Vec<stored::Assignment>) -> Assignments {
    let convert = |one: stored::Assignment| {
        let assignment = Assignment {
            group: one.group,
            version: one.version,
            at: Time(one.at),
            counted: one.counted,
            merges_across: one.merges_across,
        };
        ((one.journey, one.split), assignment)
    };
    stored.into_iter().map(convert).collect()
}

pub(super) fn counter_to_proto((split, counts): (&String, &SplitTally)) -> stored::SplitCounter {
    let groups = counts.groups.iter().map(|(group, counts)| stored::GroupCounter {
        group: group.clone(),
        customers: counts.customers,
        goals: counts.goals,
        targeted: counts.targeted,
    });
    stored::SplitCounter {
        split: split.clone(),
        groups: groups.collect(),
        merges_across: counts.merges_across,
    }
}

pub(super) fn counter_from_proto(stored: stored::SplitCounter) -> (String, SplitTally) {
    let groups = stored.groups.into_iter().map(|one| {
        let counts =
            GroupTally { customers: one.customers, goals: one.goals, targeted: one.targeted };
        (one.group, counts)
    });
    let counts = SplitTally { groups: groups.collect(), merges_across: stored.merges_across };
    (stored.split, counts)
}

/// Converts one period of an experiment. The caller fills in what the catalog knows about its
/// versions.
pub fn period_to_proto(period: PeriodResults) -> v1::ExperimentPeriod {
    let (goal, outcome) = match period.measure {
        SuccessMeasure::Goal { stage, .. } => (stage, ""),
        SuccessMeasure::Converted => (String::new(), CONVERTED_OUTCOME),
        SuccessMeasure::Signal { .. } | SuccessMeasure::Nothing => (String::new(), ""),
    };
    v1::ExperimentPeriod {
        goal,
        outcome: outcome.to_owned(),
        versions: period.versions,
        groups: period.groups.into_iter().map(group_to_proto).collect(),
        winner: period.winner.unwrap_or_default(),
        sample_mismatch: period.sample_mismatch,
        merges_across: period.merges_across,
        ..Default::default()
    }
}

/// Converts the results of one group.
pub fn group_to_proto(group: GroupResult) -> v1::ExperimentGroup {
    let GroupTally { customers, goals, .. } = group.counts;
    v1::ExperimentGroup {
        group: group.name,
        share: group.share,
        holdout: group.holdout,
        baseline: group.baseline,
        customers,
        goals,
        rate: (customers > 0).then(|| goals as f64 / customers as f64),
        difference: group.difference.map(difference_to_proto),
    }
}

/// Converts the comparison of a group with its baseline.
pub fn difference_to_proto(difference: Difference) -> v1::ExperimentDifference {
    v1::ExperimentDifference {
        estimate: difference.estimate,
        low: difference.low,
        high: difference.high,
        significant: difference.significant,
    }
}
