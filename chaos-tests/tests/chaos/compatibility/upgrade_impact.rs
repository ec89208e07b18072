//! `cluster upgrade --check` names the definitions that the release's corrections can affect.

use crate::compatibility::upgrade::start_on_fixture;
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::wait::until;

const JOURNEY: &str = "journey: nurture
entry: [{ on: web.visited }]
exit: [{ joins: buyers, outcome: neutral }]
stages:
  - { stage: open, transitions: [{ to: done, on: shop.paid }] }
  - { stage: done, end: converted }
";
const DASHBOARD: &str = "dashboard: sales
cards:
  - { title: Campaigns, type: funnel, steps: [web.visited, shop.paid], split: event.campaign }
  - { title: Losses, type: number, stages_of: nurture, metric: drop_offs }
  - { title: Entries, type: number, stages_of: nurture }
  - { title: Campaigns, type: funnel, steps: [web.visited, shop.paid], split: event.source }
";

/// The correction, kind and name of each affected definition in a workspace.
fn affected_in(workspace: &str, impact: &Value) -> Value {
    let mut found = Vec::new();
    for correction in impact["corrections"].as_array().into_iter().flatten() {
        let affected = correction["affected"].as_array().into_iter().flatten();
        for definition in affected.filter(|definition| definition["workspace"] == workspace) {
            found.push(json!([correction["name"], definition["kind"], definition["name"]]));
        }
    }
    Value::Array(found)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_upgrade_check_lists_affected_definitions_until_the_upgrade_is_finished() -> Result<()>
{
    let server = start_on_fixture("0.4.0").await?;
    let cli = server.commands();
    cli.expect_exit(0, &["workspace", "create", "outlet"]).await?;
    let client = server.client()?.with_workspace("outlet");
    client.put_audience("audience: buyers\nwhen: customer.orders > 0", None, "test").await?;
    publish(&client, JOURNEY).await?;
    client.put_dashboard(DASHBOARD, None, "test").await?;
    client.put_view("Leaks", "/paths#stages=nurture&view=funnel", 0, "test").await?;
    cli.expect_exit(0, &["workspace", "create", "blog"]).await?;
    let form =
        "--workspace blog hook put news --form --type news.sent --redirect https://example.org";
    cli.expect_exit(0, &Vec::from_iter(form.split(' '))).await?;

    let passing_check = async |command: &str| {
        until("the checks pass", HEALTHY_TIMEOUT, async || {
            let output = cli.run(command.split(' ')).await?;
            Ok(output.status.success().then_some(String::from_utf8(output.stdout)?))
        })
        .await
    };
    let text = passing_check("cluster upgrade --check").await?;
    ensure_contains(&text, "Campaigns (dashboard sales), card 1")?;
    ensure_contains(&text, "Campaigns (dashboard sales), card 4")?;
    ensure_contains(&text, "nurture (version 1)")?;

    let report: Value = passing_check("cluster upgrade --check --json").await?.parse()?;
    let expected = json!([
        ["quiet_changes", "audience", "buyers"],
        ["quiet_changes", "journey", "nurture"],
        ["split_funnels", "card", "Campaigns"],
        ["split_funnels", "card", "Campaigns"],
        ["neutral_ends", "card", "Losses"],
        ["neutral_ends", "journey", "nurture"],
        ["neutral_ends", "view", "Leaks"],
    ]);
    ensure!(affected_in("outlet", &report["impact"]) == expected, "{report}");
    let forms = json!([["unconfirmed_sign_ups", "form", "news"], ["last_topic", "form", "news"]]);
    ensure!(affected_in("blog", &report["impact"]) == forms, "{report}");
    ensure!(report["impact"]["unchecked"] == json!([]), "{report}");

    cli.expect_exit(0, &["cluster", "upgrade", "--finish"]).await?;
    let report: Value = passing_check("cluster upgrade --check --json").await?.parse()?;
    ensure!(report["impact"].is_null(), "{report}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_cluster_of_the_previous_release_is_told_only_of_this_releases_corrections() -> Result<()>
{
    let server = start_on_fixture("0.5.0").await?;
    let cli = server.commands();
    cli.expect_exit(0, &["workspace", "create", "outlet"]).await?;
    let client = server.client()?.with_workspace("outlet");
    client.put_audience("audience: buyers\nwhen: customer.orders > 0", None, "test").await?;
    publish(&client, &format!("{JOURNEY}reorder_within: 3d")).await?;

    let report: Value = until("the checks pass", HEALTHY_TIMEOUT, async || {
        let output = cli.run(["cluster", "upgrade", "--check", "--json"]).await?;
        Ok(output.status.success().then_some(String::from_utf8(output.stdout)?))
    })
    .await?
    .parse()?;
    let expected = json!([["same_second", "journey", "nurture"]]);
    ensure!(affected_in("outlet", &report["impact"]) == expected, "{report}");
    Ok(())
}
