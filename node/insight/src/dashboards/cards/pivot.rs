//! Number, bar, line and pivot cards, which show one metric of a pivot table.

use super::headings::{self, Group};
use super::table::Table;
use super::{NO_GOAL, cell, count, named, noun, records, share, total};
use crate::dashboards::definition::Metric;
use crate::dashboards::plan::{Plan, set};
use serde_json::{Value, json};
use sojourn_paths::report::types::{AxisEntry, Pivot, PivotCell};
use sojourn_proto::v1::{CardCell, CardResult, CardRow, CardUnit};

pub(super) fn table(plan: &Plan, report: &Pivot) -> Result<Table, String> {
    let card = &plan.card;
    let overall = report.all.all.as_ref();
    if card.metric() == Metric::Conversion && overall.is_some_and(|cell| cell.converted.is_none()) {
        return Err(NO_GOAL.to_owned());
    }
    let groups = |axis: &Option<String>, keys: &[AxisEntry]| match axis {
        Some(axis) => headings::groups(plan, axis, keys),
        None => Vec::new(),
    };
    let (rows, columns) = (
        groups(&card.by, &report.rows),
        groups(&card.split, &report.columns),
    );
    let row = |group: Option<&Group>| {
        let found = match group {
            Some(group) => group.index.and_then(|at| report.table.get(at)),
            None => Some(&report.all),
        };
        let split = columns.iter().map(|column| {
            let found = column.index.and_then(|at| found?.cells.get(at)?.as_ref());
            measure(plan, found, [group, Some(column)])
        });
        let all = measure(plan, found.and_then(|row| row.all.as_ref()), [group, None]);
        CardRow {
            heading: Some(group.map_or_else(total, |group| group.heading.clone())),
            cells: split.chain([all]).collect(),
        }
    };
    let metric = label(plan);
    let last = match card.split {
        Some(_) => total(),
        None => named(&metric),
    };
    let headings = columns.iter().map(|column| column.heading.clone());
    let result = CardResult {
        row_heading: card.by.as_deref().map(headings::title).unwrap_or_default(),
        columns: headings.chain([last]).collect(),
        rows: rows.iter().map(Some).chain([None]).map(row).collect(),
        warnings: warnings(plan, overall),
        metric,
        ..Default::default()
    };
    let keys = (headings::keys(&rows), headings::keys(&columns));
    Ok(Table::new(
        result,
        keys,
        vec![measure(plan, None, [None, None])],
    ))
}

fn label(plan: &Plan) -> String {
    let variable = plan.card.variable.as_deref().unwrap_or_default();
    let metric = match plan.card.metric() {
        Metric::Paths | Metric::Customers => noun(plan).to_owned(),
        Metric::Events => "Events".to_owned(),
        Metric::DropOffs => "Drop-offs".to_owned(),
        Metric::Conversion => "Conversion rate".to_owned(),
        Metric::Wait => "Median time to next activity".to_owned(),
        Metric::Duration => "Median duration".to_owned(),
        Metric::Sum => format!("Sum of {variable}"),
        Metric::Mean => format!("Mean of {variable}"),
    };
    let activities = plan.card.activities.iter();
    let titles: Vec<&str> = activities.map(|name| plan.title(name)).collect();
    match titles.is_empty() {
        true => metric,
        false => format!("{metric} ({})", titles.join(", ")),
    }
}

/// The card's metric in one cell of the report, which is `None` if nothing was counted there.
fn measure(plan: &Plan, found: Option<&PivotCell>, groups: [Option<&Group>; 2]) -> CardCell {
    let condition = |metric: &str| {
        if found.is_none() {
            return Value::Null;
        }
        let at: Vec<&Value> = groups.iter().flatten().map(|group| &group.at).collect();
        let mut cell = json!({ "at": at, "metric": metric });
        set(&mut cell, "activities", json!(plan.card.activities));
        json!({ "cell": cell })
    };
    let paths = found.map_or(0, |found| found.cases);
    let amounts = found.and_then(|found| found.value.as_ref());
    let valued = || {
        records(
            Some(amounts.map_or(0, |amounts| amounts.n)),
            &condition("value"),
        )
    };
    match plan.card.metric() {
        Metric::Paths | Metric::Customers => count(paths, &condition("cases")),
        Metric::Events => {
            let records = records(Some(paths), &condition("times"));
            let events = found.map_or(0, |found| found.times) as f64;
            cell(Some(events), CardUnit::Count, records)
        }
        Metric::DropOffs => count(found.map_or(0, |found| found.ended), &condition("ended")),
        Metric::Conversion => share(
            (
                found.and_then(|found| found.converted).unwrap_or_default(),
                &condition("converted"),
            ),
            (paths, &condition("cases")),
        ),
        Metric::Wait => {
            let median = found.and_then(|found| found.wait.as_ref()?.median);
            let records = median.and_then(|_| records(None, &condition("wait")));
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Duration => {
            let records = records(Some(paths), &condition("duration"));
            let median = found.and_then(|found| found.duration.as_ref()?.median);
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Sum => {
            let sum = amounts.map_or(0.0, |amounts| amounts.sum);
            cell(Some(sum), CardUnit::Number, valued())
        }
        Metric::Mean => cell(
            amounts.and_then(|amounts| amounts.mean),
            CardUnit::Number,
            valued(),
        ),
    }
}

/// Warns about the paths that a sum or mean leaves out.
fn warnings(plan: &Plan, overall: Option<&PivotCell>) -> Vec<String> {
    let card = &plan.card;
    let (Some(variable), Some(overall)) = (&card.variable, overall) else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    let (paths, valued) = (
        overall.cases,
        overall.value.as_ref().map_or(0, |amounts| amounts.n),
    );
    let noun = noun(plan).to_lowercase();
    if valued < paths {
        warnings.push(format!(
            "{variable} is missing or not a number for {} of {paths} {noun}, which are left out",
            paths - valued
        ));
    }
    warnings
}
