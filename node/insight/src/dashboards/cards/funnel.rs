//! Funnel cards. A plain funnel has a row for each step, and a grouped one has a row for each
//! group.

use super::headings;
use super::table::{Key, Table};
use super::{cell, count, named, noun, records, share, step_title, total};
use crate::dashboards::config::set;
use crate::dashboards::plan::Plan;
use serde_json::{Value, json};
use sojourn_paths::report::types::{AxisEntry, Funnel};
use sojourn_proto::v1::{CardCell, CardHeading, CardResult, CardRow, CardUnit};

/// The counts of the whole funnel, or of one group.
struct Counts<'a> {
    plan: &'a Plan,
    reached: Vec<u64>,
    in_progress: Vec<u64>,
    group: Option<&'a Value>,
}

impl<'a> Counts<'a> {
    /// Counts that the report omits are zero, such as those of an empty period, or `in_progress`
    /// without a window.
    fn new(
        plan: &'a Plan,
        mut reached: Vec<u64>,
        mut in_progress: Vec<u64>,
        group: Option<&'a Value>,
    ) -> Counts<'a> {
        reached.resize(plan.card.steps.len(), 0);
        in_progress.resize(plan.card.steps.len(), 0);
        Counts { plan, reached, in_progress, group }
    }

    /// The condition for paths in a `state` at a step, counted from 0.
    fn condition(&self, state: &str, step: usize) -> Value {
        let mut condition = self.plan.at_step(state, step);
        set(&mut condition["funnel"], "at", json!(Vec::from_iter(self.group)));
        condition
    }

    fn reached(&self, step: usize) -> CardCell {
        count(self.reached[step], &self.condition("reached", step))
    }

    fn rate(&self, step: usize) -> CardCell {
        share(
            (self.reached[step], &self.condition("reached", step)),
            (self.reached[0], &self.condition("reached", 0)),
        )
    }

    /// The paths that got no further than one of `steps`. Those that can still continue come first,
    /// if that is known.
    fn stopped(&self, steps: std::ops::Range<usize>) -> Vec<CardCell> {
        let at_any = |state: &str| {
            let each: Vec<Value> = steps.clone().map(|at| self.condition(state, at)).collect();
            match each.as_slice() {
                [one] => one.clone(),
                _ => json!({ "any": each }),
            }
        };
        let stopped = self.reached[steps.start].saturating_sub(self.reached[steps.end]);
        if !self.plan.card.has_window() && self.plan.card.stages_of.is_none() {
            return vec![count(stopped, &at_any("stopped"))];
        }
        let waiting: u64 = self.in_progress[steps.clone()].iter().sum();
        vec![
            count(waiting, &at_any("in_progress")),
            count(stopped.saturating_sub(waiting), &at_any("lost")),
        ]
    }
}

pub(super) fn table(plan: &Plan, report: &Funnel) -> Table {
    let card = &plan.card;
    let steps: Vec<CardHeading> =
        card.steps.iter().map(|step| named(step_title(plan, step))).collect();
    let last = steps.len() - 1;
    let reached = report.steps.iter().map(|step| step.reached);
    let in_progress =
        report.steps.iter().map(|step| step.in_progress.flatten().unwrap_or_default());
    let overall = Counts::new(plan, reached.collect(), in_progress.collect(), None);
    // Without a window, only the end of an execution shows that a path will get no further.
    let stopped = match (card.has_window(), &card.stages_of) {
        (true, _) => vec![named("Still in time"), named("Dropped off")],
        (false, Some(_)) => vec![named("In progress"), named("Dropped off")],
        (false, None) => vec![named("No further yet")],
    };
    let metric = format!("{} reaching each step", noun(plan));

    let Some(axis) = card.axes().next() else {
        let row = |(step, heading): (usize, CardHeading)| {
            let mut cells = vec![overall.reached(step), overall.rate(step)];
            if step < last {
                cells.extend(overall.stopped(step..step + 1))
            } else {
                cells.extend(stopped.iter().map(|_| CardCell::default()))
            }

            let median = report.steps.get(step).and_then(|step| step.from_prev.as_ref()?.median);
            let condition = overall.condition("reached", step);
            let timed = median.and_then(|_| records(Some(overall.reached[step]), &condition));
            cells.push(cell(median, CardUnit::Seconds, timed));
            let heading = Some(heading);
            CardRow { heading, cells }
        };

        let mut columns = vec![named("Reached"), named("Of first step")];
        columns.extend(stopped.iter().cloned());
        columns.push(named("Median time from previous step"));
        let keys = (Key::ordinals(steps.len()), Key::ordinals(columns.len()));
        let result = CardResult {
            metric,
            row_heading: "Step".to_owned(),
            columns,
            rows: steps.into_iter().enumerate().map(row).collect(),
            ..Default::default()
        };
        return Table::new(result, keys, Vec::new());
    };

    let row = |heading: CardHeading, counts: &Counts<'_>| {
        let mut cells: Vec<CardCell> = (0..=last).map(|step| counts.reached(step)).collect();
        cells.push(counts.rate(last));
        cells.extend(counts.stopped(0..last));
        let heading = Some(heading);
        CardRow { heading, cells }
    };

    let breakdown = match card.by {
        Some(_) => &report.periods,
        None => &report.groups,
    };
    let found = breakdown.as_deref().unwrap_or_default();
    let entries: Vec<AxisEntry> = found.iter().map(|group| group.entry.clone()).collect();
    let mut rows = Vec::new();
    let groups = headings::groups(plan, axis, &entries);
    for group in &groups {
        let found = group.index.map(|at| &found[at]);
        let reached = found.map(|found| found.reached.clone()).unwrap_or_default();
        let in_progress = found.and_then(|found| found.in_progress.clone()).unwrap_or_default();
        let counts = Counts::new(plan, reached, in_progress, Some(&group.at));
        rows.push(row(group.heading.clone(), &counts));
    }
    rows.push(row(total(), &overall));

    let repeated = |unit: &String| {
        format!(
            "{} count once in each {unit} in which they entered, and once in the total",
            noun(plan).to_lowercase()
        )
    };
    let columns = steps.into_iter().chain([named("Conversion rate")]);
    let result = CardResult {
        metric,
        row_heading: headings::title(axis),
        columns: columns.chain(stopped).collect(),
        notes: split_note(plan).into_iter().chain(card.by.iter().map(repeated)).collect(),
        rows,
        ..Default::default()
    };
    let keys = (headings::keys(&groups), Key::ordinals(result.columns.len()));
    let nobody = Counts::new(plan, Vec::new(), Vec::new(), None);
    Table::new(result, keys, row(total(), &nobody).cells)
}

/// Says at which step the property in `split` is read.
fn split_note(plan: &Plan) -> Option<String> {
    let split = plan.card.split.as_deref()?;
    // These have the same value at every step.
    if !(split.starts_with("event.") || split.starts_with("vars.")) {
        return None;
    }
    Some(match &plan.card.split_at {
        Some(Value::Number(step)) => format!(
            "{split} is read at step {step}, so it is not set for paths that stopped earlier"
        ),
        Some(at) if at == "last" => format!("{split} is read at the last step that has a value"),
        _ => format!("{split} is read at the first step that has a value"),
    })
}
