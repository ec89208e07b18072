//! `path compare`: compares two groups of customers.

use super::asked::{LogArgs, Wanted, conditions};
use crate::exit::CliError;
use crate::show::{count, decimal, span};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output};
use serde_json::{Value, json};

/// The end of a path, as reports call it.
const END: &str = "__END__";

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
    let mut config = args.log.asked(global).await?;
    config["compare"] = json!({
        "group": conditions("--group", &args.group)?,
        "with": conditions("--with", &args.with)?,
    });
    let log = &args.log;
    let found = log.reports_on(config, Wanted::of("compare"), global, output);
    let found = found.await?;
    if output.json() {
        output.value(&found);
        return Ok(());
    }
    let cases = [0, 1].map(|side| found["cases"][side].as_u64().unwrap_or_default());
    let others = if args.with.is_empty() {
        "others"
    } else {
        "in the second"
    };
    output.data(format_args!(
        "{} {} in the first group, {} {others}",
        count(cases[0]),
        log.noun(),
        count(cases[1])
    ));
    let table = differences(&found);
    let least = found["least_cases"].as_u64().unwrap_or_default();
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

/// What differs by more than chance, the largest difference of each kind first.
pub(super) fn differences(found: &Value) -> Table {
    let mut table = Table::new(&[
        ("first", Align::Right),
        ("second", Align::Right),
        ("", Align::Left),
    ]);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let percent = |value: &Value| match value.as_f64() {
        Some(share) => format!("{} %", decimal(share * 100.0, 0)),
        None => String::new(),
    };
    let time = |value: &Value| value.as_f64().map_or_else(String::new, span);
    let mut row = |two: &Value, shown: &dyn Fn(&Value) -> String, what: String| {
        table.row([shown(&two[0]), shown(&two[1]), what]);
    };
    if found["goal"]["differs"] == true {
        row(&found["goal"]["share"], &percent, "reach a goal".to_owned());
    }
    if found["duration"]["differs"] == true {
        let what = "median path duration".to_owned();
        row(&found["duration"]["median"], &time, what);
    }
    for one in sorted(&found["activities"], "differs", "share") {
        row(
            &one["share"],
            &percent,
            format!("have {}", text(&one["activity"])),
        );
    }
    for one in sorted(&found["follows"], "share_differs", "share") {
        let from = text(&one["from"]);
        let what = match text(&one["to"]).as_str() {
            END => format!("of {from} are the last"),
            to => format!("of {from} are followed by {to}"),
        };
        row(&one["share"], &percent, what);
    }
    for one in sorted(&found["stalls"], "differs", "share") {
        let what = format!(
            "of {} have no next step within the usual {}",
            text(&one["activity"]),
            time(&one["usual_s"])
        );
        row(&one["share"], &percent, what);
    }
    for one in sorted(&found["follows"], "wait_differs", "median") {
        let what = format!(
            "median time from {} to {}",
            text(&one["from"]),
            text(&one["to"])
        );
        row(&one["median"], &time, what);
    }
    table
}

/// The rows that differ, by how far the figures of the two groups are apart.
fn sorted<'a>(rows: &'a Value, differs: &str, figure: &str) -> Vec<&'a Value> {
    let rows = rows.as_array().into_iter().flatten();
    let mut rows: Vec<&Value> = rows.filter(|row| row[differs] == true).collect();
    let apart = |row: &Value| {
        let [a, b] = [0, 1].map(|side| row[figure][side].as_f64().unwrap_or_default());
        (a - b).abs()
    };
    rows.sort_by(|a, b| apart(b).total_cmp(&apart(a)));
    rows
}
