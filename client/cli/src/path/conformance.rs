//! `path conformance`: shows where customers deviate from a model.

use super::asked::{LogArgs, Wanted};
use crate::exit::CliError;
use crate::show::{count, decimal};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output};
use serde_json::Value;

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
    let wanted = Wanted::of("summary,conformance");
    let found = args.log.reports(wanted, global, output).await?;
    if output.json() {
        output.value(&found["conformance"]);
        return Ok(());
    }
    let check = &found["conformance"]["edge_check"];
    let number = |value: &Value| value.as_u64().unwrap_or_default();
    let (all, same) = (
        number(&found["summary"]["cases"]),
        number(&check["conforming_cases"]),
    );
    if all == 0 {
        output.talk("no customers");
        return Ok(());
    }
    output.data(format_args!(
        "{} of {} {} ({} %) followed the model",
        count(same),
        count(all),
        args.log.noun(),
        decimal(100.0 * same as f64 / all as f64, 0)
    ));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut steps: Vec<(u64, String)> = Vec::new();
    for step in check["bad_edges"].as_array().into_iter().flatten() {
        let what = format!("{} → {}", text(&step[0]), text(&step[1]));
        steps.push((number(&step[2]), what));
    }
    for (ends, words) in [("bad_starts", "start with"), ("bad_ends", "end with")] {
        for (activity, times) in check[ends].as_object().into_iter().flatten() {
            steps.push((number(times), format!("{words} {activity}")));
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
