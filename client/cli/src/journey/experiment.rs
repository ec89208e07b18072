//! `journey experiment`: compares the groups of a split.

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{GlobalOpts, Output, json, show};
use serde_json::{Value, json};
use sojourn_journey::experiment::MIN_CUSTOMERS;
use sojourn_proto::v1::{Experiment, ExperimentGroup, ExperimentPeriod};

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
    let client = global.client().await?;
    let experiments = client.experiments(&args.name, args.split.as_deref()).await;
    let experiments = experiments.map_err(CliError::reading)?;
    if output.json() {
        let experiments: Vec<Value> = experiments.iter().map(to_json).collect();
        output.value(&json!({ "journey": args.name, "experiments": experiments }));
    } else if experiments.is_empty() {
        output.talk(format_args!("journey {} has no splits", args.name));
    } else {
        let periods = experiments.iter().flat_map(|experiment| {
            let periods = experiment.periods.iter();
            periods.map(move |period| text(&experiment.split, period))
        });
        output.data(periods.collect::<Vec<_>>().join("\n\n"));
    }
    Ok(Exit::Done)
}

fn text(split: &str, period: &ExperimentPeriod) -> String {
    let versions: Vec<String> = period.versions.iter().map(u32::to_string).collect();
    let mut lines = vec![
        format!(
            "{split}: version{} {}, published {}{}",
            if versions.len() == 1 { "" } else { "s" },
            versions.join(", "),
            show::time(Some(period.published_at)),
            if period.current { " (current)" } else { "" }
        ),
        table(&period.groups).to_string(),
        verdict(period),
    ];
    if !period.outcome.is_empty() {
        lines.push(format!(
            "the journey has no goal, so the outcome `{}` counts",
            period.outcome
        ));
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

fn table(groups: &[ExperimentGroup]) -> Table {
    let mut table = Table::new(&[
        ("group", Align::Left),
        ("share", Align::Right),
        ("customers", Align::Right),
        ("goals", Align::Right),
        ("rate", Align::Right),
        ("difference", Align::Right),
        ("95% interval", Align::Left),
    ]);
    for group in groups {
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
            show::count(group.goals),
            rate.unwrap_or_else(|| "-".to_owned()),
            difference,
            interval,
        ]);
    }
    table
}

fn verdict(period: &ExperimentPeriod) -> String {
    if !period.winner.is_empty() {
        format!("winner: {}", period.winner)
    } else if period.goal.is_empty() && period.outcome.is_empty() {
        "no winner: the journey had no goal, and conversions were not yet counted".to_owned()
    } else if period.groups.len() < 2 {
        "no winner: only one group has a share".to_owned()
    } else if period.groups.iter().any(|g| g.customers < MIN_CUSTOMERS) {
        format!("no winner yet: each group needs at least {MIN_CUSTOMERS} customers")
    } else {
        "no winner yet: no group is clearly ahead".to_owned()
    }
}

fn to_json(experiment: &Experiment) -> Value {
    let group = |group: &ExperimentGroup| {
        let difference = group.difference.map(
            |d| json!({ "estimate": d.estimate, "low": d.low, "high": d.high, "significant": d.significant }),
        );
        json!({
            "group": group.group, "share": group.share, "holdout": group.holdout, "baseline": group.baseline,
            "customers": group.customers, "goals": group.goals, "rate": group.rate, "difference": difference,
        })
    };
    let named = |name: &str| (!name.is_empty()).then(|| name.to_owned());
    let periods = experiment.periods.iter().map(|period| {
        json!({
            "versions": period.versions, "published_at": json::time(Some(period.published_at)),
            "current": period.current, "goal": named(&period.goal), "winner": named(&period.winner),
            "outcome": named(&period.outcome),
            "groups": period.groups.iter().map(group).collect::<Value>(),
            "sample_mismatch": period.sample_mismatch, "merges_across": period.merges_across,
        })
    });
    json!({ "split": experiment.split, "periods": periods.collect::<Value>() })
}
