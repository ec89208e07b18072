//! `cluster upgrade`: checks that a rolling upgrade is safe, or finishes one.

mod corrections;
mod impact;

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{ActorArgs, Output};
use impact::UpgradeImpact;
use serde_json::{Value, json};
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::node_names::NodeNames;
use sojourn_sdk::{CheckResult, Client, UpgradeReport};

/// `sojourn cluster upgrade`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("step").required(true).args(["check", "finish"]))]
pub struct UpgradeArgs {
    /// Check that nodes can be restarted one by one, list what will behave differently, and show
    /// the next step; exits with code 1 if a check fails
    #[arg(long)]
    check: bool,
    /// Raise the feature level once every node runs the new version; nodes cannot be rolled back
    /// afterwards
    #[arg(long)]
    finish: bool,
    #[command(flatten)]
    by: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    args: &UpgradeArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    if args.check {
        return check_upgrade_readiness(client, output).await;
    }
    let finished = client.cluster_finish_upgrade(args.by.name()).await?;
    let level = finished.level;
    let previous = finished.previous_level;
    let summary = describe_finish_response(previous, level)?;
    if output.json() {
        output.value(
            &json!({ "level": level, "previous_level": previous, "changed": previous < level }),
        );
    } else {
        output.talk(format_args!("{summary}"));
    }
    Ok(Exit::Done)
}

/// Describes the response to `--finish`. A node of an earlier release reports success at the
/// highest level that it supports, even if the other nodes have been upgraded.
fn describe_finish_response(previous: u32, level: u32) -> Result<String, CliError> {
    const CHECK_HINT: &str = "`sojourn cluster upgrade --check` lists the nodes to upgrade";
    match (previous < level, level < NEWEST_LEVEL) {
        (true, false) => Ok(format!(
            "the upgrade is finished: the feature level rose from {previous} to {level}"
        )),
        (false, false) => Ok(format!("the cluster is already at feature level {level}")),
        (true, true) => Ok(format!(
            "the feature level rose from {previous} to {level}, but this version supports level {NEWEST_LEVEL}; {CHECK_HINT}"
        )),
        (false, true) => Err(CliError::failure(format!(
            "cannot finish the upgrade to feature level {NEWEST_LEVEL}: at least one node runs an earlier version of \
             Sojourn, so the cluster stays at level {level}; {CHECK_HINT}"
        ))),
    }
}

async fn check_upgrade_readiness(client: &Client, output: &mut Output) -> Result<Exit, CliError> {
    let report = client.cluster_check_upgrade().await.map_err(CliError::from_query)?;
    let impact = UpgradeImpact::assess(client, &report).await;

    if output.json() {
        output.value(&to_json(&report, impact.as_ref()));
    } else {
        let columns = ["check", "result", "detail"].map(|name| (name, Align::Left));
        let mut table = Table::new(&columns);
        for check in &report.checks {
            table.row([check.name, check_result_name(check.result), check.detail.as_str()]);
        }
        let names = super::node_names(client).await;
        output.data(table);
        if let Some(impact) = &impact {
            impact.print(output);
        }
        output.data(format_args!(
            "\nfeature level {}: {}",
            report.level,
            next_step_advice(&report, &names)
        ));
    }
    Ok(if report.is_ready() { Exit::Done } else { Exit::No })
}

fn check_result_name(result: CheckResult) -> &'static str {
    match result {
        CheckResult::Passed => "passed",
        CheckResult::Warning => "warning",
        CheckResult::Failed => "failed",
    }
}

fn next_step_advice(report: &UpgradeReport, names: &NodeNames) -> String {
    let target = report.target_level;
    if !report.is_ready() {
        return "fix the failed checks before you restart a node".to_owned();
    }
    if !report.nodes_to_upgrade.is_empty() {
        let nodes = names.nodes(&report.nodes_to_upgrade);
        format!("to reach level {target}, restart {nodes} with the new version, one at a time")
    } else if report.can_finish() {
        format!("every node supports level {target}; run `sojourn cluster upgrade --finish`")
    } else {
        "the cluster is up to date".to_owned()
    }
}

fn to_json(report: &UpgradeReport, impact: Option<&UpgradeImpact>) -> Value {
    let checks = report.checks.iter().map(
        |check| json!({ "name": check.name, "result": check_result_name(check.result), "detail": check.detail }),
    );
    json!({
        "level": report.level, "target_level": report.target_level, "ready": report.is_ready(),
        "can_finish": report.can_finish(), "nodes_to_upgrade": report.nodes_to_upgrade,
        "checks": checks.collect::<Vec<_>>(), "impact": impact.map(UpgradeImpact::to_json),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_release_cannot_report_the_upgrade_as_finished() {
        let old = NEWEST_LEVEL - 1;
        let new = NEWEST_LEVEL;
        let refusal = describe_finish_response(old, old).expect_err("nothing was finished");
        assert_eq!(refusal.exit, Exit::No);
        assert!(refusal.text.contains("runs an earlier version"));
        for (previous, level, expected) in [
            (old - 1, old, "but this version supports"),
            (old, new, "the upgrade is finished"),
            (new, new, "already at"),
            (new + 1, new + 1, "already at"),
        ] {
            let summary = describe_finish_response(previous, level).expect("a success");
            assert!(summary.contains(expected), "{summary}");
        }
    }
}
