//! Step-by-step flows, counted from the start of each case or from a chosen activity.

use super::QueryScope;
use super::types::{AnchoredFlows, InProgress, Link};
use crate::filter::{Condition, Flow, FlowReport};
use crate::log::{Activity, END, Log};
use std::collections::HashMap;

/// The number of steps shown from the start.
const MAX_SANKEY_STEPS: usize = 10;
/// The number of steps shown before or after an anchor activity.
const MAX_STEPS_FROM_ANCHOR: usize = 5;

/// Counts links between steps.
struct Flows {
    links: HashMap<(usize, Activity, Activity), u64>,
    /// The marker appended to each path: `__END__`, or `__START__` when following paths backwards.
    end: Activity,
    steps: usize,
}

impl Flows {
    fn new(end: Activity, steps: usize) -> Flows {
        Flows { links: HashMap::new(), end, steps }
    }

    fn add(&mut self, path: impl Iterator<Item = Activity>) {
        let mut path = path.chain([self.end]).take(self.steps + 1).peekable();
        let mut step = 0;
        while let Some(from) = path.next()
            && let Some(to) = path.peek()
        {
            step += 1;
            *self.links.entry((step, from, *to)).or_default() += 1;
        }
    }

    /// The links, sorted by step and then by name, since activity numbers follow name order.
    fn rows(self, log: &Log) -> Vec<Link> {
        let mut links: Vec<_> = self.links.into_iter().collect();
        links.sort_unstable();
        let rows = links.into_iter().map(|((step, from, to), n)| {
            Link(step as u64, log.name(from).to_owned(), log.name(to).to_owned(), n)
        });
        rows.collect()
    }
}

pub(super) fn sankey(log: &Log) -> Vec<Link> {
    let mut flows = Flows::new(log.end_marker(), MAX_SANKEY_STEPS);
    log.for_each_case(|case| flows.add(case.activities.iter().copied()));
    flows.rows(log)
}

pub(super) fn sankey_collapsed(log: &Log) -> Vec<Link> {
    let mut flows = Flows::new(log.end_marker(), MAX_SANKEY_STEPS);
    log.for_each_case(|case| {
        let mut last = None;
        let changes = |activity: &Activity| last.replace(*activity) != Some(*activity);
        flows.add(case.activities.iter().copied().filter(changes));
    });
    flows.rows(log)
}

pub(super) fn paths_from(log: &Log, anchor: Option<&str>) -> Option<AnchoredFlows> {
    let anchor = anchor?;
    let mut flows = Flows::new(log.end_marker(), MAX_STEPS_FROM_ANCHOR);
    let mut cases = 0;
    for_each_case_with(log, anchor, |activities, at| {
        cases += 1;
        flows.add(activities[at..].iter().copied());
    });
    Some(AnchoredFlows { anchor: anchor.to_owned(), cases, links: flows.rows(log) })
}

pub(super) fn paths_to(log: &Log, anchor: Option<&str>) -> Option<AnchoredFlows> {
    let anchor = anchor?;
    let mut flows = Flows::new(log.start_marker(), MAX_STEPS_FROM_ANCHOR);
    let mut cases = 0;
    for_each_case_with(log, anchor, |activities, at| {
        cases += 1;
        flows.add(activities[..=at].iter().rev().copied());
    });
    Some(AnchoredFlows { anchor: anchor.to_owned(), cases, links: flows.rows(log) })
}

/// For each link to `__END__`, counts the paths that are still open rather than finished.
pub(super) fn in_progress(scope: QueryScope<'_>) -> InProgress {
    let Some(exits) = scope.explicit_exit_rules() else {
        return InProgress::default();
    };
    let open = scope.log.select(|case| exits.is_open(case), |_, _| true);
    let ends = |links: Vec<Link>| links.into_iter().filter(|link| link.2 == END).collect();
    let anchored = paths_from(&open, scope.query.anchor_from.as_deref());
    InProgress {
        cases: Some(open.case_count() as u64),
        sankey: ends(sankey(&open)),
        sankey_collapsed: ends(sankey_collapsed(&open)),
        paths_from: ends(anchored.map(|flows| flows.links).unwrap_or_default()),
    }
}

/// Visits each case that contains the activity `name`, with the position of its first occurrence.
fn for_each_case_with(log: &Log, name: &str, mut visit: impl FnMut(&[Activity], usize)) {
    let Some(anchor) = log.find_activity(name) else {
        return;
    };
    log.for_each_case(|case| {
        if let Some(at) = case.activities.iter().position(|a| *a == anchor) {
            visit(case.activities, at);
        }
    });
}

/// Whether a case takes the link of a report.
pub(crate) fn link_condition(log: &Log, flow: &Flow) -> Condition {
    let (step, from, to) = &flow.link;
    let step = *step;
    let from = log.find_activity(from);
    let to = log.find_activity(to);
    let anchor = flow.anchor.as_ref().and_then(|name| log.find_activity(name));
    let start = log.start_marker();
    let end = log.end_marker();
    let report = flow.report;

    Box::new(move |case| {
        let mut path: Vec<Activity> = Vec::with_capacity(case.activities.len() + 1);
        let anchored = || case.activities.iter().position(|a| Some(*a) == anchor);
        match report {
            FlowReport::Sankey => path.extend(case.activities),
            FlowReport::SankeyCollapsed => {
                path.extend(case.activities);
                path.dedup();
            }
            FlowReport::PathsFrom => match anchored() {
                Some(at) => path.extend(&case.activities[at..]),
                None => return false,
            },
            FlowReport::PathsTo => match anchored() {
                Some(at) => path.extend(case.activities[..=at].iter().rev()),
                None => return false,
            },
        }

        path.push(match report {
            FlowReport::PathsTo => start,
            _ => end,
        });
        let mut links = path.windows(2).map(|two| (Some(two[0]), Some(two[1])));
        step > 0 && links.nth(step - 1) == Some((from, to))
    })
}
