//! `path losses`: shows who reaches the goal, and the steps that lose the most customers.

use super::log_args::{LogArgs, ReportSelection};
use super::overview::format_percent;
use crate::exit::CliError;
use crate::show::count;
use crate::{GlobalOpts, Output};
use sojourn_paths::report::key;
use sojourn_paths::report::types::GoalProgress;
use std::cmp::Reverse;

/// `sojourn path losses`.
#[derive(Debug, clap::Args)]
pub struct LossesArgs {
    #[command(flatten)]
    log: LogArgs,
    /// Maximum number of losses to name
    #[arg(long, default_value = "3", value_name = "COUNT")]
    top: usize,
}

pub(super) async fn run(
    args: &LossesArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let wanted = ReportSelection::new(key::GOAL_PROGRESS.name());
    let found = args.log.run_reports(wanted, global, output).await?;
    if output.json() {
        output.value(found.json(&key::GOAL_PROGRESS));
    } else {
        let progress = found.read(&key::GOAL_PROGRESS)?;
        output.data(format_losses(&progress, args.log.case_noun(), args.top));
    }
    Ok(())
}

fn format_losses(progress: &GoalProgress, noun: &str, top: usize) -> String {
    if progress.cases == 0 {
        return "there are no events yet".to_owned();
    }
    let share = |part: u64, all: u64| {
        let percent = format_percent(part as f64 / all as f64);
        format!("{} of {} {noun} ({percent})", count(part), count(all))
    };

    let mut lines = vec![if progress.goals.is_empty() {
        "there is no goal; choose one with --goal".to_owned()
    } else {
        let converted = share(progress.converted, progress.cases);
        format!(
            "{converted} reach {}; choose another goal with --goal",
            progress.goals.join(" or ")
        )
    }];

    let mut losses = Vec::from_iter(progress.steps.iter().filter(|(_, step)| step.stopped > 0));
    losses.sort_by_key(|(_, step)| Reverse(step.stopped));
    for (name, step) in losses.into_iter().take(top) {
        lines.push(format!("{} stop after {name}", share(step.stopped, step.cases)));
    }

    if !progress.route.is_empty() {
        let goal = progress.goals.join(" or ");
        lines.push(format!("main route: {} > {goal}", progress.route.join(" > ")));
    }
    if !progress.order.is_empty() {
        lines.push(format!(
            "order of steps: {}; correct it with --step-order",
            progress.order.join(", ")
        ));
    }
    lines.join("\n")
}
