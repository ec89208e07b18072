//! A node that fails in the background says so, in the status that any node reports and in its
//! metrics.

use crate::support::{Member, WAIT_TIMEOUT, channel, config, poll_until};
use sojourn_node::node::Node;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_proto::v1;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use tokio::sync::Notify;

async fn start(
    join: Option<SocketAddr>,
    extend: impl FnOnce(&mut Registry<'_>) + 'static,
) -> Member {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start_extended(&config(&dir, join), extend).await.unwrap();
    let channel = channel(node.grpc);
    Member { node, channel, _dir: dir }
}

/// The problems of one kind in the status that `member` reports.
async fn problems(member: &Member, kind: &str) -> Vec<v1::HealthProblem> {
    let mut problems = member
        .cluster()
        .get_status(v1::GetClusterStatusRequest::default())
        .await
        .unwrap()
        .into_inner()
        .problems;
    problems.retain(|problem| problem.kind == kind);
    problems
}

async fn metrics(member: &Member) -> Vec<String> {
    let response = reqwest::get(format!("http://{}/metrics", member.node.http)).await;
    let text = response.unwrap().text().await.unwrap();
    text.lines().map(str::to_owned).collect()
}

fn has_sample(metrics: &[String], sample: &str) -> bool {
    metrics.iter().any(|line| line == sample)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_that_panics_is_reported_and_restarted() {
    let first = start(None, |_| ()).await;
    let starts = Arc::new(AtomicU32::new(0));
    let job = Job::restartable("fragile", &starts, |starts| async move {
        let attempt = starts.fetch_add(1, Ordering::SeqCst);
        assert!(attempt > 0, "the first attempt fails");
        std::future::pending().await
    });
    let second = start(Some(first.node.peer), |registry| registry.add_job(job)).await;

    let problem = poll_until("the other node reports the panic", async || {
        problems(&first, "job_failed").await.pop()
    })
    .await;
    let id = second.node.id;
    assert_eq!(
        problem.text,
        format!("the background job fragile panicked on node {id} (test): the first attempt fails")
    );
    assert_eq!(problem.level(), v1::HealthLevel::Degraded);

    poll_until("the job runs again", async || (starts.load(Ordering::SeqCst) == 2).then_some(()))
        .await;
    let metrics = metrics(&second).await;
    for sample in [
        r#"sojourn_job_panics_total{name="fragile"} 1"#,
        r#"sojourn_job_running{name="fragile"} 1"#,
        r#"sojourn_job_panics_total{name="erasure_records"} 0"#,
        r#"sojourn_job_running{name="erasure_records"} 1"#,
        r#"sojourn_problems{kind="job_failed"} 1"#,
    ] {
        assert!(has_sample(&metrics, sample), "{sample} is missing from {metrics:#?}");
    }
    crate::support::stop(vec![first, second]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_essential_job_that_panics_stops_the_node() {
    let trigger = Arc::new(Notify::new());
    let triggered = trigger.clone();
    let job = Job::essential("vital", async move {
        triggered.notified().await;
        panic!("its state is lost");
    });
    let member = start(None, |registry| registry.add_job(job)).await;

    trigger.notify_one();
    let error = tokio::time::timeout(WAIT_TIMEOUT, member.node.wait_for_failure())
        .await
        .unwrap()
        .to_string();
    assert!(error.starts_with("the background job vital panicked: its state is lost"), "{error}");
    member.node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_replica_that_fails_to_open_is_reported_until_it_opens() {
    let member = start(None, |_| ()).await;
    // A replica that closes again soon after it was reopened stays closed for a while.
    let problem = poll_until("the replica stays closed", async || {
        member.node.shards().local(1)?.group.close().await;
        problems(&member, "replica_failed").await.pop()
    })
    .await;
    let expected =
        "node 1 (test) cannot open or remove its replica of shard 1: it closed itself again";
    assert!(problem.text.starts_with(expected), "{problem:?}");
    assert!(has_sample(&metrics(&member).await, "sojourn_replicas_failing 1"));

    poll_until("the replica is open again", async || {
        problems(&member, "replica_failed").await.is_empty().then_some(())
    })
    .await;
    assert!(has_sample(&metrics(&member).await, "sojourn_replicas_failing 0"));
    member.node.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_rpc_is_in_the_dispatch_table() {
    let member = start(None, |registry| {
        let missing = registry.missing_rpcs();
        assert!(missing.is_empty(), "add rows for {missing:?}");
        assert_eq!(registry.rules().len(), sojourn_proto::rpc::PATHS.len());
    });
    member.await.node.stop().await;
}
