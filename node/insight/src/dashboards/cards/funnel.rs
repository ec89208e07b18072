//! Funnel cards. A plain funnel has a row for each step, and a grouped one has a row for each
//! group.

use super::headings;
use super::table::{AxisKey, Table};
use super::{
    cell, count_cell, drill_down_records, path_noun, plain_heading, share_cell, step_title,
    total_heading,
};
use crate::dashboards::config::set_unless_empty;
use crate::dashboards::plan::CardPlan;
use serde_json::{Value, json};
use sojourn_paths::report::types::{AxisEntry, Funnel};
use sojourn_proto::v1::{CardCell, CardHeading, CardResult, CardRow, CardUnit};

/// The counts of the whole funnel, or of one group.
struct StepCounts<'a> {
    plan: &'a CardPlan,
    reached: Vec<u64>,
    in_progress: Vec<u64>,
    group: Option<&'a Value>,
}

impl<'a> StepCounts<'a> {
    /// Counts that the report omits are zero, such as those of an empty period, or `in_progress`
    /// without a window.
    fn new(
        plan: &'a CardPlan,
        mut reached: Vec<u64>,
        mut in_progress: Vec<u64>,
        group: Option<&'a Value>,
    ) -> StepCounts<'a> {
        reached.resize(plan.card.steps.len(), 0);
        in_progress.resize(plan.card.steps.len(), 0);
        StepCounts { plan, reached, in_progress, group }
    }

    /// The condition for paths in a `state` at a step, counted from 0.
    fn condition(&self, state: &str, step: usize) -> Value {
        let mut condition = self.plan.step_condition(state, step);
        set_unless_empty(&mut condition["funnel"], "at", json!(Vec::from_iter(self.group)));
        condition
    }

    fn reached_cell(&self, step: usize) -> CardCell {
        count_cell(self.reached[step], &self.condition("reached", step))
    }

    fn rate_cell(&self, step: usize) -> CardCell {
        share_cell(
            (self.reached[step], &self.condition("reached", step)),
            (self.reached[0], &self.condition("reached", 0)),
        )
    }

    /// The paths that got no further than one of `steps`. Those that can still continue come first,
    /// if that is known.
    fn stopped_cells(&self, steps: std::ops::Range<usize>) -> Vec<CardCell> {
        let at_any = |state: &str| {
            let each: Vec<Value> = steps.clone().map(|at| self.condition(state, at)).collect();
            match each.as_slice() {
                [one] => one.clone(),
                _ => json!({ "any": each }),
            }
        };
        let stopped = self.reached[steps.start].saturating_sub(self.reached[steps.end]);
        if !self.plan.card.has_window() && self.plan.card.stages_of.is_none() {
            return vec![count_cell(stopped, &at_any("stopped"))];
        }
        let waiting: u64 = self.in_progress[steps.clone()].iter().sum();
        vec![
            count_cell(waiting, &at_any("in_progress")),
            count_cell(stopped.saturating_sub(waiting), &at_any("lost")),
        ]
    }
}

pub(super) fn table(plan: &CardPlan, report: &Funnel) -> Table {
    let card = &plan.card;
    let steps: Vec<CardHeading> =
        card.steps.iter().map(|step| plain_heading(step_title(plan, step))).collect();
    let last = steps.len() - 1;
    let reached = report.steps.iter().map(|step| step.reached);
    let in_progress =
        report.steps.iter().map(|step| step.in_progress.flatten().unwrap_or_default());
    let overall = StepCounts::new(plan, reached.collect(), in_progress.collect(), None);
    // Without a window, only the end of an execution shows that a path will get no further.
    let stopped = match (card.has_window(), &card.stages_of) {
        (true, _) => vec![plain_heading("Still in time"), plain_heading("Dropped off")],
        (false, Some(_)) => vec![plain_heading("In progress"), plain_heading("Dropped off")],
        (false, None) => vec![plain_heading("No further yet")],
    };
    let metric = format!("{} reaching each step", path_noun(plan));

    let Some(axis) = card.axes().next() else {
        let row = |(step, heading): (usize, CardHeading)| {
            let mut cells = vec![overall.reached_cell(step), overall.rate_cell(step)];
            if step < last {
                cells.extend(overall.stopped_cells(step..step + 1))
            } else {
                cells.extend(stopped.iter().map(|_| CardCell::default()))
            }

            let median = report.steps.get(step).and_then(|step| step.from_prev.as_ref()?.median);
            let condition = overall.condition("reached", step);
            let timed =
                median.and_then(|_| drill_down_records(Some(overall.reached[step]), &condition));
            cells.push(cell(median, CardUnit::Seconds, timed));
            let heading = Some(heading);
            CardRow { heading, cells }
        };

        let mut columns = vec![plain_heading("Reached"), plain_heading("Of first step")];
        columns.extend(stopped.iter().cloned());
        columns.push(plain_heading("Median time from previous step"));
        let keys = (AxisKey::ordinals(steps.len()), AxisKey::ordinals(columns.len()));
        let result = CardResult {
            metric,
            row_heading: "Step".to_owned(),
            columns,
            rows: steps.into_iter().enumerate().map(row).collect(),
            ..Default::default()
        };
        return Table::new(result, keys, Vec::new());
    };

    let row = |heading: CardHeading, counts: &StepCounts<'_>| {
        let mut cells: Vec<CardCell> = (0..=last).map(|step| counts.reached_cell(step)).collect();
        cells.push(counts.rate_cell(last));
        cells.extend(counts.stopped_cells(0..last));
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
        let counts = StepCounts::new(plan, reached, in_progress, Some(&group.at));
        rows.push(row(group.heading.clone(), &counts));
    }
    rows.push(row(total_heading(), &overall));

    let repeated = |unit: &String| {
        format!(
            "{} count once in each {unit} in which they entered, and once in the total",
            path_noun(plan).to_lowercase()
        )
    };
    let columns = steps.into_iter().chain([plain_heading("Conversion rate")]);
    let result = CardResult {
        metric,
        row_heading: headings::axis_title(axis),
        columns: columns.chain(stopped).collect(),
        notes: split_note(plan).into_iter().chain(card.by.iter().map(repeated)).collect(),
        rows,
        ..Default::default()
    };
    let keys = (headings::keys_with_total(&groups), AxisKey::ordinals(result.columns.len()));
    let nobody = StepCounts::new(plan, Vec::new(), Vec::new(), None);
    Table::new(result, keys, row(total_heading(), &nobody).cells)
}

/// Says at which step the property in `split` is read.
fn split_note(plan: &CardPlan) -> Option<String> {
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
