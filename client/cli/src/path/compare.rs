//! `path compare`: compares two groups of customers.

use super::log_args::{LogArgs, ReportSelection, parse_conditions};
use crate::exit::CliError;
use crate::show::{count, decimal, duration_from_seconds};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output};
use serde_json::json;
use sojourn_paths::END;
use sojourn_paths::report::key;
use sojourn_paths::report::types::{Comparison, Drift, Stall, StepDifference};

/// `sojourn path compare`.
#[derive(Debug, clap::Args)]
pub struct CompareArgs {
    #[command(flatten)]
    log: LogArgs,
    /// JSON condition that selects the first group; if repeated, all must be met
    #[arg(long, required = true, value_name = "CONDITION")]
    group: Vec<String>,
    /// JSON condition that selects the second group [default: everyone else]
    #[arg(long, value_name = "CONDITION")]
    with: Vec<String>,
}

pub(super) async fn run(
    args: &CompareArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let mut config = args.log.config_with_model(global).await?;
    config["compare"] = json!({
        "group": parse_conditions("--group", &args.group)?,
        "with": parse_conditions("--with", &args.with)?,
    });
    let log = &args.log;
    let found = log
        .run_reports_with_config(config, ReportSelection::new(key::COMPARE.name()), global, output)
        .await?;
    if output.json() {
        output.value(found.json(&key::COMPARE));
        return Ok(());
    }

    let found = found.read(&key::COMPARE)?;
    let cases = found.cases;
    let others = if args.with.is_empty() { "others" } else { "in the second" };
    output.data(format_args!(
        "{} {} in the first group, {} {others}",
        count(cases[0]),
        log.case_noun(),
        count(cases[1])
    ));

    let table = group_differences(&found);
    let least = found.least_cases;
    if !table.is_empty() {
        output.data(format_args!("\n{table}"));
    } else if cases.iter().any(|cases| *cases < least) {
        output.talk(format_args!(
            "too few customers for a significant result: each group needs {least}"
        ));
    } else {
        output.talk("no significant differences");
    }
    Ok(())
}

/// A metric in two groups or periods, and its description.
type DifferenceRow = ([Option<f64>; 2], String);

/// The significant differences between two groups.
fn group_differences(found: &Comparison) -> Table {
    let mut table = empty_table();
    if let Some(goal) = found.goal.as_ref().filter(|goal| goal.differs) {
        add_rows_by_difference(
            &mut table,
            format_percent,
            [(goal.share, "reach a goal".to_owned())],
        );
    }
    if found.duration.differs {
        add_rows_by_difference(
            &mut table,
            duration_from_seconds,
            [(found.duration.median, "median path duration".to_owned())],
        );
    }
    let activities = found
        .activities
        .iter()
        .filter(|one| one.having.differs)
        .map(|one| (one.having.share, format!("have {}", one.activity)));
    add_rows_by_difference(&mut table, format_percent, activities);
    let steps: Vec<_> = found.follows.iter().map(|one| &one.step).collect();
    add_steps(&mut table, &steps, &[]);
    table
}

/// The significant differences between two periods.
pub(super) fn period_differences(found: &Drift) -> Table {
    let mut table = empty_table();
    let steps: Vec<_> = found.follows.iter().collect();
    add_steps(&mut table, &steps, &found.stalls);
    table
}

fn empty_table() -> Table {
    Table::new(&[("first", Align::Right), ("second", Align::Right), ("", Align::Left)])
}

fn add_steps(table: &mut Table, steps: &[&StepDifference], stalls: &[Stall]) {
    let shares = steps.iter().filter(|step| step.share_differs).map(|step| {
        let what = match step.to.as_str() {
            END => format!("of {} are the last", step.from),
            to => format!("of {} are followed by {to}", step.from),
        };
        (step.share, what)
    });
    add_rows_by_difference(table, format_percent, shares);
    let stalls = stalls.iter().filter(|stall| stall.differs).map(|stall| {
        let activity = &stall.activity;
        let usual = duration_from_seconds(stall.usual_s);
        let what = format!("of {activity} have no next step within the usual {usual}");
        (stall.share, what)
    });
    add_rows_by_difference(table, format_percent, stalls);
    let waits = steps.iter().filter(|step| step.wait_differs).map(|step| {
        let what = format!("median time from {} to {}", step.from, step.to);
        (step.median, what)
    });
    add_rows_by_difference(table, duration_from_seconds, waits);
}

/// Adds rows of one kind, with the largest difference first.
fn add_rows_by_difference(
    table: &mut Table,
    format: fn(f64) -> String,
    rows: impl IntoIterator<Item = DifferenceRow>,
) {
    let apart = |([a, b], _): &DifferenceRow| (a.unwrap_or_default() - b.unwrap_or_default()).abs();
    let mut rows: Vec<DifferenceRow> = rows.into_iter().collect();
    rows.sort_by(|a, b| apart(b).total_cmp(&apart(a)));
    for (values, what) in rows {
        let [first, second] = values.map(|value| value.map_or_else(String::new, format));
        table.row([first, second, what]);
    }
}

fn format_percent(share: f64) -> String {
    format!("{} %", decimal(share * 100.0, 0))
}
