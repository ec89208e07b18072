//! Writes a draft's YAML.
//!
//! A draft with a goal keeps every conversion that follows its entry, because every stage leads to
//! the goal, and the only other end is a deadline that outlasts the slowest conversion.

use super::ObservedPaths;
use super::routes::ChosenRoutes;
use super::triggers::StepTriggers;
use super::yaml::{
    DAY_MICROS, SECOND_MICROS, TIMEOUT_STAGE, quote_if_needed, round_up_duration,
    unique_stage_names_by_step,
};
use crate::report::merge::MinMax;
use crate::report::statistics::seconds_to_micros;
use crate::report::{self, ReportError, types};
use sojourn_journey::data::time::Span;
use std::collections::BTreeMap;

/// The shortest deadline, since a short log cannot show slow conversions.
const MIN_DEADLINE_MICROS: i64 = 30 * DAY_MICROS;

pub(super) struct DraftWriter<'a> {
    paths: &'a ObservedPaths<'a>,
    routes: &'a ChosenRoutes<'a>,
    name: &'a str,
    edges: Vec<types::Edge>,
    slowest_conversion_micros: i64,
    /// The stage of each step.
    pub stages: BTreeMap<&'a str, String>,
}

impl<'a> DraftWriter<'a> {
    pub fn new(
        paths: &'a ObservedPaths<'a>,
        routes: &'a ChosenRoutes<'a>,
        name: &'a str,
    ) -> Result<DraftWriter<'a>, ReportError> {
        let without_repeats = paths.selected.with_merged_repeats();
        let edges = report::directly_follows_graph(paths.source.scope(&without_repeats));
        let scope = paths.source.scope(&paths.all);
        let times = scope.fold("conversion times", || conversion_time_range(paths, routes))?;
        Ok(DraftWriter {
            paths,
            routes,
            name,
            edges: edges?,
            slowest_conversion_micros: times.max().unwrap_or_default(),
            stages: unique_stage_names_by_step(&routes.steps),
        })
    }

    pub fn to_yaml(&self, triggers: &StepTriggers) -> String {
        let steps = &self.routes.steps;
        let mut lines = self.header_lines();

        lines.push("entry:".to_owned());
        for step in steps.iter().filter(|step| self.routes.any_starts_at(step)) {
            for trigger in triggers.triggers_to_reach(step) {
                lines.push(format!(
                    "  - {{ {}, stage: {} }}",
                    trigger.to_yaml(),
                    self.stages[step]
                ));
            }
        }

        lines.push("stages:".to_owned());
        lines.extend(steps.iter().flat_map(|step| self.stage_lines(step, triggers)));
        if self.has_goal() || steps.iter().any(|step| self.timeout_where_route_ends(step).is_some())
        {
            lines.push(format!("  - {{ stage: {TIMEOUT_STAGE}, end: {TIMEOUT_STAGE} }}"));
        }
        lines.join("\n") + "\n"
    }

    fn has_goal(&self) -> bool {
        !self.paths.goals.is_empty()
    }

    fn header_lines(&self) -> Vec<String> {
        let routes = self.routes.chosen.len();
        let customers = self.routes.customer_count();
        let all = self.paths.selected_count;
        let percent = (100 * customers + all / 2) / all.max(1);
        let mut lines = vec![
            format!(
                "# Drafted from {routes} paths, which {customers} of {all} customers took ({percent} %)."
            ),
            "# The number after each transition says how often it was taken.".to_owned(),
            format!("journey: {}", quote_if_needed(self.name)),
        ];

        if let [goal] = &self.paths.goals[..] {
            lines.push(format!("goal: {{ stage: {} }}", self.stages[goal.as_str()]));
        }
        if self.has_goal() {
            let after =
                Span(round_up_duration(self.slowest_conversion_micros).max(MIN_DEADLINE_MICROS));
            lines.push(format!(
                "deadline: {{ after: {after}, move: {TIMEOUT_STAGE} }} # longer than any conversion took"
            ));
        }
        lines
    }

    fn stage_lines(&self, step: &str, triggers: &StepTriggers) -> Vec<String> {
        let stage = &self.stages[step];
        let title = self.paths.title(step);
        let mut keys = vec![format!("stage: {stage}")];
        keys.extend(
            (title != stage.as_str()).then(|| format!("title: {}", quote_if_needed(title))),
        );

        let mut next = self.routes.steps_after(step);
        for goal in &self.paths.goals {
            if next.iter().all(|(to, _)| *to != goal.as_str()) {
                next.push((goal.as_str(), 0));
            }
        }
        if self.paths.is_goal(step) || next.is_empty() {
            let outcome = if self.has_goal() { "converted" } else { "done" };
            return vec![format!("  - {{ {}, end: {outcome} }}", keys.join(", "))];
        }

        if let Some(wait) = self.stall_threshold(step) {
            keys.push(format!("stalled_after: {wait} # 95 % have moved on by then"));
        }
        let mut lines = vec![format!("  - {}\n    transitions:", keys.join("\n    "))];

        // A signal can both complete a goal and be a step of its own, so the goals come first.
        next.sort_by_key(|(to, _)| !self.paths.is_goal(to));
        for (to, times) in next {
            for trigger in triggers.triggers_to_reach(to) {
                lines.push(format!("{} # {times}", trigger.to_transition_line(&self.stages[to])));
            }
        }
        if let Some(wait) = self.timeout_where_route_ends(step) {
            lines.push(format!("      - {{ to: {TIMEOUT_STAGE}, after: {wait} }}"));
        }
        lines
    }

    /// Without a goal to wait for, customers stop where routes end, once most would have moved on.
    fn timeout_where_route_ends(&self, step: &str) -> Option<Span> {
        self.stall_threshold(step).filter(|_| !self.has_goal() && self.routes.any_ends_at(step))
    }

    /// The longest 95th-percentile wait for one of the next steps, unless it is under a second.
    fn stall_threshold(&self, step: &str) -> Option<Span> {
        let next = self.routes.steps_after(step);
        let outgoing = self.edges.iter().filter(|edge| edge.from == step);
        let followed = outgoing.filter(|edge| next.iter().any(|(to, _)| edge.to == *to));
        let micros = followed.filter_map(|edge| edge.timings.p95).map(seconds_to_micros).max()?;
        (micros >= SECOND_MICROS).then(|| Span(round_up_duration(micros)))
    }
}

/// The range of times from an entry to the next goal. An execution outlives the end of a path, so
/// this follows each customer across their paths.
fn conversion_time_range(paths: &ObservedPaths<'_>, routes: &ChosenRoutes<'_>) -> MinMax<i64> {
    let log = &paths.all;
    let mut times = MinMax::default();
    let mut entered: Option<i64> = None;
    log.for_each_case(|case| {
        if case.path == 1 {
            entered = None;
        }
        for (activity, time) in case.activities.iter().zip(case.times) {
            let step = log.name(*activity);
            if paths.is_goal(step) {
                times.add(time - entered.take().unwrap_or(*time));
            } else if entered.is_none() && routes.any_starts_at(step) {
                entered = Some(*time);
            }
        }
    });
    times
}
