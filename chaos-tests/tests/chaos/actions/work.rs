//! Tasks that people claim and complete, and calls that workers handle despite timeouts and
//! crashes.

use crate::support::{customer, execution, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::skip::skipped;
use sojourn_client::wire::work_request::What as WorkerMessage;
use sojourn_client::wire::work_response::What as Heard;
use sojourn_client::wire::workers_client::WorkersClient;
use sojourn_client::wire::{Call, CallResult, Subscribe, WorkRequest, call_result};
use sojourn_client::{Client, Command};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::mpsc;
use tonic::Streaming;

const CHECK_JOURNEY: &str = r#"
journey: check
entry: [{ on: a.start }]
variables: { amount: { type: number, from: signal.data.amount } }
stages:
  - stage: asked
    enter:
      - call: { to: score, amount: "{{ vars.amount }}", await: score }
    transitions:
      - { to: good, when: action.score.result.points > 600 }
      - { to: by_hand, when: 'action.score.status == "done"' }
  - stage: by_hand
    enter:
      - task: { to: underwriting, title: "Look at {{ customer.id }}", due: 2d, await: look }
      - log: opened
    transitions:
      - { to: good, when: action.look.result == "yes" }
      - { to: bad, when: 'action.look.status == "done"' }
  - { stage: good, end: converted }
  - { stage: bad, end: lost }
"#;

async fn request_check(client: &Client, who: &str, amount: u64) -> Result<()> {
    let asked = signal("a.start", &customer(who), who).data(&json!({ "amount": amount }))?;
    send(client, asked).await?;
    Ok(())
}

/// Calls finish while the worker is requesting more. A call lost in that race would be redelivered
/// only after its one-hour lease.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_worker_loses_no_calls() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CHECK_JOURNEY).await?;
    let names: Vec<_> = (0..60).map(|n| format!("c{n}")).collect();
    let worker = client.worker(["score"]).capacity(8).lease(Duration::from_secs(3_600));
    let working = tokio::spawn(worker.run(async |_| Ok(json!({ "points": 700 }))));
    futures::future::try_join_all(names.iter().map(|name| request_check(&client, name, 1))).await?;
    for name in &names {
        until_execution(&client, &customer(name), "check", "is good", |e| e.stage == "good")
            .await?;
    }
    working.abort();
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_worker_handles_calls_and_a_person_completes_the_remaining_task() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CHECK_JOURNEY).await?;
    let worker = client.worker(["score"]).capacity(4).named("scorer");
    let working = tokio::spawn(worker.run(async |call: Call| {
        let data: Value = serde_json::from_slice(&call.data).map_err(|e| e.to_string())?;
        let amount: u64 = data["amount"].as_str().unwrap_or_default().parse().unwrap_or(0);
        match (amount, call.attempt) {
            (7, 1) => Err("not today".to_owned()),
            _ => Ok(json!({ "points": 1_000 - amount })),
        }
    }));
    for (who, amount) in [("ann", 10), ("bob", 900), ("cleo", 7)] {
        request_check(&client, who, amount).await?;
    }
    for who in ["ann", "cleo"] {
        until_execution(&client, &customer(who), "check", "is good", |e| e.stage == "good").await?;
    }
    let bob = customer("bob");
    until_execution(&client, &bob, "check", "waits for a person", |e| e.stage == "by_hand").await?;
    working.abort();

    let tasks = client.tasks("underwriting", "", 0).await?.tasks;
    let task = tasks.first().context("there is a task")?;
    ensure!(tasks.len() == 1 && task.title == "Look at bob", "{tasks:?}");
    let due = task.due.context("it is due")? - task.opened;
    ensure!(due == 2 * 86_400 * 1_000_000, "{due}");
    let eve = Command::new("eve", "");
    client.claim_task(&task.id, "eve", &eve).await?;
    let taken = client.claim_task(&task.id, "dan", &Command::new("dan", "mine")).await;
    ensure!(taken.is_err(), "two have it");
    // The task's assignee survives a crash.
    server.kill()?;
    server.restart().await?;
    let client = server.client()?;
    let listed = async || client.tasks("", "eve", 0).await;
    let listed = sojourn_chaos_tests::wait::until(
        "the task is eve's",
        Duration::from_secs(20),
        async || Ok(Some(listed().await?.tasks).filter(|tasks| !tasks.is_empty())),
    )
    .await?;
    let yes = json!("yes");
    // Reusing a command ID has no effect, even if the command is different.
    let repeated = client.complete_task(&listed[0].id, Ok(&yes), &eve).await?;
    ensure!(repeated.duplicate && repeated.content_differs, "{repeated:?}");
    let eve = Command::new("eve", "looked at it");
    let done = client.complete_task(&listed[0].id, Ok(&json!("yes")), &eve).await?;
    ensure!(done.execution.is_some_and(|e| e.stage == "good"));
    let again =
        client.complete_task(&listed[0].id, Ok(&json!("no")), &Command::new("dan", "")).await;
    ensure!(again.is_err(), "settled twice");
    ensure!(client.tasks("", "", 0).await?.tasks.is_empty());
    Ok(())
}

/// Opens a raw worker stream, and returns its sending and receiving halves.
async fn worker(
    server: &str,
    capacity: u32,
    lease_ms: u32,
) -> Result<(mpsc::Sender<WorkRequest>, Streaming<sojourn_client::wire::WorkResponse>)> {
    let (say, outgoing) = mpsc::channel(16);
    let subscribe = Subscribe {
        names: vec!["score".into()],
        capacity,
        lease_ms,
        worker: "by hand".into(),
        ..Default::default()
    };
    let what = Some(WorkerMessage::Subscribe(subscribe));
    say.send(WorkRequest { what }).await?;
    let channel = tonic::transport::Endpoint::from_shared(server.to_owned())?.connect().await?;
    let outgoing = tokio_stream::wrappers::ReceiverStream::new(outgoing);
    let heard = WorkersClient::new(channel).work(outgoing).await?.into_inner();
    Ok((say, heard))
}

async fn next_call(heard: &mut Streaming<sojourn_client::wire::WorkResponse>) -> Result<Call> {
    let next = tokio::time::timeout(Duration::from_secs(20), heard.message());
    match next.await??.and_then(|heard| heard.what) {
        Some(Heard::Call(call)) => Ok(call),
        other => anyhow::bail!("expected a call, heard {other:?}"),
    }
}

fn completion_request(call: &Call, points: u32) -> WorkRequest {
    let result = json!({ "points": points }).to_string();
    let what = Some(call_result::What::Done(result.into()));
    let id = call.id.clone();
    WorkRequest { what: Some(WorkerMessage::Result(CallResult { id, what })) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_expired_call_is_reassigned_and_its_late_result_is_rejected() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CHECK_JOURNEY).await?;
    request_check(&client, "ann", 1).await?;
    request_check(&client, "bob", 2).await?;

    let (say, mut heard) = worker(&server.url(), 1, 4_000).await?;
    let first = next_call(&mut heard).await?;

    // The first worker is at capacity, so the second gets the other call. It also gets the first
    // call once that lease expires.
    let (other, mut others) = worker(&server.url(), 1, 60_000).await?;
    let second = next_call(&mut others).await?;
    ensure!(second.customer != first.customer, "two have one call");
    other.send(completion_request(&second, 900)).await?;

    let mut again = None;
    while again.is_none() {
        let next = tokio::time::timeout(Duration::from_secs(20), others.message());
        if let Some(Heard::Call(call)) = next.await??.and_then(|heard| heard.what) {
            again = Some(call);
        }
    }
    let again = again.context("it comes again")?;
    ensure!(again.key == first.key && again.attempt == 2, "{again:?}");

    say.send(completion_request(&first, 1)).await?;
    loop {
        let next = tokio::time::timeout(Duration::from_secs(20), heard.message()).await??;
        if let Some(Heard::Settled(settled)) = next.and_then(|heard| heard.what) {
            ensure!(!settled.accepted && settled.id == first.id, "{settled:?}");
            break;
        }
    }

    other.send(completion_request(&again, 900)).await?;
    for who in ["ann", "bob"] {
        until_execution(&client, &customer(who), "check", "is good", |e| e.stage == "good").await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn workers_on_one_node_handle_all_calls_while_owners_crash() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, CHECK_JOURNEY).await?;

    let calls = Arc::new(AtomicUsize::new(0));
    let counted = calls.clone();
    let worker = client.worker(["score"]).capacity(16).lease(Duration::from_secs(2));
    let working = tokio::spawn(worker.run(move |_| {
        counted.fetch_add(1, Ordering::Relaxed);
        async { Ok(json!({ "points": 700 })) }
    }));

    const CUSTOMER_COUNT: usize = 60;
    for n in 0..CUSTOMER_COUNT {
        request_check(&client, &format!("c{n}"), 1).await?;
        if n == CUSTOMER_COUNT / 2 {
            cluster.kill(2)?;
        }
    }

    for n in 0..CUSTOMER_COUNT {
        let who = customer(&format!("c{n}"));
        until_execution(&client, &who, "check", "is good", |e| e.stage == "good").await?;
    }
    working.abort();
    let calls = calls.load(Ordering::Relaxed);
    ensure!(calls >= CUSTOMER_COUNT, "{calls} calls");
    ensure!(execution(&client, &customer("c0"), "check").await?.incident.is_none());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_example_with_email_a_program_and_a_person_runs_with_one_command() -> Result<()> {
    let Some(python) = std::env::var_os("SOJOURN_PYTHON") else {
        let why = "SOJOURN_PYTHON names no interpreter";
        skipped(why);
        return Ok(());
    };
    let run = tokio::process::Command::new(python)
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/credit/run.py"))
        .env("SOJOURN_BIN", sojourn_chaos_tests::binary::sojourn()?)
        .kill_on_drop(true)
        .output();
    let run = tokio::time::timeout(Duration::from_secs(90), run).await??;
    let printed = String::from_utf8_lossy(&run.stdout).into_owned();
    ensure!(run.status.success(), "{run:?}");
    for part in [
        "e-mail to ann@example.org: Your credit is approved",
        "Bob asks for 9000",
        "ended completed as converted",
    ] {
        ensure!(printed.contains(part), "{part}: {printed}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_python_worker_generated_from_the_schemas_handles_calls() -> Result<()> {
    let Some(python) = std::env::var_os("SOJOURN_PYTHON") else {
        let why = "SOJOURN_PYTHON names no interpreter with grpcio-tools";
        skipped(why);
        return Ok(());
    };
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    publish(&client, CHECK_JOURNEY).await?;
    for n in 0..10 {
        request_check(&client, &format!("p{n}"), 1).await?;
    }
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
    let worker = tokio::process::Command::new(python)
        .arg(format!("{root}/chaos-tests/python/worker.py"))
        .args([server.url().trim_start_matches("http://"), &format!("{root}/proto/proto"), "10"])
        .kill_on_drop(true)
        .output();
    let worker = tokio::time::timeout(Duration::from_secs(60), worker).await??;
    ensure!(worker.status.success(), "{worker:?}");
    for n in 0..10 {
        let who = customer(&format!("p{n}"));
        until_execution(&client, &who, "check", "is good", |e| e.stage == "good").await?;
    }
    Ok(())
}
