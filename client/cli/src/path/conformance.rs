//! `path conformance`: shows where customers deviate from a model.

use super::log_args::{LogArgs, ReportSelection};
use crate::exit::CliError;
use crate::show::{count, decimal};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output};
use sojourn_paths::report::key;
use sojourn_paths::report::types::PairCount;

/// `sojourn path conformance`.
#[derive(Debug, clap::Args)]
pub struct ConformanceArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Maximum number of steps to list
    #[arg(long, default_value = "20", value_name = "COUNT")]
    top: usize,
}

pub(super) async fn run(
    args: &ConformanceArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let wanted = ReportSelection::new("summary,conformance");
    let found = args.log.run_reports(wanted, global, output).await?;
    if output.json() {
        output.value(found.json(&key::CONFORMANCE));
        return Ok(());
    }

    let check = found.read(&key::CONFORMANCE)?.edge_check;
    let all = found.read(&key::SUMMARY)?.cases;
    let same = check.conforming_cases;
    if all == 0 {
        output.talk("no customers");
        return Ok(());
    }
    output.data(format_args!(
        "{} of {} {} ({} %) followed the model",
        count(same),
        count(all),
        args.log.case_noun(),
        decimal(100.0 * same as f64 / all as f64, 0)
    ));

    let mut steps: Vec<(u64, String)> = Vec::new();
    for PairCount(from, to, times) in check.bad_edges {
        steps.push((times, format!("{from} → {to}")));
    }
    for (ends, words) in [(check.bad_starts, "start with"), (check.bad_ends, "end with")] {
        for (activity, times) in ends {
            steps.push((times, format!("{words} {activity}")));
        }
    }
    steps.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| a.1.cmp(&b.1)));

    let mut table = Table::new(&[("times", Align::Right), ("outside of it", Align::Left)]);
    for (times, what) in steps.into_iter().take(args.top) {
        table.row([count(times), what]);
    }
    if !table.is_empty() {
        output.data(format_args!("\n{table}"));
    }
    Ok(())
}
