//! Timers fire exactly once and never early, even if the server is killed between arming and
//! firing.

use crate::support::{customer, execution, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::invariants::{
    applied_at_most_once, events, stages, timeline, timers_are_neither_lost_nor_early,
};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::event::What;
use sojourn_client::wire::{Status, TimerKind};
use std::time::Duration;

const SECOND: i64 = 1_000_000;

/// Every kind of timer, as one journey each: some are due while the server is down, some after it
/// is back.
const JOURNEYS: [(&str, &str); 8] = [
    (
        "delay",
        "stages:\n  - stage: one\n    transitions: [{ to: end, after: 6h }, { to: two, on: t.up }]\n  - stage: two\n    transitions: [{ to: end, on: t.end }]\n",
    ),
    ("soon", "stages:\n  - stage: one\n    transitions: [{ to: end, after: 1h }]\n"),
    (
        "absence",
        "stages:\n  - stage: one\n    transitions: [{ to: end, absent: t.opened, within: 5h }]\n",
    ),
    (
        "rhythm",
        "stages:\n  - stage: one\n    repeat: [{ every: 2h, at_most: 4, do: [{ log: { text: again } }] }]\n    transitions: [{ to: end, on: t.end }]\n",
    ),
    (
        "stall",
        "stages:\n  - stage: one\n    stalled_after: 5h\n    transitions: [{ to: end, on: t.end }]\n",
    ),
    (
        "escalate",
        "stages:\n  - stage: one\n    deadline:\n      - { after: 4h, escalate: [{ log: { text: chase } }] }\n      - { after: 8h, move: two }\n    transitions: [{ to: end, on: t.end }]\n  - stage: two\n    transitions: [{ to: end, on: t.end }]\n",
    ),
    (
        "expiry",
        "deadline: { after: 6h }\nstages:\n  - stage: one\n    transitions: [{ to: end, on: t.end }]\n",
    ),
    (
        "closing",
        "deadline: { after: 6h, move: two }\nstages:\n  - stage: one\n    transitions: [{ to: end, on: t.end }]\n  - stage: two\n    transitions: [{ to: end, on: t.end }]\n",
    ),
];

async fn start_server() -> Result<Server> {
    let server = Server::start(Setup::default().with_faults()).await?;
    let client = server.client()?;
    for (name, rest) in JOURNEYS {
        let text = format!(
            "journey: {name}\nentry: [{{ on: t.{name} }}]\n{rest}  - {{ stage: end, end: done }}\n"
        );
        publish(&client, &text).await?;
    }
    Ok(server)
}

/// The earliest due time over all test journeys. Each has one customer with the journey's name.
async fn next_due(client: &Client) -> Result<Option<i64>> {
    let mut timers = Vec::new();
    for (name, _) in JOURNEYS {
        timers.extend(execution(client, &customer(name), name).await?.timers);
    }
    Ok(timers.iter().map(|timer| timer.due).min())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_timer_survives_a_kill_between_arming_and_firing() -> Result<()> {
    let mut server = start_server().await?;
    let client = server.client()?;
    for (name, _) in JOURNEYS {
        let who = customer(name);
        send(&client, signal(&format!("t.{name}"), &who, "start")).await?;
    }
    // Add two customers whose timers must not move them: one leaves the stage, and the other sends
    // the awaited signal.
    let left = customer("left");
    let opened = customer("opened");
    send(&client, signal("t.delay", &left, "start")).await?;
    send(&client, signal("t.up", &left, "up")).await?;
    send(&client, signal("t.absence", &opened, "start")).await?;
    send(&client, signal("t.opened", &opened, "opened")).await?;
    server.kill()?;
    server.faults()?.skip(Duration::from_hours(1))?;
    server.restart().await?;
    // Let the last two seconds before each remaining timer pass in real time, so that one that
    // fires early is caught.
    for _timer in 0..20 {
        let Some(due) = next_due(&client).await? else {
            break;
        };
        if due > server.faults()?.now()? + 600 * SECOND {
            server.kill()?;
            server.faults()?.skip_to(due - 2 * SECOND)?;
            server.restart().await?;
        }
        until("the timer fires", HEALTHY_TIMEOUT, async || {
            Ok((next_due(&client).await? != Some(due)).then_some(()))
        })
        .await?;
    }

    for (name, wanted) in [
        ("soon", "end"),
        ("delay", "end"),
        ("absence", "end"),
        ("escalate", "two"),
        ("closing", "two"),
    ] {
        let who = customer(name);
        until_execution(&client, &who, name, "has moved by time", |e| e.stage == wanted).await?;
    }
    let expired = until_execution(&client, &customer("expiry"), "expiry", "has expired", |e| {
        e.status() == Status::Expired
    })
    .await?;
    ensure!(expired.stage == "one", "it expires where it is: {}", expired.stage);
    let stalled =
        until_execution(&client, &customer("stall"), "stall", "is stalled", |e| e.stalled).await?;
    ensure!(stalled.stage == "one" && stalled.status() == Status::Active);
    until_execution(&client, &customer("rhythm"), "rhythm", "repeats no more", |e| {
        e.timers.iter().all(|t| t.kind() != TimerKind::Repeat)
    })
    .await?;
    let clock = server.faults()?;

    for (name, _) in JOURNEYS {
        let who = customer(name);
        let fired = timers_are_neither_lost_nor_early(&client, &who, name, clock.now()?).await?;
        let count = fired.len();
        match name {
            // A repeating timer fires only once for all the rounds that it missed, and this one has
            // at most four rounds.
            "rhythm" => ensure!((1..=4).contains(&count), "{name} fired {fired:?}"),
            "escalate" => ensure!(count == 2, "{name} fired {fired:?}"),
            _ => ensure!(count == 1, "{name} fired {fired:?}"),
        }
    }
    let escalated = events(&timeline(&client, &customer("escalate"), "escalate").await?);
    let chased =
        escalated.iter().filter(|(_, _, w)| matches!(w, What::Action(a) if a.kind == "log"));
    ensure!(chased.count() == 1, "the escalation was done once: {escalated:?}");

    // Leaving the stage cancelled its timer.
    let fired = timers_are_neither_lost_nor_early(&client, &left, "delay", clock.now()?).await?;
    ensure!(fired.is_empty(), "a timer of an old visit fired: {fired:?}");
    ensure!(execution(&client, &left, "delay").await?.stage == "two");
    ensure!(execution(&client, &opened, "absence").await?.stage == "one");

    let mut everybody: Vec<_> = JOURNEYS.iter().map(|(name, _)| customer(name)).collect();
    everybody.extend([left, opened]);
    applied_at_most_once(&client, &everybody).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn all_timers_that_became_due_during_downtime_fire() -> Result<()> {
    let mut server = start_server().await?;
    let client = server.client()?;
    let many: Vec<_> = (0..scaled(300)).map(|n| customer(&format!("c{n}"))).collect();
    let mut pending = Vec::new();
    for who in &many {
        pending.push(client.enqueue(signal("t.soon", who, "start")).await?);
    }
    for answer in pending {
        ensure!(answer.await?.receipt().is_some());
    }
    server.kill()?;
    server.faults()?.skip(Duration::from_hours(2))?;
    server.restart().await?;
    for who in &many {
        until_execution(&client, who, "soon", "has ended", |e| e.stage == "end").await?;
        let fired =
            timers_are_neither_lost_nor_early(&client, who, "soon", server.faults()?.now()?)
                .await?;
        ensure!(fired.len() == 1, "{who} fired {fired:?}");
        let went = stages(&timeline(&client, who, "soon").await?);
        ensure!(went == ["one", "end"], "{who} went {went:?}");
    }
    applied_at_most_once(&client, &many).await
}
