//! Split stages, and the record of which group each customer belongs to.

use crate::customers::customer::Customer;
use crate::data::draw::DRAW_BUCKETS;
use crate::data::time::{Span, Time};
use crate::executions::event::{Event, EventKind};
use crate::language::compiled::CompiledJourney;
use crate::limits;
use std::collections::BTreeMap;

/// Divides customers between groups, which lead to stages or are the versions of an email. A
/// customer leaves a split stage in the decision that enters it.
#[derive(Debug)]
pub struct Split {
    /// The experiment's name, which is unique within the journey.
    pub name: String,
    /// The groups, in the author's order. Their shares add up to [`DRAW_BUCKETS`].
    pub groups: Vec<Group>,
    /// The metrics that the experiment's report compares between groups, in addition to the goal.
    pub metrics: Vec<Metric>,
}

/// A sum or count of each customer's signals since they were assigned to a group. Only reports
/// evaluate it.
#[derive(Clone, Debug)]
pub struct Metric {
    /// The metric's name, which is unique within the split.
    pub title: String,
    /// The signal types that count.
    pub on: Vec<String>,
    /// The source of a condition on the signal.
    pub condition: Option<String>,
    /// The source of the expression for a signal's amount. Without it, each signal counts as 1.
    pub sum: Option<String>,
    /// How long after the assignment signals count, parsed and as written.
    pub within: Option<(Span, String)>,
    /// Whether a lower mean is the better one, as for refunds.
    pub lower_is_better: bool,
}

/// One group of a split.
#[derive(Debug)]
pub struct Group {
    /// The group's place, such as `stage/choose/split/0`, or that of its email.
    pub place: String,
    pub name: String,
    /// The group's share of new customers, in hundredths of a percent.
    pub share: u32,
    /// The number of the stage that the group leads to. The version of an email moves nobody.
    pub to: usize,
    /// Whether this is the holdout (control) group.
    pub holdout: bool,
}

impl Group {
    /// The share as a percentage.
    pub fn percent(&self) -> f64 {
        f64::from(self.share) * 100.0 / f64::from(DRAW_BUCKETS)
    }

    /// A label such as `control 20% (holdout)`.
    pub fn describe(&self) -> String {
        let holdout = if self.holdout { " (holdout)" } else { "" };
        format!("{} {}%{holdout}", self.name, self.percent())
    }
}

impl Split {
    /// The groups whose share is above 0.
    pub fn open_groups(&self) -> impl Iterator<Item = &Group> {
        self.groups.iter().filter(|group| group.share > 0)
    }

    /// The group that the others are compared with: the holdout, or else the first group. Groups
    /// with a share of 0 are skipped.
    pub fn baseline(&self) -> Option<&Group> {
        let holdout = self.open_groups().find(|group| group.holdout);
        holdout.or_else(|| self.open_groups().next())
    }

    /// The group for a customer's pseudo-random number, which is below [`DRAW_BUCKETS`].
    pub fn group_for(&self, drawn: u32) -> Option<&Group> {
        let mut end = 0;
        self.groups.iter().find(|group| {
            end += group.share;
            drawn < end
        })
    }
}

impl CompiledJourney {
    /// Sets the workspace, whose name is part of the hash that assigns customers to groups.
    #[must_use]
    pub fn in_workspace(mut self, workspace: &str) -> CompiledJourney {
        workspace.clone_into(&mut self.workspace);
        if let Some(outline) = &mut self.base.journey {
            workspace.clone_into(&mut std::sync::Arc::make_mut(outline).workspace);
        }
        self
    }

    /// The journey's splits, in the order of their stages, and then those of its tested emails.
    pub fn splits(&self) -> impl Iterator<Item = &Split> {
        self.stages.iter().filter_map(|stage| stage.split.as_ref()).chain(&self.email_tests)
    }

    /// The signal types that the journey's goal and the metrics of its splits count.
    pub fn measured_signal_types(&self) -> impl Iterator<Item = &String> {
        let metrics = self.splits().flat_map(|split| &split.metrics);
        let goal = self.signal_goal.iter().flat_map(|goal| &goal.on);
        goal.chain(metrics.flat_map(|metric| &metric.on))
    }

    pub fn split(&self, name: &str) -> Option<&Split> {
        self.splits().find(|split| split.name == name)
    }
}

/// The group that a customer was given on one pass through a split.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupAssignment {
    /// The split's name.
    pub split: String,
    pub group: String,
    /// The journey version that assigned the group, which determines the reporting period.
    pub version: u32,
    /// Whether this run counts in the experiment. Only a customer's first pass does, not counting
    /// imported history.
    pub counted: bool,
    /// What counts as a success. `None` below feature level 9, where the run's own goal is used
    /// instead, and if the goal is a signal, which only reports count.
    pub target: Option<ExperimentTarget>,
    /// Whether this assignment's success has been counted.
    pub credited: bool,
}

/// The outcome that counts as a success in a journey without a goal.
pub const CONVERTED_OUTCOME: &str = "converted";
/// The outcome that counts as neither a conversion nor a drop-off.
pub const NEUTRAL_OUTCOME: &str = "neutral";

/// The earliest event time that counts towards an experiment's goal and metrics. The split's time
/// is rounded down to the second, because many senders do the same, and a signal just after the
/// split would otherwise seem to precede it.
pub fn measurement_start(split: Time) -> Time {
    Time(split.0 - split.0.rem_euclid(1_000_000))
}

/// What a customer must reach, and by when, to count as a success in an experiment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExperimentTarget {
    /// The stage to reach; `None` for the outcome [`CONVERTED_OUTCOME`].
    pub stage: Option<String>,
    /// The event time of the split.
    pub from: Time,
    /// The last event time that counts, if the goal has a window.
    pub until: Option<Time>,
}

impl GroupAssignment {
    /// The goal, unless it has been reached already.
    pub fn unreached_target(&self) -> Option<&ExperimentTarget> {
        self.target.as_ref().filter(|_| !self.credited)
    }

    /// The event that counts this assignment as a success.
    pub(crate) fn credit_event(&self) -> EventKind {
        EventKind::Credited {
            split: self.split.clone(),
            group: self.group.clone(),
            version: self.version,
        }
    }
}

impl ExperimentTarget {
    /// Whether reaching `stage` at this event time meets the goal. `None` stands for a conversion.
    pub(crate) fn is_met_by(&self, stage: Option<&str>, occurred: Time) -> bool {
        self.stage.as_deref() == stage && self.until.is_none_or(|until| occurred <= until)
    }
}

/// A customer's group in one split.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    pub group: String,
    /// The version that assigned the group.
    pub version: u32,
    /// When the group was assigned.
    pub at: Time,
    /// Whether the experiment has counted the customer.
    pub counted: bool,
    /// How many customers from other groups were merged into this record.
    pub merges_across: u32,
}

/// A customer's groups, by journey and split name; at most
/// [`limits::MAX_SPLIT_ASSIGNMENTS_PER_CUSTOMER`].
pub type Assignments = BTreeMap<(String, String), Assignment>;

impl Customer {
    /// The customer's group in a split.
    pub fn assignment(&self, journey: &str, split: &str) -> Option<&Assignment> {
        self.assignments.get(&(journey.to_owned(), split.to_owned()))
    }

    /// A copy of the customer with the split assignments in `events` applied, or `None` if there
    /// are none. When one signal reaches several executions, each must see the earlier ones'
    /// assignments, or the experiment would count the customer twice.
    pub fn with_assignments(&self, journey: &str, events: &[Event]) -> Option<Customer> {
        let mut after: Option<Customer> = None;
        for event in events {
            if let EventKind::Assigned(assigned) = &event.what {
                let after = after.get_or_insert_with(|| self.clone());
                after.assign(journey, assigned, event.at);
            }
        }
        after
    }

    pub(crate) fn assign(&mut self, journey: &str, assigned: &GroupAssignment, at: Time) {
        let key = (journey.to_owned(), assigned.split.clone());
        let Some(known) = self.assignments.get_mut(&key) else {
            self.keep_newest_assignments(limits::MAX_SPLIT_ASSIGNMENTS_PER_CUSTOMER - 1);
            let first = Assignment {
                group: assigned.group.clone(),
                version: assigned.version,
                at,
                counted: assigned.counted,
                merges_across: 0,
            };
            self.assignments.insert(key, first);
            return;
        };
        if known.group != assigned.group {
            known.group.clone_from(&assigned.group);
            known.version = assigned.version;
            known.at = at;
        }
        known.counted |= assigned.counted;
    }

    /// Takes the assignments of a customer who is merged into this one. If both have passed the
    /// same split, the earlier assignment is kept.
    pub(crate) fn absorb_assignments(&mut self, other: &Customer) {
        for (key, theirs) in &other.assignments {
            // Don't add the other record's `merges_across`: those merges were counted when they
            // happened.
            let merged = match self.assignments.get(key) {
                None => Assignment { merges_across: 0, ..theirs.clone() },
                Some(ours) => {
                    let earlier = if theirs.at < ours.at { theirs } else { ours };
                    let across = u32::from(ours.group != theirs.group);
                    Assignment {
                        counted: ours.counted || theirs.counted,
                        merges_across: ours.merges_across.saturating_add(across),
                        ..earlier.clone()
                    }
                }
            };
            self.assignments.insert(key.clone(), merged);
        }
        self.keep_newest_assignments(limits::MAX_SPLIT_ASSIGNMENTS_PER_CUSTOMER);
    }

    fn keep_newest_assignments(&mut self, most: usize) {
        while self.assignments.len() > most {
            let oldest = self.assignments.iter().min_by_key(|(_, one)| one.at);
            let Some(key) = oldest.map(|(key, _)| key.clone()) else {
                return;
            };
            self.assignments.remove(&key);
        }
    }
}
