//! `path drift`: detects recent changes in customer behaviour.

use super::compare::period_differences;
use super::log_args::{LogArgs, ReportSelection};
use crate::exit::{CliError, Exit};
use crate::show::count;
use crate::{GlobalOpts, Output};
use serde_json::json;
use sojourn_paths::report::key;
use sojourn_paths::report::types::Drift;

/// The most activities to name in a note.
const MAX_ACTIVITIES_IN_NOTE: usize = 5;

/// `sojourn path drift`.
#[derive(Debug, clap::Args)]
pub struct DriftArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Number of recent days to examine
    #[arg(long, default_value = "7", value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    days: u32,
    /// Number of preceding days to compare them with
    #[arg(long, default_value = "28", value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    before: u32,
}

/// Exits with code 1 if something has changed, so that a script can raise an alert.
pub(super) async fn run(
    args: &DriftArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let mut config = args.log.config_with_model(global).await?;
    config["drift"] = json!({ "days": args.days, "before": args.before });
    let log = &args.log;
    let found = log
        .run_reports_with_config(config, ReportSelection::new(key::DRIFT.name()), global, output)
        .await?;
    let drift = found.read(&key::DRIFT)?;
    let changed = drift.changed > 0;
    if output.json() {
        output.value(found.json(&key::DRIFT));
    } else {
        print_drift_report(&drift, changed, output);
    }
    Ok(if changed { Exit::No } else { Exit::Done })
}

fn print_drift_report(found: &Drift, changed: bool, output: &mut Output) {
    let [before, since, until] = [&found.before, &found.since, &found.until].map(|time| {
        time.as_ref().and_then(|time| time.get(..16)).map(|time| time.replace('T', " "))
    });
    let (Some(before), Some(since), Some(until)) = (before, since, until) else {
        return output.talk("there are no events to compare");
    };

    let [first, second] = found.steps.map(count);
    let periods = format!(
        "first: {before} to {since} UTC ({first} steps)\nsecond: {since} to {until} UTC ({second} steps)"
    );
    if changed {
        output.data(format_args!("{periods}\n\n{}", period_differences(found)))
    } else {
        output.talk(periods)
    }

    let strays = found.ignored_events;
    if strays > 0 {
        output.talk(format_args!(
            "ignored {strays} of the newest events, dated long after all the others; use --as-of to choose when the \
             second period ends"
        ));
    }
    let least = found.least_steps;
    if found.tests == 0 {
        return output.talk(format_args!(
            "too few steps to judge: an activity needs {least} in each period; try a higher --days or --before"
        ));
    }

    let skipped = &found.too_few_steps;
    if !skipped.is_empty() {
        let more = match skipped.len().saturating_sub(MAX_ACTIVITIES_IN_NOTE) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        output.talk(format_args!(
            "too few steps to compare what follows {}{more}: each period needs {least}",
            skipped[..skipped.len().min(MAX_ACTIVITIES_IN_NOTE)].join(", ")
        ));
    }
    if !changed {
        output.talk("no significant changes");
    }
}
