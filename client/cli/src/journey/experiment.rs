//! `journey experiment`: compares the groups of a split.

use super::email_test;
use crate::exit::{CliError, Exit};
use crate::report::goal::{definition_json, describe_goal};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, json, show};
use serde_json::{Value, json};
use sojourn_journey::reports::experiment::MIN_CUSTOMERS_PER_GROUP;
use sojourn_proto::v1::{
    Experiment, ExperimentDifference, ExperimentGroup, ExperimentMetric, ExperimentMetricGroup,
    ExperimentPeriod,
};

/// `sojourn journey experiment NAME [SPLIT]`.
#[derive(Debug, clap::Args)]
pub struct ExperimentArgs {
    /// Journey name
    name: String,
    /// Split name [default: all splits]
    split: Option<String>,
}

pub(super) async fn run(
    args: &ExperimentArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = crate::options::with_report_progress(&global.client().await?);
    let experiments = client
        .experiments(&args.name, args.split.as_deref())
        .await
        .map_err(CliError::from_query)?;
    print_experiments(&args.name, &experiments, output);
    Ok(Exit::Done)
}

pub(crate) fn print_experiments(journey: &str, experiments: &[Experiment], output: &mut Output) {
    if output.json() {
        let experiments: Vec<Value> = experiments.iter().map(to_json).collect();
        output.value(&json!({ "journey": journey, "experiments": experiments }));
    } else if experiments.is_empty() {
        output.talk(format_args!("journey {journey} has no splits"));
    } else {
        let periods = experiments.iter().flat_map(|experiment| {
            experiment.periods.iter().map(move |period| period_text(&experiment.split, period))
        });
        output.data(periods.collect::<Vec<_>>().join("\n\n"));
    }
}

fn period_text(split: &str, period: &ExperimentPeriod) -> String {
    let versions: Vec<String> = period.versions.iter().map(u32::to_string).collect();
    let mut lines = vec![format!(
        "{split}: version{} {}, published {}{}",
        if versions.len() == 1 { "" } else { "s" },
        versions.join(", "),
        show::time(Some(period.published_at)),
        if period.current { " (current)" } else { "" }
    )];
    if let Some(results) = &period.email_test {
        lines.push(email_test::results_text(results));
        return lines.join("\n");
    }
    lines.extend(period.signal_goal.iter().map(|goal| format!("goal: {}", describe_goal(goal))));
    lines.push(groups_table(period).to_string());

    let measured = period.metrics.iter().filter(|m| !m.groups.is_empty());
    lines.extend(measured.map(|metric| metric_text(metric, &period.groups)));
    if !period.metrics_error.is_empty() {
        lines.push(format!("warning: the metrics are unavailable: {}", period.metrics_error));
    } else if !period.metrics.is_empty() {
        lines.push(
            "the metrics' intervals allow for repeated reading, but are approximate: rare large amounts can make them too narrow"
                .to_owned(),
        );
    }
    let has_window = |m: &ExperimentMetric| !m.within.is_empty() && !m.groups.is_empty();
    if period.metrics.iter().any(has_window) {
        lines.push(
            "customers whose window is still open count with what they have so far, which favours a group that acts sooner"
                .to_owned(),
        );
    }
    if !period.metrics_warning.is_empty() {
        lines.push(format!("warning: {}", period.metrics_warning));
    }

    lines.push(verdict_text(period));
    if !period.outcome.is_empty() {
        lines.push(format!("the journey has no goal, so the outcome `{}` counts", period.outcome));
    }
    if period.sample_mismatch {
        lines.push(
            "warning: the group sizes do not fit the shares, so the result may be biased"
                .to_owned(),
        );
    }
    if period.merges_across > 0 {
        let merges = show::count(period.merges_across);
        lines.push(format!("merges across groups: {merges}"));
    }
    lines.join("\n")
}

fn groups_table(period: &ExperimentPeriod) -> Table {
    let mut table = Table::new(&[
        ("group", Align::Left),
        ("share", Align::Right),
        ("customers", Align::Right),
        ("goals", Align::Right),
        ("rate", Align::Right),
        ("difference", Align::Right),
        ("95% interval", Align::Left),
    ]);

    for group in &period.groups {
        let (difference, interval) = match group.difference {
            Some(d) => (
                format!("{:+.1} pts", d.estimate * 100.0),
                format!("{:+.1} to {:+.1}", d.low * 100.0, d.high * 100.0),
            ),
            None if group.baseline => ("baseline".to_owned(), String::new()),
            None => ("-".to_owned(), String::new()),
        };
        let holdout = if group.holdout { " (holdout)" } else { "" };
        let rate = group.rate.map(|rate| format!("{:.1}%", rate * 100.0));
        table.row([
            format!("{}{holdout}", group.group),
            format!("{}%", group.share),
            show::count(group.customers),
            if period.goals_unavailable { "-".to_owned() } else { show::count(group.goals) },
            rate.unwrap_or_else(|| "-".to_owned()),
            difference,
            interval,
        ]);
    }
    table
}

fn metric_text(metric: &ExperimentMetric, groups: &[ExperimentGroup]) -> String {
    let mut table = Table::new(&[
        ("group", Align::Left),
        ("customers", Align::Right),
        ("signals", Align::Right),
        ("total", Align::Right),
        ("per customer", Align::Right),
        ("difference", Align::Right),
        ("95% interval", Align::Left),
    ]);

    // Small means, such as refunds per customer, need more decimals to differ.
    let is_small = |group: &ExperimentMetricGroup| group.mean.is_none_or(|mean| mean.abs() < 1.0);
    let decimals = if metric.groups.iter().all(is_small) { 3 } else { 2 };
    for (result, group) in metric.groups.iter().zip(groups) {
        let (difference, interval) = match result.difference {
            Some(d) => (
                format!("{:+.decimals$}", d.estimate),
                format!("{:+.decimals$} to {:+.decimals$}", d.low, d.high),
            ),
            None if group.baseline => ("baseline".to_owned(), String::new()),
            None => ("-".to_owned(), String::new()),
        };
        let mean = result.mean.map(|mean| format!("{mean:.decimals$}"));
        table.row([
            result.group.clone(),
            show::count(result.customers),
            show::count(result.signals),
            format!("{:.2}", result.total),
            mean.unwrap_or_else(|| "-".to_owned()),
            difference,
            interval,
        ]);
    }

    let mut text = format!("\n{}", metric.title);
    if !metric.within.is_empty() {
        text += &format!(", within {}", metric.within);
    }
    if metric.lower_is_better {
        text += " (lower is better)";
    }
    text += &format!("\n{table}");

    let lacking: Vec<String> = metric
        .groups
        .iter()
        .filter(|g| g.without_amount > 0)
        .map(|group| format!("{} in group {}", show::count(group.without_amount), group.group))
        .collect();
    if !lacking.is_empty() {
        let lacking = lacking.join(", ");
        text +=
            &format!("\nwarning: some signals have no numeric amount and add nothing ({lacking})");
    }
    text
}

fn verdict_text(period: &ExperimentPeriod) -> String {
    let winner = &period.winner;
    let is_in_doubt = !period.metrics_error.is_empty() || !period.metrics_warning.is_empty();
    if !period.winner_behind_on.is_empty() {
        let titles = period.winner_behind_on.join(", ");
        format!("{winner} leads on the goal, but is behind on {titles}")
    } else if !winner.is_empty() && is_in_doubt {
        format!("{winner} leads on the goal; check the metrics before adopting it")
    } else if !winner.is_empty() {
        format!("winner: {winner}")
    } else if period.goals_unavailable {
        "no winner: the goals could not be counted".to_owned()
    } else if period.goal.is_empty() && period.outcome.is_empty() && period.signal_goal.is_none() {
        "no winner: the journey had no goal, and conversions were not yet counted".to_owned()
    } else if period.groups.len() < 2 {
        "no winner: only one group has a share".to_owned()
    } else if period.groups.iter().any(|g| g.customers < MIN_CUSTOMERS_PER_GROUP) {
        format!("no winner yet: each group needs at least {MIN_CUSTOMERS_PER_GROUP} customers")
    } else {
        "no winner yet: no group is clearly ahead".to_owned()
    }
}

fn difference_json(d: ExperimentDifference) -> Value {
    json!({ "estimate": d.estimate, "low": d.low, "high": d.high, "significant": d.significant })
}

fn non_empty_name(name: &str) -> Option<&str> {
    (!name.is_empty()).then_some(name)
}

fn metric_json(metric: &ExperimentMetric) -> Value {
    let groups = metric.groups.iter().map(|group| {
        json!({
            "group": group.group, "customers": group.customers, "signals": group.signals,
            "without_amount": group.without_amount, "total": group.total, "mean": group.mean,
            "difference": group.difference.map(difference_json),
        })
    });
    json!({
        "title": metric.title, "within": non_empty_name(&metric.within), "lower_is_better": metric.lower_is_better,
        "groups": groups.collect::<Value>(), "currency": non_empty_name(&metric.currency),
    })
}

fn to_json(experiment: &Experiment) -> Value {
    let group = |group: &ExperimentGroup| {
        let difference = group.difference.map(difference_json);
        json!({
            "group": group.group, "share": group.share, "holdout": group.holdout, "baseline": group.baseline,
            "customers": group.customers, "goals": group.goals, "rate": group.rate, "difference": difference,
        })
    };
    let periods = experiment.periods.iter().map(|period| {
        json!({
            "versions": period.versions, "published_at": json::time_to_json(Some(period.published_at)),
            "current": period.current, "goal": non_empty_name(&period.goal), "winner": non_empty_name(&period.winner),
            "outcome": non_empty_name(&period.outcome),
            "signal_goal": period.signal_goal.as_ref().map(definition_json), "goals_unavailable": period.goals_unavailable,
            "groups": period.groups.iter().map(group).collect::<Value>(),
            "sample_mismatch": period.sample_mismatch, "merges_across": period.merges_across,
            "metrics": period.metrics.iter().map(metric_json).collect::<Value>(),
            "metrics_error": non_empty_name(&period.metrics_error), "metrics_warning": non_empty_name(&period.metrics_warning),
            "winner_behind_on": period.winner_behind_on,
            "email_test": period.email_test.as_ref().map(email_test::results_json),
        })
    });
    json!({ "split": experiment.split, "periods": periods.collect::<Value>() })
}
