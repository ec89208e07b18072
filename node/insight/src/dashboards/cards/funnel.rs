//! Funnel cards. A plain funnel has a row for each step, and a grouped one has a row for each group.

use super::headings;
use super::{cell, count, items, named, noun, records, share, total, whole};
use crate::dashboards::plan::{Plan, set};
use serde_json::{Value, json};
use sojourn_proto::v1::{CardCell, CardHeading, CardResult, CardRow, CardUnit};

/// The counts of the whole funnel, or of one group.
struct Counts<'a> {
    plan: &'a Plan,
    reached: Vec<u64>,
    in_progress: Vec<u64>,
    group: Option<&'a Value>,
}

impl Counts<'_> {
    /// The condition for paths in a `state` at a step, counted from 0.
    fn condition(&self, state: &str, step: usize) -> Value {
        let mut funnel = self.plan.funnel();
        funnel[state] = json!(step + 1);
        set(&mut funnel, "strict", json!(self.plan.card.strict));
        set(&mut funnel, "at", json!(Vec::from_iter(self.group)));
        json!({ "funnel": funnel })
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

    /// The paths that got no further than one of `steps`. With a window, those that still have time come first.
    fn stopped(&self, steps: std::ops::Range<usize>) -> Vec<CardCell> {
        let at_any = |state: &str| {
            let each: Vec<Value> = steps.clone().map(|at| self.condition(state, at)).collect();
            match each.as_slice() {
                [one] => one.clone(),
                _ => json!({ "any": each }),
            }
        };
        let stopped = self.reached[steps.start].saturating_sub(self.reached[steps.end]);
        if !self.plan.card.has_window() {
            return vec![count(stopped, &at_any("stopped"))];
        }
        let waiting: u64 = self.in_progress[steps.clone()].iter().sum();
        vec![
            count(waiting, &at_any("in_progress")),
            count(stopped.saturating_sub(waiting), &at_any("lost")),
        ]
    }
}

pub(super) fn table(plan: &Plan, report: &Value) -> CardResult {
    let card = &plan.card;
    let steps = card.steps.iter().map(|step| {
        let titles: Vec<&str> = step.all().iter().map(|name| plan.title(name)).collect();
        named(titles.join(" or "))
    });
    let steps: Vec<CardHeading> = steps.collect();
    let last = steps.len() - 1;
    let rows = &report["steps"];
    let of_steps = |key: &str| (0..=last).map(|at| whole(&rows[at][key])).collect();
    let overall = Counts {
        plan,
        reached: of_steps("reached"),
        in_progress: of_steps("in_progress"),
        group: None,
    };
    // Without a window, nobody is ever out of time.
    let stopped = match card.has_window() {
        true => vec![named("Still in time"), named("Dropped off")],
        false => vec![named("No further yet")],
    };
    let metric = format!("{} reaching each step", noun(plan));

    let Some(axis) = card.axes().next() else {
        let row = |(step, heading): (usize, CardHeading)| {
            let mut cells = vec![overall.reached(step), overall.rate(step)];
            match step < last {
                true => cells.extend(overall.stopped(step..step + 1)),
                false => cells.extend(stopped.iter().map(|_| CardCell::default())),
            }
            let median = rows[step]["from_prev"]["median"].as_f64();
            let condition = overall.condition("reached", step);
            let timed = median.and_then(|_| records(Some(overall.reached[step]), &condition));
            cells.push(cell(median, CardUnit::Seconds, timed));
            let heading = Some(heading);
            CardRow { heading, cells }
        };
        let mut columns = vec![named("Reached"), named("Of first step")];
        columns.extend(stopped.iter().cloned());
        columns.push(named("Median time from previous step"));
        return CardResult {
            metric,
            row_heading: "Step".to_owned(),
            columns,
            rows: steps.into_iter().enumerate().map(row).collect(),
            ..Default::default()
        };
    };

    let row = |heading: CardHeading, counts: &Counts<'_>| {
        let mut cells: Vec<CardCell> = (0..=last).map(|step| counts.reached(step)).collect();
        cells.push(counts.rate(last));
        cells.extend(counts.stopped(0..last));
        let heading = Some(heading);
        CardRow { heading, cells }
    };
    let found = &report[if card.by.is_some() {
        "periods"
    } else {
        "groups"
    }];
    let mut rows = Vec::new();
    for group in headings::groups(plan, axis, found) {
        let found = group.index.map_or(&Value::Null, |at| &items(found)[at]);
        let of_steps = |key: &str| (0..=last).map(|at| whole(&found[key][at])).collect();
        let counts = Counts {
            plan,
            reached: of_steps("reached"),
            in_progress: of_steps("in_progress"),
            group: Some(&group.at),
        };
        rows.push(row(group.heading.clone(), &counts));
    }
    rows.push(row(total(), &overall));
    let columns = steps.into_iter().chain([named("Conversion rate")]);
    CardResult {
        metric,
        row_heading: headings::title(axis),
        columns: columns.chain(stopped).collect(),
        rows,
        ..Default::default()
    }
}
