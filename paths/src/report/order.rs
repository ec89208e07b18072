//! Decides which way is forward: one order of steps towards the goal, which losses, drafts and
//! nudges all use.
//!
//! The order is the query's, or else the path definition's, or else `derive` finds it in the paths.
//! Filters do not change it.

mod derive;

use super::counts::FirstOccurrences;
use super::merge::merge_fields;
use super::variants::PathMap;
use super::{QueryScope, ReportError, matching_activity_mask, named_activity_mask};
use crate::filter;
use crate::log::{Activity, Case, Log};
use crate::query::Query;
use derive::{DerivedOrder, OrderEvidence};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The signals with which nudges enrol and claim customers. No customer takes them as
/// a step.
pub(super) const NUDGE_SIGNALS: &str = "path_finder.nudge.*";

/// The steps that lead to the goal, from the earliest to the furthest. The goal is not among them.
#[derive(Clone, Debug)]
pub(crate) struct StepOrder {
    pub steps: Vec<String>,
    /// `query`, `definition` or `paths`.
    pub source: &'static str,
    /// The steps after which hardly anyone reaches the goal.
    pub dead_ends: BTreeSet<String>,
    ranks: HashMap<String, usize>,
}

impl StepOrder {
    /// Finds the order in one pass over the unfiltered log.
    pub fn new(scope: QueryScope<'_>) -> Result<StepOrder, ReportError> {
        let scope = scope.with_whole_log(scope.whole).with_namespace("order");
        let names = scope.fold_activity_names();
        let derived =
            scope.fold_and_finish("evidence", || OrderEvidence::new(scope), DerivedOrder::new)?;
        let names = names?;

        let query = scope.query;
        let (steps, source) = if !query.order.is_empty() {
            (steps_before_goal(&query.order, &names, query).0, "query")
        } else if let Some(steps) = steps_of_definition(&names, query) {
            (steps, "definition")
        } else {
            (derived.steps.clone(), "paths")
        };
        let ranks = steps.iter().cloned().zip(0..).collect();
        Ok(StepOrder { steps, source, dead_ends: derived.dead_ends.clone(), ranks })
    }

    /// A step's position, or `None` if it is outside the order and so shows no progress.
    pub fn rank(&self, step: &str) -> Option<usize> {
        self.ranks.get(step).copied()
    }

    /// Counts the dropped cases by their furthest step. A case that took no step of the order
    /// counts at its first.
    pub(super) fn count_stops(&self, visits: &FirstVisits) -> BTreeMap<String, u64> {
        let ranks = self.ranks_of(visits);
        let mut stops: BTreeMap<String, u64> = BTreeMap::new();
        for (path, outcomes) in visits.paths().filter(|(_, outcomes)| outcomes.dropped > 0) {
            // `max_by_key` returns the last of equals, which here is the path's first step.
            if let Some(step) = path.iter().rev().max_by_key(|step| ranks[**step as usize]) {
                let name = visits.names()[*step as usize].to_string();
                *stops.entry(name).or_default() += outcomes.dropped;
            }
        }
        stops
    }

    /// The steps of the busiest route to the goal: the one whose least used move forward has the
    /// most conversions. It is empty if nobody has converted after a step of the order.
    pub(super) fn main_route(&self, visits: &FirstVisits) -> Vec<String> {
        // Position 0 is the start, each step is at its rank plus one, and the goal comes last.
        let goal = self.steps.len() + 1;
        let ranks = self.ranks_of(visits);
        let mut moves: BTreeMap<(usize, usize), u64> = BTreeMap::new();
        for (path, outcomes) in visits.paths().filter(|(_, outcomes)| outcomes.converted > 0) {
            let positions = path.iter().filter_map(|step| Some(ranks[*step as usize]? + 1));
            let mut furthest = 0;
            for position in positions.chain([goal]) {
                if position > furthest {
                    *moves.entry((furthest, position)).or_default() += outcomes.converted;
                    furthest = position;
                }
            }
        }
        moves.remove(&(0, goal));

        // For each position: the width of the best route to it, the conversions on that route's
        // last move, and where that move starts. Moves are sorted by their start.
        let mut best = vec![(0, 0, 0); goal + 1];
        best[0] = (u64::MAX, 0, 0);
        for ((from, to), conversions) in moves {
            let through = (best[from].0.min(conversions), conversions, from);
            best[to] = best[to].max(through);
        }

        let mut route = Vec::new();
        let mut position = best[goal].2;
        while position > 0 {
            route.push(self.steps[position - 1].clone());
            position = best[position].2;
        }
        route.reverse();
        route
    }

    fn ranks_of(&self, visits: &FirstVisits) -> Vec<Option<usize>> {
        visits.names().iter().map(|name| self.rank(name)).collect()
    }
}

/// The definition's order without the steps that end a path, unless it does not lead to this goal.
fn steps_of_definition(names: &Log, query: &Query) -> Option<Vec<String>> {
    if query.step_name.is_some() {
        return None;
    }
    let (mut steps, has_goal) = steps_before_goal(&query.order_of_definition, names, query);
    let ends = query.ends.iter().flat_map(|ends| &ends.at);
    let ends = Vec::from_iter(ends.map(|end| shown_name(names, end)));
    steps.retain(|step| !ends.contains(step));
    (!steps.is_empty() && (has_goal || query.goals.is_empty())).then_some(steps)
}

/// The visible steps of a list up to its first goal, and whether it has one.
fn steps_before_goal(listed: &[String], names: &Log, query: &Query) -> (Vec<String>, bool) {
    let goals = named_activity_mask(names, &query.goals);
    let visible = filter::visible_activities(names, query);

    let mut seen = BTreeSet::new();
    let mut steps = Vec::new();
    for step in listed {
        let activity = names.find_activity(step).map(|activity| activity as usize);
        if activity.map_or_else(|| query.goals.contains(step), |activity| goals[activity]) {
            return (steps, true);
        }
        let name = shown_name(names, step);
        if activity.is_none_or(|activity| visible[activity]) && seen.insert(name.clone()) {
            steps.push(name);
        }
    }
    (steps, false)
}

/// The name by which reports show a step, which may be given by an alias.
pub(super) fn shown_name(names: &Log, step: &str) -> String {
    names.find_activity(step).map_or(step, |activity| names.name(activity)).to_owned()
}

/// What became of some cases.
#[derive(Clone, Default)]
pub(super) struct Outcomes {
    cases: u64,
    converted: u64,
    dropped: u64,
}
merge_fields!(Outcomes { cases, converted, dropped });

/// The cases by the sequence in which they first took their steps, up to the goal.
pub(super) type FirstVisits = PathMap<Outcomes>;

pub(super) fn first_visits(
    scope: QueryScope<'_>,
    has_dropped: &dyn Fn(&Case<'_>) -> bool,
) -> FirstVisits {
    let log = scope.log;
    let goals = scope.goals();
    let visible = filter::visible_activities(log, scope.query);
    let is_of_nudge = matching_activity_mask(log, &[NUDGE_SIGNALS.to_owned()]);
    let is_step = |activity: Activity| {
        let is_goal = goals.as_ref().is_some_and(|goals| goals.contains(activity));
        visible[activity as usize] && !is_of_nudge[activity as usize] && !is_goal
    };

    let mut visits = FirstVisits::empty(log);
    let mut distinct = FirstOccurrences::new(log);
    let mut path: Vec<Activity> = Vec::new();
    log.for_each_case(|case| {
        if case.is_merged() {
            return;
        }
        let conversion = goals.as_ref().and_then(|goals| goals.conversion_index(case));
        let before_goal = &case.activities[..conversion.unwrap_or(case.activities.len())];

        distinct.next_case();
        path.clear();
        path.extend(
            before_goal.iter().copied().filter(|one| is_step(*one) && distinct.is_new(*one)),
        );
        visits.update(&path, |outcomes| {
            outcomes.cases += 1;
            outcomes.converted += u64::from(conversion.is_some());
            outcomes.dropped += u64::from(has_dropped(case));
        });
    });
    visits
}
