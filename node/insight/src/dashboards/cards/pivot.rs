//! Number, bar, line and pivot cards, which show one metric of a pivot table.

use super::headings::{self, Group};
use super::{NO_GOAL, cell, count, named, noun, records, share, total, whole};
use crate::dashboards::definition::Metric;
use crate::dashboards::plan::{Plan, set};
use serde_json::{Value, json};
use sojourn_proto::v1::{CardCell, CardResult, CardRow, CardUnit};

pub(super) fn table(plan: &Plan, report: &Value) -> Result<CardResult, String> {
    let card = &plan.card;
    let overall = &report["all"]["all"];
    if card.metric() == Metric::Conversion && overall.is_object() && overall["converted"].is_null()
    {
        return Err(NO_GOAL.to_owned());
    }
    let groups = |axis: &Option<String>, keys: &str| match axis {
        Some(axis) => headings::groups(plan, axis, &report[keys]),
        None => Vec::new(),
    };
    let (rows, columns) = (groups(&card.by, "rows"), groups(&card.split, "columns"));
    let row = |group: Option<&Group>| {
        let found = match group {
            Some(group) => group.index.map_or(&Value::Null, |at| &report["table"][at]),
            None => &report["all"],
        };
        let split = columns.iter().map(|column| {
            let found = column.index.map_or(&Value::Null, |at| &found["cells"][at]);
            measure(plan, found, [group, Some(column)])
        });
        let all = measure(plan, &found["all"], [group, None]);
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
    Ok(CardResult {
        row_heading: card.by.as_deref().map(headings::title).unwrap_or_default(),
        columns: headings.chain([last]).collect(),
        rows: rows.iter().map(Some).chain([None]).map(row).collect(),
        warnings: warnings(plan, overall),
        metric,
        ..Default::default()
    })
}

fn label(plan: &Plan) -> String {
    let variable = plan.card.variable.as_deref().unwrap_or_default();
    let metric = match plan.card.metric() {
        Metric::Paths => noun(plan).to_owned(),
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

/// The card's metric in one cell of the report, which is null if nothing was counted there.
fn measure(plan: &Plan, found: &Value, groups: [Option<&Group>; 2]) -> CardCell {
    let condition = |metric: &str| {
        if found.is_null() {
            return Value::Null;
        }
        let at: Vec<&Value> = groups.iter().flatten().map(|group| &group.at).collect();
        let mut cell = json!({ "at": at, "metric": metric });
        set(&mut cell, "activities", json!(plan.card.activities));
        json!({ "cell": cell })
    };
    let paths = whole(&found["cases"]);
    let valued = || records(Some(whole(&found["value"]["n"])), &condition("value"));
    match plan.card.metric() {
        Metric::Paths => count(paths, &condition("cases")),
        Metric::Events => {
            let records = records(Some(paths), &condition("times"));
            let events = whole(&found["times"]) as f64;
            cell(Some(events), CardUnit::Count, records)
        }
        Metric::DropOffs => count(whole(&found["ended"]), &condition("ended")),
        Metric::Conversion => share(
            (whole(&found["converted"]), &condition("converted")),
            (paths, &condition("cases")),
        ),
        Metric::Wait => {
            let median = found["wait"]["median"].as_f64();
            let records = median.and_then(|_| records(None, &condition("wait")));
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Duration => {
            let records = records(Some(paths), &condition("duration"));
            let median = found["duration"]["median"].as_f64();
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Sum => {
            let sum = found["value"]["sum"].as_f64().unwrap_or_default();
            cell(Some(sum), CardUnit::Number, valued())
        }
        Metric::Mean => cell(found["value"]["mean"].as_f64(), CardUnit::Number, valued()),
    }
}

/// Warns about the paths that a sum or mean leaves out.
fn warnings(plan: &Plan, overall: &Value) -> Vec<String> {
    let card = &plan.card;
    let Some(variable) = &card.variable else {
        return Vec::new();
    };
    let mut warnings = Vec::new();
    let (paths, valued) = (whole(&overall["cases"]), whole(&overall["value"]["n"]));
    let noun = noun(plan).to_lowercase();
    if valued < paths {
        warnings.push(format!(
            "{variable} is missing or not a number for {} of {paths} {noun}, which are left out",
            paths - valued
        ));
    }
    warnings
}
