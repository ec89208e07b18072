//! The trigger `idle` on a real server: across a kill, a merge, an import, an erasure and a
//! restore.

use crate::privacy::erasure::erase;
use crate::support::{customer, execution, now, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::invariants::timers_are_neither_lost_nor_early;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Identifier};
use std::fmt::Write;

const JOURNEY: &str = "journey: quiet
entry: [{ on: app.signup }]
stages:
  - stage: active
    transitions: [{ to: dormant, idle: app.login, for: 1h }]
  - { stage: dormant, end: lost }
";
const IDLE_PERIOD_MICROS: i64 = 3_600_000_000;

/// Sends a login, checks that it restarted the idle timer no earlier than `before`, and returns the
/// timer's due time.
async fn log_in(client: &Client, who: &Identifier, id: &str, before: i64) -> Result<i64> {
    send(client, signal("app.login", who, id)).await?;
    let timers = execution(client, who, "quiet").await?.timers;
    ensure!(timers.len() == 1, "{timers:?}");
    let due = timers.first().context("a timer")?.due;
    ensure!(due >= before + IDLE_PERIOD_MICROS, "the login did not restart {timers:?}");
    Ok(due)
}

async fn fires_once_at(server: &Server, who: &Identifier, due: i64) -> Result<()> {
    let client = &server.client()?;
    let clock = server.faults()?;
    // Let the last second pass in real time, so that a timer that fires early is caught.
    clock.skip_to(due - 1_000_000)?;
    until_execution(client, who, "quiet", "is dormant", |e| e.stage == "dormant").await?;
    let fired = timers_are_neither_lost_nor_early(client, who, "quiet", clock.now()?).await?;
    ensure!(fired.iter().map(|f| f.due).eq([due]), "{fired:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_idle_timer_survives_a_kill_but_not_an_erasure() -> Result<()> {
    let mut server = Server::start(Setup::default().with_faults()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let ann = customer("ann");
    let bo = customer("bo");
    send(&client, signal("app.signup", &bo, "bo-0")).await?;
    log_in(&client, &bo, "bo-1", now()).await?;
    erase(&server.commands(), "id=bo").await?;
    send(&client, signal("app.signup", &ann, "ann-0")).await?;
    log_in(&client, &ann, "ann-1", now()).await?;
    let due = log_in(&client, &ann, "ann-2", now()).await?;
    server.kill_and_restart().await?;

    fires_once_at(&server, &ann, due).await?;
    let erased = execution(&client, &bo, "quiet").await;
    ensure!(erased.is_err(), "the timer brought back {erased:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_merge_the_idle_timer_counts_only_logins_that_match_its_filter() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    cli.expect_exit(0, &["identity", "put", "id", "device"]).await?;
    let filtered = JOURNEY.replace("for: 1h", "for: 1h, where: signal.data.human");
    publish(&client, &filtered).await?;
    let due = async |who: &Identifier| {
        let timers = execution(&client, who, "quiet").await?.timers;
        Ok::<_, anyhow::Error>(timers.first().context("a timer")?.due)
    };
    // The record keyed by `id` survives the merge. Ann's execution therefore stays in place,
    // whereas Bo's moves from his device's record.
    for (name, in_journey) in [("ann", 0), ("bo", 1)] {
        let both = [customer(name), Identifier::new("device", name)];
        let inside = &both[in_journey];
        let outside = &both[1 - in_journey];
        let id = |number: u8| format!("{name}-{number}");
        send(&client, signal("app.signup", inside, &id(0))).await?;
        let before = now();
        let human = serde_json::json!({ "human": true });
        send(&client, signal("app.login", outside, &id(1)).data(&human)?).await?;
        let after = now();
        send(&client, signal("app.login", outside, &id(4))).await?;
        send(&client, signal("app.login", inside, &id(2))).await?;
        ensure!(due(inside).await? <= before + IDLE_PERIOD_MICROS);

        let link = signal("app.linked", &both[0], &id(3)).customer("device", name);
        send(&client, link).await?;
        let restarted = due(&both[0]).await? - IDLE_PERIOD_MICROS;
        ensure!((before..=after).contains(&restarted), "{name}: {restarted}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_import_counts_earlier_logins_up_to_their_first_gap() -> Result<()> {
    const DAY: i64 = 86_400_000_000;
    let setup = Setup::default().many_checkpoints();
    let server = Server::start(setup.env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")).await?;
    let client = server.client()?;
    let cli = server.commands();
    publish(&client, &JOURNEY.replace("1h", "14d")).await?;
    let today = now();
    let ago = |days: i64| Timestamp::from_microsecond(today - days * DAY);
    let log_in_on = async |name: &str, days: [i64; 4]| {
        for days in days {
            let login = signal("app.login", &customer(name), &format!("{name}-{days}"));
            send(&client, login.time(ago(days)?)).await?;
        }
        anyhow::Ok(())
    };
    // All three customers have the same first and last login times.
    log_in_on("evicted", [30, 20, 10, 1]).await?;
    until("the customer leaves memory", HEALTHY_TIMEOUT, async || {
        let (_, metrics) = server.http("/metrics").await?;
        let is_evicted = metrics.lines().any(|l| l == "sojourn_customers_evicted 1");
        Ok(is_evicted.then_some(()))
    })
    .await?;
    log_in_on("regular", [30, 20, 10, 1]).await?;
    log_in_on("absent", [30, 3, 2, 1]).await?;

    let mut rows = "time,type,who\n".to_owned();
    for name in ["evicted", "regular", "absent"] {
        for (kind, days) in
            [("app.other", 61), ("app.signup", 60), ("app.login", 50), ("app.login", 40)]
        {
            writeln!(rows, "{},{kind},{name}", ago(days)?)?;
        }
    }
    let file = server.scratch().join("history.csv");
    std::fs::write(&file, rows)?;
    let file = file.display().to_string();
    let mut import = vec!["signal", "import", "--history", &file];
    import.extend("--time time --type type --customer id=who".split(' '));
    cli.expect_exit(0, &import).await?;

    for name in ["evicted", "regular"] {
        let run = execution(&client, &customer(name), "quiet").await?;
        let due = run.timers.iter().map(|timer| timer.due);
        ensure!(due.eq([today + 13 * DAY]), "{name}: {run:?}");
    }
    let run = execution(&client, &customer("absent"), "quiet").await?;
    ensure!(run.stage == "dormant", "{run:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_hold_after_a_restore_lets_resent_activity_count() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let place = folder.path().display().to_string();
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let ann = customer("ann");
    publish(&client, JOURNEY).await?;
    send(&client, signal("app.signup", &ann, "0")).await?;
    let due = log_in(&client, &ann, "1", now()).await?;
    server.commands().expect_exit(0, &["backup", "now", "--to", &place]).await?;
    drop(server);

    let (copy, _) = restore_server(&place, Setup::default().with_faults()).await?;
    let client = copy.client()?;
    let cli = copy.commands();
    cli.expect_exit(0, &["journey", "deactivate", "quiet", "--mode", "hold"]).await?;
    cli.expect_exit(0, &["cluster", "begin-restored"]).await?;
    copy.faults()?.skip_to(due)?;
    until_execution(&client, &ann, "quiet", "has an overdue timer", |e| {
        e.timers.iter().any(|timer| timer.waits && timer.due == due)
    })
    .await?;
    let due = log_in(&client, &ann, "2", due).await?;
    cli.expect_exit(0, &["journey", "activate", "quiet"]).await?;
    fires_once_at(&copy, &ann, due).await
}
