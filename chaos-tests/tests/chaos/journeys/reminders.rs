//! Reminders and actions that stay in the stage, on a real node that is killed in between.

use crate::support::{customer, execution, now, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::invariants::{events, timeline};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::event::What;
use sojourn_client::wire::{Endpoint, Execution, TimerKind};
use sojourn_client::{Client, Fate};
use sojourn_journey::data::time::Time;
use std::time::Duration;

const SECOND: i64 = 1_000_000;
const HOUR: i64 = 3_600 * SECOND;
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

const WEBINAR_JOURNEY: &str = r#"
journey: webinar
entry: [{ on: w.registered }]
variables: { starts: { type: time, from: signal.data.starts } }
stages:
  - stage: registered
    remind:
      - before: vars.starts
        by: [2h, 1h, 1s]
        do: [{ email: { to: "{{ customer.id }}@example.org", template: soon } }]
    transitions:
      - on: w.asked
        do: [{ webhook: { to: crm, body: { seats: "{{ signal.data.seats | json }}", text: "{{ signal.data.seats }}" } } }]
      - { to: cancelled, on: w.cancelled }
  - { stage: cancelled, end: lost }
"#;

async fn start() -> Result<(Server, Client, MailRelay, Hook)> {
    let relay = MailRelay::listen(0).await?;
    let hook = Hook::listen(b"").await?;
    let setup = Setup::default()
        .with_faults()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "events@example.org");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let crm = Endpoint { name: "crm".into(), url: hook.url().into(), ..Endpoint::default() };
    client.put_endpoint(crm, "test").await?;
    let template = "Subject: Reminder {{ round }}\n\nSee you soon.";
    client.put_template("soon", template, None, "test").await?;
    publish(&client, WEBINAR_JOURNEY).await?;
    Ok((server, client, relay, hook))
}

async fn set_date(client: &Client, kind: &str, who: &str, starts: i64) -> Result<()> {
    let data = json!({ "starts": Time(starts).to_string() });
    let signal = signal(kind, &customer(who), &format!("{who}-{starts}"));
    send(client, signal.data(&data)?).await.map(drop)
}

/// The round number of the next reminder, if one is scheduled.
fn next_round(execution: &Execution) -> Option<u32> {
    let timer = execution.timers.iter().find(|timer| timer.kind() == TimerKind::Reminder);
    timer.map(|timer| timer.round)
}

/// Waits until reminder round `next` is scheduled and no email is pending. Returns the subjects
/// that the customer has received.
async fn wait_for_subjects(
    client: &Client,
    relay: &MailRelay,
    who: &str,
    next: Option<u32>,
) -> Result<Vec<String>> {
    let settled = |e: &Execution| next_round(e) == next && e.owed.is_empty();
    until_execution(client, &customer(who), "webinar", "is reminded", settled).await?;
    let mails = relay.received().into_iter().filter(|mail| mail.to.starts_with(who));
    Ok(mails.map(|mail| mail.header("Subject")).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reminders_are_sent_once_across_restarts_and_follow_the_date() -> Result<()> {
    let (mut server, client, relay, _hook) = start().await?;
    // Everything below becomes due while the node is down.
    let down = now() + HOUR / 2;
    for (who, starts) in [
        ("ann", down + 2 * HOUR),
        ("bob", down + HOUR),
        ("cat", down),
        ("dan", down + 2 * HOUR),
        ("eve", down + 2 * HOUR),
    ] {
        set_date(&client, "w.registered", who, starts).await?;
    }
    set_date(&client, "w.moved", "dan", down + 9 * HOUR).await?;
    send(&client, signal("w.cancelled", &customer("eve"), "cancel")).await?;
    server.kill()?;
    ensure!(now() < down - SECOND, "the setup took too long");
    server.faults()?.skip_to(down + SECOND)?;

    for _restart in 0..2 {
        server.restart().await?;
        for (who, next, expected) in [
            ("ann", Some(2), &["Reminder 1"][..]),
            ("bob", Some(3), &["Reminder 2"]),
            ("cat", None, &[]),
            ("dan", Some(1), &[]),
            ("eve", None, &[]),
        ] {
            let subjects = wait_for_subjects(&client, &relay, who, next).await?;
            ensure!(subjects == expected, "{who}: {subjects:?}");
        }
        server.kill()?;
    }

    server.restart().await?;
    set_date(&client, "w.moved", "ann", down + 3 * HOUR).await?;
    server.faults()?.skip_to(down + HOUR)?;
    let subjects = wait_for_subjects(&client, &relay, "ann", Some(2)).await?;
    ensure!(subjects == ["Reminder 1"; 2], "a new date is announced again: {subjects:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_reminder_that_waits_for_the_relay_is_withdrawn_when_the_date_moves() -> Result<()> {
    let (server, client, relay, _hook) = start().await?;
    relay.refuse("ann", "451 try again later");
    set_date(&client, "w.registered", "ann", now() + 3 * HOUR).await?;
    server.faults()?.skip(Duration::from_hours(1))?;
    let tried = |e: &Execution| e.owed.iter().any(|owed| owed.next.is_some());
    until_execution(&client, &customer("ann"), "webinar", "was deferred", tried).await?;
    set_date(&client, "w.moved", "ann", now() + 9 * HOUR).await?;
    ensure!(wait_for_subjects(&client, &relay, "ann", Some(1)).await?.is_empty());
    let events = events(&timeline(&client, &customer("ann"), "webinar").await?);
    let withdrawn = |what: &What| format!("{what:?}").contains("the reminder's date has moved");
    ensure!(events.iter().any(|(_, _, what)| withdrawn(what)), "{events:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acting_without_a_move_keeps_the_timers_and_sends_typed_values() -> Result<()> {
    let (mut server, client, _relay, hook) = start().await?;
    let ann = customer("ann");
    set_date(&client, "w.registered", "ann", now() + 9 * HOUR).await?;
    let before = execution(&client, &ann, "webinar").await?;
    let asked = signal("w.asked", &ann, "asked").data(&json!({ "seats": 3 }))?;
    let receipt = send(&client, asked).await?;
    ensure!(receipt.parts[0].fate == Some(Fate::Recorded), "{receipt:?}");
    let got =
        until("the webhook arrives", WAIT_TIMEOUT, async || Ok(hook.received().pop())).await?;
    ensure!(got.body == json!({ "seats": 3, "text": "3" }), "{:?}", got.body);
    server.kill_and_restart().await?;
    let after =
        until_execution(&client, &ann, "webinar", "is settled", |e| e.owed.is_empty()).await?;
    ensure!(after.visit == before.visit && after.timers == before.timers, "{after:?}");
    Ok(())
}
