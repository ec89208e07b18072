//! Webhooks are signed and sent after the commit, in order, at least once and with a stable
//! idempotency key. Failures are retried.

use crate::support::{customer, execution, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::invariants::{commit_then_act, events, timeline};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::event::{What, action_outcome};
use sojourn_client::wire::{Endpoint, Status};
use sojourn_client::{Client, Code};
use std::collections::BTreeSet;
use std::time::Duration;

/// The secret as an operator writes it, and the bytes that it encodes.
const SECRET: &str = "whsec_c29qb3VybidzIHNlY3JldCBvZiB0aGUgdGVzdHM=";
const SECRET_BYTES: &[u8] = b"sojourn's secret of the tests";

const SCORE_JOURNEY: &str = r#"
journey: score
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: scoring, await: score, body: { who: "{{ customer.id }}", n: 7 } }
    transitions:
      - { to: two, when: 'action.score.status == "done"' }
      - { to: three, on: action.failed, where: 'signal.data.name == "score"', keep: { why: signal.data.error } }
  - stage: two
    end: done
  - stage: three
    end: failed
"#;

async fn with_hook() -> Result<(Server, Hook, Client)> {
    let hook = Hook::listen(SECRET_BYTES).await?;
    let server = Server::start(Setup::default().env("STORY_SECRET", SECRET)).await?;
    let client = server.client()?;
    client.put_endpoint(endpoint("scoring", hook.url()), "story").await?;
    Ok((server, hook, client))
}

fn endpoint(name: &str, url: &str) -> Endpoint {
    Endpoint {
        name: name.into(),
        url: url.into(),
        secret_env: "STORY_SECRET".into(),
        attempts: 4,
        backoff_first_ms: 40,
        backoff_max_ms: 200,
        ..Endpoint::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_webhook_is_signed_and_retried_with_the_same_idempotency_key() -> Result<()> {
    let (_server, hook, client) = with_hook().await?;
    publish(&client, SCORE_JOURNEY).await?;
    hook.answer_next(&[500, 502]);
    let who = customer("ann");
    send(&client, signal("a.start", &who, "s")).await?;
    until_execution(&client, &who, "score", "has its score", |e| e.stage == "two").await?;

    let got = hook.received();
    let answers: Vec<u16> = got.iter().map(|g| g.answered).collect();
    ensure!(answers == [500, 502, 200], "it answered {answers:?}");
    for one in &got {
        ensure!(one.signed == Some(true), "the signature is wrong: {one:?}");
        ensure!(one.key == got[0].key, "another key: {one:?}");
        ensure!(one.body == serde_json::json!({ "who": "ann", "n": 7 }), "{}", one.body);
        let skew = one.at / 1_000_000 - one.timestamp;
        ensure!((0..=5).contains(&skew), "its timestamp is {skew} s old");
    }

    let happened = events(&timeline(&client, &who, "score").await?);
    let attempts: Vec<_> = happened
        .iter()
        .filter_map(|(_, at, what)| match what {
            What::Attempted(a) => Some((a.attempt, *at, a.next, &a.error)),
            _ => None,
        })
        .collect();
    ensure!(attempts.len() == 2, "two attempts failed: {attempts:?}");
    for (i, (attempt, at, next, error)) in attempts.iter().enumerate() {
        // The backoff limit doubles with each attempt, up to the maximum. The actual delay is
        // random, so only that limit is checked.
        let most = (40i64 << i).min(200) * 1_000;
        ensure!(*attempt == i as u32 + 1 && *next <= at + most, "{attempts:?}");
        ensure!(got[i + 1].at >= *next, "attempt {} came before its time", i + 2);
        ensure!(error.contains(&answers[i].to_string()), "the error names the answer: {error}");
    }
    commit_then_act(&client, &who, "score", &got).await
}

const WATER_JOURNEY: &str = r#"
journey: water
entry: [{ on: a.start }]
stages:
  - stage: growing
    enter: [{ webhook: { to: slow, body: { what: entered } } }]
    repeat: [{ every: 1s, do: [{ webhook: { to: slow, body: { what: round } } }] }]
    transitions: [{ to: growing, on: a.again }, { to: picked, on: a.picked }]
  - stage: picked
    end: done
"#;

/// A failing webhook blocks only the later actions in its own list, not the next round of a
/// `repeat` or the next visit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_webhook_does_not_block_later_repeats_or_visits() -> Result<()> {
    let (_server, hook, client) = with_hook().await?;
    let slow = Endpoint {
        // The backoff is random and up to an hour, so a retry during the test is very unlikely.
        backoff_first_ms: 3_600_000,
        backoff_max_ms: 3_600_000,
        ..endpoint("slow", hook.url())
    };
    client.put_endpoint(slow, "story").await?;
    publish(&client, WATER_JOURNEY).await?;
    let keys = |what: &str| -> BTreeSet<String> {
        hook.received().into_iter().filter(|g| g.body["what"] == what).map(|g| g.key).collect()
    };
    let several = async |what: &str| {
        until(what, Duration::from_secs(20), async || Ok((keys(what).len() > 1).then_some(())))
            .await
    };
    let who = customer("ann");
    // Fail the entry action and the first round of the `repeat`.
    hook.answer_next(&[500, 500]);
    send(&client, signal("a.start", &who, "s1")).await?;
    several("round").await?;
    ensure!(keys("entered").len() == 1, "{:?}", hook.received());
    send(&client, signal("a.again", &who, "s2")).await?;
    several("entered").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_webhook_fails_after_its_last_attempt_and_the_journey_handles_it() -> Result<()> {
    let (_server, hook, client) = with_hook().await?;
    publish(&client, SCORE_JOURNEY).await?;
    hook.answer_always(500);
    let who = customer("ann");
    send(&client, signal("a.start", &who, "s")).await?;
    let ended =
        until_execution(&client, &who, "score", "has no score", |e| e.stage == "three").await?;
    ensure!(ended.outcome.as_deref() == Some("failed"), "{ended:?}");
    ensure!(ended.kept.contains_key("why"), "the failure's text is kept: {:?}", ended.kept);
    ensure!(hook.received().len() == 4, "it was tried {} times, expected 4", hook.received().len());
    let report = client.report("score", None).await?;
    ensure!(report.incidents == 1, "{} incidents", report.incidents);

    // A 410 Gone response is not retried.
    hook.answer_always(410);
    let bob = customer("bob");
    send(&client, signal("a.start", &bob, "s")).await?;
    until_execution(&client, &bob, "score", "has no score", |e| e.stage == "three").await?;
    ensure!(hook.received().len() == 5, "410 is final: {}", hook.received().len());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn actions_in_one_list_run_sequentially() -> Result<()> {
    let (_server, hook, client) = with_hook().await?;
    let text = r#"
journey: list
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: scoring, body: { n: 1 } }
      - webhook: { to: scoring, body: { n: 2 } }
      - webhook: { to: scoring, body: { n: 3 }, await: last }
    transitions: [{ to: two, when: 'action.last.status == "done"' }]
  - { stage: two, end: done }
"#;
    publish(&client, text).await?;
    hook.answer_next(&[500, 500, 200, 500]);
    let who = customer("ann");
    send(&client, signal("a.start", &who, "s")).await?;
    until_execution(&client, &who, "list", "is through", |e| e.stage == "two").await?;
    let got = hook.received();
    let order: Vec<i64> = got.iter().filter_map(|g| g.body["n"].as_i64()).collect();
    ensure!(order == [1, 1, 1, 2, 2, 3], "they arrived as {order:?}");
    let mut keys: Vec<&str> = got.iter().map(|g| g.key.as_str()).collect();
    keys.dedup();
    ensure!(keys.len() == 3, "three actions, three keys: {keys:?}");
    commit_then_act(&client, &who, "list", &got).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_committed_webhook_is_delivered_after_a_crash() -> Result<()> {
    let (mut server, hook, client) = with_hook().await?;
    publish(&client, SCORE_JOURNEY).await?;

    // Ann's webhook fails first, so that a retry is pending when the server is killed.
    hook.answer_always(500);
    client
        .put_endpoint(Endpoint { attempts: 100, ..endpoint("scoring", hook.url()) }, "story")
        .await?;
    let ann = customer("ann");
    send(&client, signal("a.start", &ann, "s")).await?;
    until("the first attempt", Duration::from_secs(20), async || {
        Ok((!hook.received().is_empty()).then_some(()))
    })
    .await?;

    // These signals are acknowledged just before the kill.
    let many: Vec<_> = (0..60).map(|n| customer(&format!("c{n}"))).collect();
    let mut pending = Vec::new();
    for who in &many {
        pending.push(client.enqueue(signal("a.start", who, "s")).await?);
    }
    for answer in pending {
        answer.await?.receipt().context("a receipt")?;
    }

    server.kill()?;
    let before = hook.received().len();
    hook.answer_always(200);
    server.restart().await?;

    for who in many.iter().chain([&ann]) {
        let ended =
            until_execution(&client, who, "score", "has its score", |e| e.stage == "two").await?;
        ensure!(ended.status() == Status::Completed);
        commit_then_act(&client, who, "score", &hook.received()).await?;
    }
    let got = hook.received();
    ensure!(got.len() > before, "nothing was sent after the restart");
    ensure!(got.iter().all(|g| g.signed == Some(true)), "all are signed");

    // Ann's webhook was attempted both before and after the crash, with the same idempotency key.
    let id = execution(&client, &ann, "score").await?.id;
    let mut keys: Vec<_> = got.iter().filter(|g| g.key.starts_with(&id)).collect();
    ensure!(keys.len() >= 2, "ann's was tried before and after: {keys:?}");
    keys.dedup_by_key(|g| g.key.clone());
    ensure!(keys.len() == 1, "under several keys: {keys:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unknown_endpoint_is_reported_with_its_location() -> Result<()> {
    let (_server, _hook, client) = with_hook().await?;
    let text = SCORE_JOURNEY.replace("to: scoring", "to: scorign");
    let error = match client.publish(&text, "story").await {
        Err(error) => error,
        Ok(published) => anyhow::bail!("it was published: {published:?}"),
    };
    ensure!(error.code() == Code::Invalid, "{error:?}");
    let line = text.lines().position(|l| l.contains("scorign")).context("a line")? + 1;
    let violation = error.violations().first().context("a violation")?;
    ensure!(
        violation.field.starts_with(&format!("text:{line}:")),
        "line {line}, found {violation}"
    );
    ensure!(
        violation.description.contains("no endpoint `scorign`")
            && violation.description.contains("did you mean `scoring`?"),
        "{violation}"
    );
    ensure!(client.journeys().await?.is_empty(), "nothing was published");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_relay_email_is_skipped_and_nothing_waits_for_it() -> Result<()> {
    let (_server, _hook, client) = with_hook().await?;
    let text = r#"
journey: others
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - email: { to: "ann@example.com", template: welcome }
      - log: { text: "written" }
    transitions: [{ to: two, on: a.up }]
  - { stage: two, end: done }
"#;
    let published = client.publish(text, "story").await?;
    let warned = published.problems.iter().filter(|p| p.warning && p.line > 0);
    ensure!(warned.count() == 2, "there is no relay, and no template: {:?}", published.problems);

    let who = customer("ann");
    send(&client, signal("a.start", &who, "s")).await?;
    until_execution(&client, &who, "others", "owes nothing", |e| e.owed.is_empty()).await?;

    let happened = events(&timeline(&client, &who, "others").await?);
    let mut outcomes = Vec::new();
    for (_, _, what) in &happened {
        if let What::Settled(settled) = what {
            outcomes.push(match settled.outcome.as_ref().and_then(|o| o.outcome.as_ref()) {
                Some(action_outcome::Outcome::Skipped(why)) => format!("skipped: {why}"),
                Some(action_outcome::Outcome::Done(how)) => format!("done: {how}"),
                other => format!("{other:?}"),
            });
        }
    }
    outcomes.sort();
    ensure!(
        outcomes
            == [
                "done: logged",
                "skipped: not connected: this node has no email relay (`[email]` in the configuration)"
            ],
        "{outcomes:?}"
    );
    Ok(())
}
