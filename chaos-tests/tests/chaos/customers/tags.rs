//! Tags, exports, and the audiences that test tags and topics.

use crate::support::mailing::Shop;
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use std::time::Duration;

const POLICY: &str = "topics: [{ topic: news, default: unsubscribed }, { topic: offers }]";

/// Tags everyone who joins the audience `chosen`.
const WELCOME_JOURNEY: &str = "
journey: welcome
entry: [{ joins: chosen, per_day: 100 }]
stages: [{ stage: welcomed, end: done, enter: [{ add_tags: welcomed }] }]
";

/// Runs a command that must succeed, and returns its stdout.
async fn run(cli: &Cli, command: &str) -> Result<String> {
    let output = cli.run(Vec::from_iter(command.split(' '))).await?;
    ensure!(output.status.success(), "{command}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

async fn run_with_file(shop: &Shop, command: &str, name: &str, text: &str) -> Result<String> {
    let file = shop.server.scratch().join(name).display().to_string();
    std::fs::write(&file, text)?;
    shop.run(&Vec::from_iter(command.split(' ').chain([file.as_str()]))).await
}

async fn put_audience(client: &Client, name: &str, when: &str) -> Result<()> {
    let text = format!("audience: {name}\nsettle: 0s\nwhen: '{when}'");
    let saved = client.put_audience(&text, None, "test").await?;
    ensure!(saved.changed, "{saved:?}");
    Ok(())
}

fn sorted_lines(text: &str) -> Vec<&str> {
    let mut lines = Vec::from_iter(text.lines());
    lines.sort_unstable();
    lines
}

/// Waits until an audience's list and its stored count agree with these names.
async fn until_members(cli: &Cli, audience: &str, names: &[&str]) -> Result<()> {
    let keys = Vec::from_iter(names.iter().map(|name| format!("email={name}@x.org")));
    until(&format!("{audience} has {names:?}"), Duration::from_secs(60), async || {
        let listed = run(cli, &format!("audience members {audience}")).await?;
        let shown = cli.json(&["audience", "show", audience]).await?;
        Ok((sorted_lines(&listed) == keys && shown["members"] == keys.len()).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tag_starts_a_journey_and_a_tag_set_by_that_journey_selects_broadcast_recipients()
-> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let cli = shop.server.commands();
    put_audience(&shop.client, "chosen", r#"has_tag("vip")"#).await?;
    put_audience(&shop.client, "others", r#"!has_tag("welcomed")"#).await?;
    publish(&shop.client, WELCOME_JOURNEY).await?;
    for customer in ["ann@x.org tags=non-vip,trade", "bo@x.org --tag VIP", "cy@x.org"] {
        run(&cli, &format!("customer create email={customer}")).await?;
    }

    let tag = ["customer", "tag", "email=ann@x.org", "email=typo@x.org", "--add", "Vip"];
    ensure_contains(&cli.expect_exit(1, &tag).await?, "email=typo@x.org: no customer")?;
    until_members(&cli, "others", &["bo", "cy"]).await?;
    let ann = cli.json(&["customer", "show", "email=ann@x.org"]).await?;
    ensure!(ann["tags"] == serde_json::json!(["non-vip", "trade", "Vip", "welcomed"]), "{ann}");

    run_with_file(&shop, "template put news", "news.md", "Subject: News\n\nHello").await?;
    run(&cli, "customer record-consent --everyone --yes").await?;
    run(&cli, "broadcast send first --tag WELCOMED --template news --at-most 1 --wait").await?;
    ensure!(shop.subjects("ann@x.org") == ["News"] && shop.relay.received().len() == 1);

    run(&cli, "customer tag --audience chosen --remove vip --yes").await?;
    until_members(&cli, "chosen", &[]).await?;

    run(&cli, "customer create id=di --tag fair").await?;
    let notes = shop
        .send_with_attributes("crm.synced", "di", serde_json::json!({ "tags": "non-vip" }))
        .await?;
    ensure_contains(&notes, "`tags` was replaced and lost fair")?;
    let by_substring = "audience: old\nwhen: customer.tags.contains('vip')";
    ensure_contains(
        &run_with_file(&shop, "audience preview", "old.yaml", by_substring).await?,
        "use `has_tag",
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signal_adds_or_removes_list_items_only_if_edit_lists_is_set() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let cli = shop.server.commands();
    run(&cli, "customer create id=ann --tag fair --tag trial").await?;

    let send = "signal send crm.synced --customer id=ann --attributes";
    run(&cli, &format!(r#"{send} {{"tags":{{"$add":["vip"],"$remove":["trial"]}}}} --edit-lists"#))
        .await?;
    let receipt = run(&cli, &format!(r#"{send} {{"pets":{{"$add":["cat"]}}}} --json"#)).await?;
    ensure_contains(&receipt, "`pets` was read as a whole value")?;

    let ann = cli.json(&["customer", "show", "id=ann"]).await?;
    ensure!(ann["tags"] == serde_json::json!(["fair", "vip"]), "{ann}");
    ensure_contains(&ann["attributes"].to_string(), r#"{"$add":["cat"]}"#)?;

    let exported = run(&cli, "customer export id=ann").await?;
    let edits = exported.lines().filter(|line| line.contains(r#""edit_lists":true"#));
    let edits = String::from_iter(edits);
    ensure!(edits.contains("vip") && !edits.contains("pets"), "{exported}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_changes_update_an_audience_but_only_a_customers_own_choice_starts_a_journey()
-> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let cli = shop.server.commands();
    run_with_file(&shop, "contact put", "contact.yaml", POLICY).await?;
    for name in ["ann", "bo", "cy", "di"] {
        run(&cli, &format!("customer create email={name}@x.org")).await?;
    }
    run(&cli, "customer subscribe email=ann@x.org --topic news").await?;
    put_audience(&shop.client, "chosen", "subscribed(news)").await?;
    put_audience(&shop.client, "welcomed", r#"has_tag("welcomed")"#).await?;
    publish(&shop.client, WELCOME_JOURNEY).await?;
    until_members(&cli, "chosen", &["ann"]).await?;

    run(&cli, "customer create email=bo@x.org --topic news").await?;
    run(&cli, "suppression put ann@x.org --reason unsubscribed --topic news").await?;
    run(&cli, "customer unsubscribe email=di@x.org --topic news").await?;
    until_members(&cli, "chosen", &["bo"]).await?;
    run_with_file(&shop, "contact put", "contact.yaml", "topics: [{ topic: news }]").await?;
    until_members(&cli, "chosen", &["bo", "cy"]).await?;

    run(&cli, "customer subscribe email=di@x.org --topic news").await?;
    until_members(&cli, "welcomed", &["di"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tags_topics_and_consent_round_trip_through_import_and_export() -> Result<()> {
    const FILE: &str = r#"email,email (current),name,tags (list),news (topic),offers (topic),Email marketing (consent),Email suppression
ann@x.org,,"=""=1+1""","VIP, trade",yes,no,subscribed,
bo@x.org,bo@new.org,Bo,"[""Paris, France""]",not asked,not asked,not asked,bounced
cy@x.org,,Cy,,not asked,not asked,unsubscribed,
di@x.org,,Di,007,not asked,not asked,,
ed@x.org,,Ed,,pending,not asked,pending,
"#;
    let shop = Shop::open(Setup::default()).await?;
    run_with_file(&shop, "contact put", "contact.yaml", POLICY).await?;
    run_with_file(&shop, "customer import --yes", "all.csv", FILE).await?;

    let exported = run(&shop.server.commands(), "audience export --everyone").await?;
    ensure!(sorted_lines(&exported) == sorted_lines(FILE), "{exported}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn tags_are_changed_counted_and_exported_across_nodes() -> Result<()> {
    let cluster = Cluster::start(3, Setup::default()).await?;
    let cli = cluster.commands();
    put_audience(&cluster.client()?, "fair", r#"has_tag("fair")"#).await?;
    for number in 0..12 {
        run(&cli, &format!("customer create id={number} --tag fair")).await?;
        cli.expect_exit(1, &["customer", "tag", &format!("id=x{number}"), "--add", "fair"]).await?;
    }
    ensure!(run(&cli, "audience export fair").await?.lines().count() == 13);

    run(&cli, "customer tag --audience fair --add met --remove fair --yes").await?;
    let counted = cli.json(&["customer", "tags"]).await?;
    ensure!(counted == serde_json::json!({ "tag": "met", "customers": 12 }), "{counted}");
    Ok(())
}
