//! Deactivating a journey in each mode, reactivating it and deleting it, including across crashes.

use crate::support::mailing::{Shop, eventually};
use crate::support::{
    customer, ensure_contains, execution, publish, send, signal, until_execution,
};
use anyhow::{Context, Result, bail, ensure};
use sojourn_chaos_tests::invariants::{
    events, records, stages, timeline, timers_are_neither_lost_nor_early,
};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::event::What;
use sojourn_client::wire::{JourneyState, Status};
use sojourn_client::{Client, Deactivation, ExecutionRef, Read, Receipt};
use std::time::Duration;

const JOURNEY: &str = r#"
journey: steps
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions: [{ to: two, on: a.up }, { to: late, after: 1h }]
  - stage: two
    transitions: [{ to: end, on: a.end }]
  - stage: late
    transitions: [{ to: two, on: a.up }]
  - { stage: end, end: done }
"#;

const PROJECTS_JOURNEY: &str = "journey: projects
instance_key: signal.data.project
entry: [{ on: app.created }]
stages:
  - stage: active
    transitions: [{ to: dormant, idle: app.edited, where: signal.data.by == 'user', for: 14d }]
  - { stage: dormant, end: lost }
";

async fn start_with_customers(names: &[&str]) -> Result<(Server, Client)> {
    let server = Server::start(Setup::default().with_faults()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    for name in names {
        send(&client, signal("a.start", &customer(name), "start")).await?;
    }
    Ok((server, client))
}

fn ann_in_steps() -> ExecutionRef {
    ExecutionRef::Latest { customer: customer("ann"), journey: "steps".to_owned(), instance: None }
}

fn fate(receipt: &Receipt) -> String {
    receipt.parts.first().and_then(|p| p.fate.as_ref()).map(ToString::to_string).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn held_signals_and_timers_are_processed_in_order_on_reactivation() -> Result<()> {
    let (mut server, client) = start_with_customers(&["ann", "bob"]).await?;
    let ann = customer("ann");
    let bob = customer("bob");
    let info = client.deactivate("steps", Deactivation::Hold, "story").await?;
    ensure!(info.state() == JourneyState::Held);
    ensure!(fate(&send(&client, signal("a.up", &ann, "up")).await?) == "held");
    let refused = fate(&send(&client, signal("a.start", &customer("new"), "start")).await?);
    ensure!(refused.contains("refused: the journey is held"), "{refused}");
    // The refused entry is recorded in the customer's timeline, although they have no execution.
    let kept = records(&client, &customer("new")).await?;
    ensure!(kept.len() == 1, "the refusal is on record: {kept:?}");
    let shown = execution(&client, &ann, "steps").await?;
    ensure!(shown.journey_state == "held" && shown.waiting == 1);
    let why = client.why(&ann_in_steps(), Read::default()).await?;
    ensure!(
        why.summary.contains("deactivated (hold)") && why.summary.contains("1 signals are queued"),
        "{}",
        why.summary
    );
    server.kill_and_restart().await?;
    // Bob's timer becomes due while the journey is held, so it is queued.
    server.faults()?.skip(Duration::from_hours(1))?;
    until("bob's timer waits", Duration::from_secs(20), async || {
        let entries = timeline(&client, &bob, "steps").await?;
        let waits = |(_, _, what): &(u64, i64, What)| matches!(what, What::TimerWaits(_));
        Ok(events(&entries).iter().any(waits).then_some(()))
    })
    .await?;
    ensure!(execution(&client, &bob, "steps").await?.stage == "one");
    ensure!(execution(&client, &ann, "steps").await?.stage == "one");
    ensure!(fate(&send(&client, signal("a.up", &bob, "up")).await?) == "held");

    client.activate("steps", "story").await?;
    until_execution(&client, &ann, "steps", "goes on", |e| e.stage == "two").await?;
    until_execution(&client, &bob, "steps", "goes on", |e| e.stage == "two").await?;
    // Queued inputs are processed in their original order: Ann's signal before her timer, and Bob's
    // timer before his signal.
    let went = stages(&timeline(&client, &bob, "steps").await?);
    ensure!(went == ["one", "late", "two"], "bob went {went:?}");
    let went = stages(&timeline(&client, &ann, "steps").await?);
    ensure!(went == ["one", "two"], "ann went {went:?}");
    send(&client, signal("a.start", &customer("new"), "again")).await?;
    ensure!(execution(&client, &customer("new"), "steps").await?.stage == "one");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deactivating_with_drop_discards_signals_but_keeps_timers() -> Result<()> {
    let (mut server, client) = start_with_customers(&["ann"]).await?;
    let ann = customer("ann");
    client.deactivate("steps", Deactivation::Drop, "story").await?;
    server.kill_and_restart().await?;
    server.faults()?.skip(Duration::from_hours(1))?;
    let dropped = fate(&send(&client, signal("a.up", &ann, "up")).await?);
    ensure!(dropped.contains("drops signals"), "{dropped}");
    client.activate("steps", "story").await?;
    // The signal was dropped, but the timer still fires.
    let moved = until_execution(&client, &ann, "steps", "is late", |e| e.stage == "late").await?;
    ensure!(moved.visit == 2);
    timers_are_neither_lost_nor_early(&client, &ann, "steps", 0).await?;
    dropped_activity_restarts_idle(&server, &client).await
}

async fn dropped_activity_restarts_idle(server: &Server, client: &Client) -> Result<()> {
    publish(client, PROJECTS_JOURNEY).await?;
    let cli = server.commands();
    let emit = async |kind: &str, project: &str, by: &str| {
        let data = format!(r#"{{"project":"{project}","by":"{by}"}}"#);
        let line = format!("signal send {kind} --customer id=cy --data {data}");
        let output = cli.run(line.split(' ')).await?;
        anyhow::Ok(String::from_utf8(output.stdout)?)
    };
    let due = async |project: &str| {
        let run = ExecutionRef::Latest {
            customer: customer("cy"),
            journey: "projects".to_owned(),
            instance: Some(project.to_owned()),
        };
        let found = client
            .get(&run, Read::default())
            .await?
            .execution
            .context("the answer has no execution")?;
        ensure!(found.waiting == 0 && found.timers.len() == 1, "{found:?}");
        anyhow::Ok(found.timers[0].due)
    };

    emit("app.created", "used", "user").await?;
    emit("app.created", "unused", "user").await?;
    let before = (due("used").await?, due("unused").await?);

    client.deactivate("projects", Deactivation::Drop, "story").await?;
    ensure_contains(&emit("app.edited", "used", "user").await?, "drops signals")?;
    ensure_contains(&emit("app.edited", "unused", "bot").await?, "drops signals")?;
    client.activate("projects", "story").await?;

    ensure!(due("used").await? > before.0, "the edit did not count");
    ensure!(due("unused").await? == before.1, "another edit counted");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn draining_finishes_active_executions_and_refuses_new_ones() -> Result<()> {
    let (mut server, client) = start_with_customers(&["ann"]).await?;
    let ann = customer("ann");
    client.deactivate("steps", Deactivation::Drain, "story").await?;
    server.kill_and_restart().await?;
    let closed = fate(&send(&client, signal("a.start", &customer("new"), "start")).await?);
    ensure!(closed.contains("draining"), "{closed}");
    server.faults()?.skip(Duration::from_hours(1))?;
    // Ann reaches the end whether her timer or her signal is processed first.
    send(&client, signal("a.up", &ann, "up")).await?;
    send(&client, signal("a.end", &ann, "end")).await?;
    let ended = execution(&client, &ann, "steps").await?;
    ensure!(ended.status() == Status::Completed, "{ended:?}");
    ensure!(client.journey("steps", None).await?.journey.is_some_and(|j| j.active == 0));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journey_without_active_executions_can_be_deleted_and_republished() -> Result<()> {
    let (mut server, client) = start_with_customers(&["ann"]).await?;
    let ann = customer("ann");
    let names = async |client: &Client| -> Result<Vec<String>> {
        let journeys = client.journeys().await?;
        Ok(journeys.into_iter().map(|journey| journey.name).collect())
    };
    let Err(refused) = client.delete_journey("steps", None, "story").await else {
        bail!("a journey was deleted with somebody in it");
    };
    ensure!(refused.to_string().contains("steps still has 1 active"), "{refused}");
    send(&client, signal("a.up", &ann, "up")).await?;
    send(&client, signal("a.end", &ann, "end")).await?;
    client.delete_journey("steps", None, "story").await?;
    client.delete_journey("steps", None, "story").await?;
    ensure!(names(&client).await?.is_empty());

    server.kill_and_restart().await?;
    let client = server.client()?;
    ensure!(names(&client).await?.is_empty());
    let receipt = send(&client, signal("a.start", &customer("new"), "start")).await?;
    ensure!(receipt.word() == "no_match", "{receipt:?}");
    // The deleted journey's executions and timelines can still be read.
    ensure!(execution(&client, &ann, "steps").await?.status() == Status::Completed);
    ensure!(stages(&timeline(&client, &ann, "steps").await?) == ["one", "two", "end"]);

    publish(&client, JOURNEY).await?;
    ensure!(names(&client).await? == ["steps"]);
    let receipt = send(&client, signal("a.start", &customer("new"), "again")).await?;
    ensure!(receipt.word() == "started", "{receipt:?}");

    // A version cannot be deleted while it is live or has active executions.
    publish(&client, &JOURNEY.replace("1h", "2h")).await?;
    for (version, says) in [(1, "1 active"), (2, "is live"), (3, "no version 3")] {
        let refused = client
            .delete_journey("steps", Some(version), "story")
            .await
            .err()
            .map(|e| e.to_string())
            .unwrap_or_default();
        ensure!(refused.contains(says), "version {version}: {refused}");
    }
    send(&client, signal("a.up", &customer("new"), "up")).await?;
    send(&client, signal("a.end", &customer("new"), "end")).await?;
    client.delete_journey("steps", Some(1), "story").await?;
    let journeys = client.journeys().await?;
    let versions: Vec<u32> = journeys[0].versions.iter().map(|v| v.version).collect();
    ensure!(versions == [2], "{versions:?}");
    // Republishing the deleted version's text restores it under its original number.
    publish(&client, JOURNEY).await?;
    let journeys = client.journeys().await?;
    ensure!(journeys[0].live_version == 1 && journeys[0].versions.len() == 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_journey_stays_live_if_a_concurrent_entry_blocks_its_deletion() -> Result<()> {
    let (_server, client) = start_with_customers(&[]).await?;
    let mut refused = 0;
    for round in 0..60 {
        publish(&client, JOURNEY).await?;
        let who = customer(&format!("c{round}"));
        if round == 0 {
            // In the first round, enter before the race starts, so that at least one deletion is
            // always refused.
            send(&client, signal("a.start", &who, "start")).await?;
        }

        let enters = async {
            tokio::time::sleep(Duration::from_millis(round % 12)).await;
            send(&client, signal("a.start", &who, "start")).await
        };
        let (deleted, entered) =
            tokio::join!(client.delete_journey("steps", None, "story"), enters);
        entered?;

        if deleted.is_err() {
            refused += 1;
            let journeys = client.journeys().await?;
            let state = journeys.first().map(|journey| journey.state());
            ensure!(state == Some(JourneyState::Active), "round {round}: {state:?}");
        }
        for kind in ["a.up", "a.end"] {
            send(&client, signal(kind, &who, kind)).await?;
        }
    }

    ensure!(refused > 0, "no deletion was refused");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_keeps_entries_and_a_hold_counts_those_it_refuses() -> Result<()> {
    let (mut server, client) = start_with_customers(&[]).await?;
    let cli = server.commands();
    let run = async |line: &str| cli.json(&Vec::from_iter(line.split(' '))).await;
    let sent = async |kind: &str, name: &str| {
        anyhow::Ok(fate(&send(&client, signal(kind, &customer(name), kind)).await?))
    };
    let nobody_waits = async || {
        until("nobody waits", Duration::from_secs(20), async || {
            Ok((client.journeys().await?[0].waiting_customers == 0).then_some(()))
        })
        .await
    };
    run("journey deactivate steps --mode pause").await?;
    for (kind, name) in
        [("a.start", "ann"), ("a.up", "ann"), ("a.start", "bob"), ("a.start", "eve")]
    {
        ensure!(sent(kind, name).await? == "held");
    }
    run(&format!("customer erase {} --yes --reason test", customer("eve"))).await?;
    server.kill_and_restart().await?;
    ensure!(sent("a.start", "bob").await? == "held");
    let shown = run(&format!("customer show {}", customer("bob"))).await?;
    ensure!(shown["waiting_entries"][0]["journey"] == "steps", "{shown}");
    ensure!(client.delete_journey("steps", None, "test").await.is_err());
    publish(&client, &JOURNEY.replace("1h", "2h")).await?;
    let activated = run("journey activate steps").await?;
    ensure!(activated["waited"] == 2 && activated["refused"] == 0, "{activated}");
    nobody_waits().await?;
    for (name, stage) in [("ann", "two"), ("bob", "one")] {
        until_execution(&client, &customer(name), "steps", "enters", |e| {
            e.stage == stage && e.version == 2
        })
        .await?;
    }

    for (waits, refused) in [("cy", "di"), ("flo", "gus")] {
        run("journey deactivate steps --mode pause").await?;
        sent("a.start", waits).await?;
        run("journey deactivate steps --mode hold").await?;
        ensure_contains(&sent("a.start", refused).await?, "--mode pause")?;
        let activated = run("journey activate steps --discard-entries").await?;
        ensure!(activated["waited"] == 1 && activated["refused"] == 1, "{activated}");
        nobody_waits().await?;
        ensure!(client.journeys().await?[0].active == 2);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signal_queued_during_a_pause_reaches_only_its_own_execution_despite_crashes()
-> Result<()> {
    const CARTS_JOURNEY: &str = "journey: carts
reentry: { mode: concurrent }
entry: [{ on: cart.opened }]
stages:
  - { stage: new, transitions: [{ to: open, after: 1h }] }
  - { stage: open, transitions: [{ to: paid, on: order.placed }] }
  - { stage: paid, end: converted }";
    let (mut server, client) = start_with_customers(&[]).await?;
    let ann = customer("ann");
    publish(&client, CARTS_JOURNEY).await?;

    client.pause_journey("carts", "test").await?;
    send(&client, signal("cart.opened", &ann, "first")).await?;
    server.faults()?.skip(Duration::from_hours(5))?;
    server.kill_and_restart().await?;
    send(&client, signal("order.placed", &ann, "order")).await?;
    send(&client, signal("cart.opened", &ann, "second")).await?;

    client.activate("carts", "test").await?;
    let until_counts = async |expected: (u64, u64)| {
        until("the runs get there", Duration::from_secs(40), async || {
            let started = client.report("carts", None).await?.started;
            let active = client.journeys().await?.iter().map(|j| j.active).sum::<u64>();
            Ok(((started, active) == expected).then_some(()))
        })
        .await
    };
    until_counts((2, 2)).await?;

    server.kill_and_restart().await?;
    server.faults()?.skip(Duration::from_hours(1))?;
    until_counts((2, 1)).await?;
    until_execution(&client, &ann, "carts", "stays unpaid", |e| e.stage == "open").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purchase_during_a_pause_comes_before_its_overdue_reminder() -> Result<()> {
    const CART_JOURNEY: &str = r#"journey: cart
entry: [{ on: cart.opened }]
stages:
  - { stage: open, transitions: [{ to: paid, on: order.placed }, { to: reminded, after: 1h }] }
  - { stage: reminded, enter: [{ email: { to: "{{ customer.email }}", subject: Reminder, text: x } }], end: lost }
  - { stage: paid, end: converted }"#;
    let shop = Shop::open(Setup::default().with_faults()).await?;
    // The second journey keeps running, and shows when the timers have come due.
    publish(&shop.client, CART_JOURNEY).await?;
    let clock = CART_JOURNEY.replace("journey: cart", "journey: clock").replace("Reminder", "Due");
    publish(&shop.client, &clock).await?;
    for who in ["buyer", "idler"] {
        shop.send_with_address("cart.opened", who).await?;
    }

    shop.client.pause_journey("cart", "test").await?;
    shop.server.faults()?.skip(Duration::from_hours(2))?;
    eventually("the timers are due", || shop.relay.received().len() == 2).await?;
    shop.send_with_address("order.placed", "buyer").await?;
    shop.client.activate("cart", "test").await?;

    for (who, stage, emails) in [("buyer", "paid", 1), ("idler", "reminded", 2)] {
        until_execution(&shop.client, &customer(who), "cart", "has ended", |e| {
            e.stage == stage && e.owed.is_empty()
        })
        .await?;
        ensure!(shop.subjects(&format!("{who}@example.org")).len() == emails);
    }
    Ok(())
}
