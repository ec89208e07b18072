//! Splits and gradual rollouts on running servers.

mod lower_bounds;

use crate::support::{customer, ensure_contains, execution, publish, send, signal};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::ExperimentPeriod;
use sojourn_client::{Client, Fate, Signal};
use sojourn_journey::data::draw::{draw, is_in_share};
use sojourn_journey::data::signal::Identifier;
use std::ops::Range;

fn trial_journey(control: u32) -> String {
    format!(
        "
journey: trial
goal: {{ stage: paid, within: 14d }}
entry: [{{ on: trial.started }}]
exit: [{{ on: trial.left }}]
stages:
  - stage: choose
    split:
      name: offer
      groups:
        - {{ group: control, share: {control}, to: waiting, holdout: true }}
        - {{ group: discount, share: {}, to: offered }}
  - {{ stage: offered, transitions: [{{ to: paid, on: order.paid }}] }}
  - {{ stage: waiting, transitions: [{{ to: paid, on: order.paid }}] }}
  - {{ stage: paid, end: converted }}
",
        100 - control
    )
}

/// The trial journey with experiment metrics. Only a metric uses `shop.paid`, and the
/// `trial.started` signal that leads to the split must not count towards `Refunds`.
fn journey_with_metrics(control: u32) -> String {
    let metrics = "      metrics:
        - { title: Revenue, on: shop.paid, sum: signal.data.amount, where: signal.data.currency == 'EUR', within: 14d }
        - { title: Refunds, on: [shop.refunded, trial.started], where: signal.id.contains('-1-'), better: lower }
      groups:";
    trial_journey(control).replace("      groups:", metrics)
}

/// Pays in euros, some days ago.
async fn pay(client: &Client, who: &Identifier, amount: Value, days_ago: i64) -> Result<()> {
    let paid = Signal::new("shop.paid")
        .customer(&who.name, &who.value)
        .data(&json!({ "amount": amount, "currency": "EUR" }))?;
    send(client, paid.time(ago(days_ago))).await.map(drop)
}

fn ago(days: i64) -> jiff::Timestamp {
    jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24 * days)
}

/// Each group's customers, signals, signals without an amount, and total.
fn totals(metric: &Value) -> Value {
    let groups = metric["groups"].as_array().into_iter().flatten();
    let row = |g: &Value| json!([g["customers"], g["signals"], g["without_amount"], g["total"]]);
    groups.map(row).collect()
}

fn key(name: &str, value: &str) -> Identifier {
    Identifier::new(name, value).expect("a valid identifier")
}

/// Whether a customer is assigned to the control group when its share is 50%.
fn is_held_out(workspace: &str, name: &str, value: &str) -> bool {
    draw(workspace, "trial", "offer", &key(name, value)) < 5_000
}

fn names(numbers: Range<u32>) -> Vec<String> {
    numbers.map(|n| format!("c{n}")).collect()
}

async fn send_to_each(client: &Client, kind: &str, round: u32, names: &[String]) -> Result<()> {
    let one = |name: &String| {
        send(client, signal(kind, &customer(name), &format!("{kind}-{round}-{name}")))
    };
    try_join_all(names.iter().map(one)).await.map(drop)
}

async fn periods(client: &Client) -> Result<Vec<ExperimentPeriod>> {
    let experiment = client.experiments("trial", Some("offer")).await?.pop();
    Ok(experiment.context("no experiment")?.periods)
}

/// The customers and goals of each group.
fn counts(period: &ExperimentPeriod) -> Vec<(usize, usize)> {
    period.groups.iter().map(|g| (g.customers as usize, g.goals as usize)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn groups_and_results_survive_new_shares_and_a_killed_node() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let client = cluster.client()?.with_workspace("shop");
    publish(&client, &journey_with_metrics(50)).await?;
    let everyone = names(0..300);
    let (control, discount): (Vec<String>, Vec<String>) =
        everyone.iter().cloned().partition(|name| is_held_out("shop", "id", name));
    send_to_each(&client, "trial.started", 1, &everyone).await?;
    send_to_each(&client, "order.paid", 1, &control[..10]).await?;
    send_to_each(&client, "order.paid", 1, &discount[..90]).await?;

    // The remaining executions are still active when the shares change. They count towards the
    // period in which they were assigned.
    publish(&client, &journey_with_metrics(10)).await?;
    cluster.kill(1)?;
    send_to_each(&client, "order.paid", 2, &discount[90..100]).await?;
    send_to_each(&client, "trial.left", 1, &everyone).await?;
    send_to_each(&client, "trial.started", 2, &everyone).await?;
    for name in &control {
        let stage = execution(&client, &customer(name), "trial").await?.stage;
        ensure!(stage == "waiting", "{name} moved to {stage}");
    }
    send_to_each(&client, "order.paid", 3, &everyone).await?;
    send_to_each(&client, "trial.started", 1, &names(300..320)).await?;
    cluster.restart(1).await?;
    cluster.wait_until_healthy(3).await?;
    cluster.verify().await?;

    let found = periods(&client).await?;
    ensure!(found.len() == 2, "{found:?}");
    let first = &found[0];
    let second = &found[1];
    ensure!(counts(first) == [(control.len(), 10), (discount.len(), 100)], "{first:?}");
    ensure!(first.winner == "discount" && !first.current && !first.sample_mismatch, "{first:?}");
    let newcomers: usize = counts(second).iter().map(|group| group.0).sum();
    ensure!(newcomers == 20 && second.current && second.winner.is_empty(), "{second:?}");

    let cli = cluster.commands();
    let command =
        ["journey", "experiment", "trial", "offer", "--workspace", "shop", "--deadline", "60s"];
    let text = cli.expect_exit(0, &command).await?;
    ensure_contains(&text, "nothing has counted towards Revenue yet")?;
    ensure_contains(&text, "discount leads on the goal; check the metrics")?;
    let printed = cli.json(&command).await?;
    ensure!(printed["experiments"][0]["periods"][0]["groups"][1]["goals"] == 100, "{printed}");

    // These customers' executions have ended. A payment from before the split does not count, nor
    // does one in dollars.
    for (name, amount, days_ago) in [
        (&control[0], json!(600), 0),
        (&control[0], json!("12.50"), 0),
        (&control[1], json!(null), 0),
        (&control[2], json!(9_000), 1),
        (&discount[0], json!(100), 0),
    ] {
        pay(&client, &key("id", name), amount, days_ago).await?;
    }
    let dollars = signal("shop.paid", &customer(&discount[1]), "dollars");
    send(&client, dollars.data(&json!({ "amount": 5_000, "currency": "USD" }))?).await?;
    send_to_each(&client, "shop.refunded", 1, &control[..2]).await?;
    let printed = cli.json(&command).await?;
    let periods = &printed["experiments"][0]["periods"];
    let revenue = &periods[0]["metrics"][0];
    let refunds = &periods[0]["metrics"][1];
    let held_out = control.len();
    let offered = discount.len();
    ensure!(
        totals(revenue) == json!([[held_out, 3, 1, 612.5], [offered, 1, 0, 100.0]])
            && totals(refunds) == json!([[held_out, 2, 0, 2.0], [offered, 0, 0, 0.0]])
            && revenue["groups"][0]["mean"] == 612.5 / held_out as f64
            && revenue["groups"][1]["difference"]["significant"] == false
            && periods[0]["winner_behind_on"] == json!(["Revenue"])
            && periods[1]["metrics"][0]["groups"][1]["customers"] == second.groups[1].customers,
        "{printed}"
    );
    let text = cli.expect_exit(0, &command).await?;
    ensure_contains(&text, "discount leads on the goal, but is behind on Revenue")?;
    ensure_contains(&text, "add nothing (1 in group control)")?;
    ensure!(!text.contains("winner: discount"), "{text}");
    pay(&client, &key("id", &discount[2]), json!(2_000), 0).await?;
    ensure_contains(&cli.expect_exit(0, &command).await?, "winner: discount")?;

    let misspelt = ["journey", "experiment", "trial", "ofer", "--workspace", "shop"];
    ensure_contains(&cli.expect_exit(1, &misspelt).await?, "expected one of offer")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_signal_that_takes_two_runs_through_a_split_counts_the_customer_once() -> Result<()> {
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let first = "reentry: { mode: concurrent }\nstages:\n  - { stage: new, transitions: [{ to: choose, on: trial.used }] }\n";
    publish(&client, &trial_journey(50).replace("stages:\n", first)).await?;
    let ada = ["ada".to_owned()];
    send_to_each(&client, "trial.started", 1, &ada).await?;
    send_to_each(&client, "trial.started", 2, &ada).await?;
    send_to_each(&client, "trial.used", 1, &ada).await?;
    server.kill_and_restart().await?;
    send_to_each(&client, "order.paid", 1, &ada).await?;
    let mut found = counts(&periods(&client).await?[0]);
    found.sort_unstable();
    ensure!(found == [(0, 0), (1, 1)], "{found:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn merged_customers_keep_the_earlier_group() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    cli.expect_exit(0, &["identity", "put", "id", "device"]).await?;
    publish(&client, &journey_with_metrics(50)).await?;
    let pick = |name: &str, held_out: bool| {
        names(0..100).into_iter().find(|value| is_held_out("default", name, value) == held_out)
    };
    let (device, id) = pick("device", true).zip(pick("id", false)).context("no such customers")?;
    let anonymous = |kind: &str, number: &str| {
        Signal::with_id(kind, number).source("story").customer("device", &device)
    };
    send(&client, anonymous("trial.started", "1").time(ago(20))).await?;
    send(&client, signal("trial.started", &customer(&id), "2")).await?;
    send(&client, signal("trial.left", &customer(&id), "3").customer("device", &device)).await?;
    send(&client, signal("trial.started", &customer(&id), "4")).await?;

    let stage = execution(&client, &customer(&id), "trial").await?.stage;
    ensure!(stage == "waiting", "the merged customer is in {stage}");
    let period = periods(&client).await?.remove(0);
    ensure!(period.merges_across == 1 && counts(&period) == [(1, 0), (1, 0)], "{period:?}");
    let exported = cli.expect_exit(0, &["customer", "export", &format!("id={id}")]).await?;
    ensure_contains(&exported, r#""group":"control""#)?;

    // An anonymous visitor's payments are stored because a metric uses them, and count once the
    // visitor is identified. The metric's window starts at the earlier of the merged customer's two
    // splits.
    let stranger = key("device", "tablet");
    pay(&client, &stranger, json!(40), 10).await?;
    pay(&client, &stranger, json!(7), 5).await?;
    let linking = signal("trial.left", &customer(&id), "5").customer("device", "tablet");
    send(&client, linking).await?;
    // When the control group's share drops to 0, the customer is reassigned, but still counts in
    // their original group and period.
    publish(&client, &journey_with_metrics(0)).await?;
    send(&client, signal("trial.started", &customer(&id), "6")).await?;
    ensure!(execution(&client, &customer(&id), "trial").await?.stage == "offered");
    let report = ["journey", "experiment", "trial", "--deadline", "60s"];
    let printed = cli.json(&report).await?;
    ensure_contains(&printed.to_string(), "leave out 1 of 1 customers in discount")?;
    let revenue =
        |period: usize| totals(&printed["experiments"][0]["periods"][period]["metrics"][0]);
    ensure!(
        revenue(0) == json!([[1, 1, 0, 40.0], [0, 0, 0, 0.0]])
            && revenue(1) == json!([[0, 0, 0, 0.0]]),
        "{printed}"
    );
    Ok(())
}

#[tokio::test]
async fn a_simulation_assigns_the_same_experiment_groups_as_its_workspace() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let journey = dir.path().join("trial.yaml");
    let input = dir.path().join("in.csv");
    let everyone = names(0..500);
    std::fs::write(&journey, trial_journey(50))?;
    std::fs::write(&input, format!("who\n{}\n", everyone.join("\n")))?;
    let journey = journey.to_string_lossy();
    let input = input.to_string_lossy();
    let mapping = "--id who --customer id=who --type-const trial.started --source web";
    for workspace in ["default", "shop"] {
        let mut command = vec!["simulate", &*journey, "--input", &*input];
        command.extend(["--workspace", workspace]);
        command.extend(mapping.split(' '));
        // `simulate` calls no server.
        let printed = Cli::new("http://127.0.0.1:0").json(&command).await?;
        let held_out = everyone.iter().filter(|n| is_held_out(workspace, "id", n));
        let waiting = &printed["reports"][0]["stages"][2];
        ensure!(waiting["here"] == held_out.count(), "{workspace}: {waiting}");
    }
    Ok(())
}

fn welcome_journey(entry: &str) -> String {
    format!(
        "{{ journey: welcome, entry: [{{ on: {entry} }}], reentry: {{ mode: concurrent }},
           stages: [{{ stage: new, transitions: [{{ to: over, on: a.end }}] }}, {{ stage: over, end: done }}] }}"
    )
}

/// Enters 60 customers, and checks that `share` percent get version 2 and the rest version 1.
async fn expect_share(client: &Client, round: u32, share: u32) -> Result<()> {
    let names = names(0..60);
    send_to_each(client, "a.start", round, &names).await?;
    for name in &names {
        let is_new = is_in_share("default", "welcome", 2, &key("id", name), share);
        let found = execution(client, &customer(name), "welcome").await?.version;
        ensure!(found == 1 + u32::from(is_new), "at {share}%, {name} got version {found}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_is_rolled_out_by_share() -> Result<()> {
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let old = welcome_journey("[a.start, a.old]");
    let new = welcome_journey("[a.start, a.new]");
    let refusal = async |text: &str, share: u32| {
        let refused = client.publish_share(text, share, "test").await.err();
        refused.map(|error| error.to_string()).unwrap_or_default()
    };
    ensure_contains(&refusal(&old, 10).await, "without a share first")?;
    publish(&client, &old).await?;
    ensure_contains(&refusal(&old, 10).await, "already live for everyone")?;
    ensure_contains(&refusal(&new, 101).await, "0 to 100")?;

    ensure!(!client.publish_share(&new, 25, "test").await?.unchanged);
    ensure!(client.publish_share(&new, 25, "test").await?.unchanged);
    let delete = ["journey", "delete", "welcome", "--version", "1"];
    ensure_contains(&cli.expect_exit(1, &delete).await?, "version 1 is live")?;
    server.kill_and_restart().await?;
    expect_share(&client, 1, 25).await?;
    let shown = cli.json(&["journey", "show", "welcome"]).await?;
    ensure!(shown["rollout"] == json!({ "share": 25, "previous_version": 1 }), "{shown}");

    // Each customer enters by the rules of their own version.
    for name in names(100..120) {
        let is_new = is_in_share("default", "welcome", 2, &key("id", &name), 25);
        for (kind, enters) in [("a.old", !is_new), ("a.new", is_new)] {
            let receipt =
                send(&client, signal(kind, &customer(&name), &format!("{kind}{name}"))).await?;
            let started =
                receipt.parts.iter().any(|part| matches!(part.fate, Some(Fate::Started { .. })));
            ensure!(started == enters, "{kind} of {name}: {receipt:?}");
        }
    }

    for (round, share) in [(2, 70), (3, 0), (4, 100)] {
        client.publish_share(&new, share, "test").await?;
        expect_share(&client, round, share).await?;
    }
    ensure!(client.journeys().await?[0].rollout.is_none());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn planning_and_publishing_say_when_a_rollout_ends() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, &welcome_journey("[a.old]")).await?;
    let file = server.scratch().join("welcome.yaml");
    std::fs::write(&file, welcome_journey("[a.new]"))?;
    let file = file.display().to_string();
    let plan = ["journey", "plan", &file];
    let to_all = ["journey", "publish", &file];
    ensure!(!cli.expect_exit(0, &plan).await?.contains("rollout"));
    for share in ["10", "25"] {
        let to_some = ["journey", "publish", &file, "--share", share];
        ensure!(!cli.expect_exit(0, &to_some).await?.contains("ended"));
    }
    ensure_contains(&cli.expect_exit(0, &plan).await?, "ends the rollout of version 2 to 25%")?;
    ensure!(cli.json(&plan).await?["rollout"]["share"] == 25);
    ensure_contains(&cli.expect_exit(0, &to_all).await?, "ended the rollout to 25%")?;
    ensure!(!cli.expect_exit(0, &to_all).await?.contains("rollout"));

    client.publish_share(&welcome_journey("[a.newer]"), 5, "test").await?;
    let ended = json!({ "share": 5, "previous_version": 2 });
    ensure!(cli.json(&to_all).await?["ended_rollout"] == ended);
    Ok(())
}
