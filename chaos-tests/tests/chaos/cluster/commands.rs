//! Invalid cluster commands are refused with a reason, and a journey published through any node
//! goes live on all of them.

use crate::support::load::expect_error_status;
use crate::support::{customer, execution, publish, signal};
use anyhow::{Context, Result, bail, ensure};
use sojourn_chaos_tests::cluster::{Cluster, drain, remove};
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{
    ApplyRequest, ControlKind, ControlRequest, PlanRequest, TransferRequest, Wish,
};
use sojourn_client::{Client, Outcome};
use tonic::Code;

fn journey(version: u32) -> String {
    format!(
        "journey: notice\ntitle: Version {version}\nentry: [{{ on: n.start }}]\nstages:\n  \
         - stage: one\n    transitions: [{{ to: two, on: n.up }}]\n  - {{ stage: two, end: done }}\n"
    )
}

async fn expect_change_refused(
    cluster: &Cluster,
    place: usize,
    wishes: Vec<Wish>,
) -> Result<(Code, String)> {
    let apply =
        ApplyRequest { wishes: wishes.clone(), actor: "story".into(), ..Default::default() };
    let done = expect_error_status(cluster.service(place)?.apply(apply).await)?;
    // A dry run must fail with the same error.
    let plan = cluster.service(place)?.plan(PlanRequest { wishes }).await;
    let (code, text) = expect_error_status(plan)?;
    ensure!(
        (code, &text) == (done.0, &done.1),
        "applied it is refused with {done:?}, planned with {code:?} {text}"
    );
    Ok(done)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn invalid_cluster_commands_are_refused_with_a_reason() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let all: Vec<u64> = (0..3).map(|place| cluster.id(place)).collect();
    let before = cluster.any_status().await?;

    every_node_refuses_invalid_requests(&cluster, &all).await?;

    // The CLI reports the same error.
    let command = cluster.commands().run(["cluster", "drain", "9"]).await?;
    let error = String::from_utf8_lossy(&command.stderr).into_owned();
    ensure!(
        command.status.code() == Some(1) && error.contains("there is no node 9"),
        "{}: {error}",
        command.status
    );

    // Removing a healthy node is refused unless it is forced, even in a dry run.
    let node = all[1].to_string();
    for command in [
        vec!["cluster", "remove", &node],
        vec!["cluster", "apply", "--remove", &node],
        vec!["cluster", "plan", "--remove", &node],
    ] {
        let answer = cluster.commands().run(&command).await?;
        let error = String::from_utf8_lossy(&answer.stderr).into_owned();
        ensure!(
            answer.status.code() == Some(1) && error.contains("drain it first"),
            "{command:?}: {}: {error}",
            answer.status
        );
    }

    let forced = ["cluster", "plan", "--remove", &node, "--force"];
    let answer = cluster.commands().run(forced).await?;
    ensure!(answer.status.success(), "{answer:?}");

    // A shard cannot be transferred to a node that has no replica of it.
    let place = cluster.add().await?;
    let status = cluster.wait_until_healthy(4).await?;
    let fourth = cluster.id(place);
    let stranger = status.shards.iter().find_map(|s| {
        Some((s.shard, *[all[0], all[1], all[2], fourth].iter().find(|n| !s.voters.contains(n))?))
    });
    let (shard, node) = stranger.context("three of four hold each shard")?;
    let transfer = TransferRequest { shard, to: node, actor: "story".into() };
    let (code, text) = expect_error_status(cluster.service(0)?.transfer(transfer).await)?;
    ensure!(
        code == Code::FailedPrecondition && text.contains(&node.to_string()),
        "a transfer to a stranger: {code:?} {text}"
    );

    let now = cluster.any_status().await?;
    ensure!(
        now.nodes.len() == before.nodes.len() + 1,
        "no node was drained or removed: {:?}",
        now.nodes
    );

    cluster.remove(place).await?;
    cluster.wait_for_removed_node_exit(place).await?;
    let status = cluster.wait_until_healthy(3).await?;
    // A removed node cannot rejoin under its old ID.
    let ended = cluster.expect_restart_refused(place).await?;
    ensure!(
        ended.contains(&format!("node {fourth} was removed from the cluster")),
        "started again, the removed node logged:\n{ended}"
    );

    // A transfer to another voter succeeds.
    let first = &status.shards[0];
    let successor = first.voters.iter().find(|n| **n != first.owner);
    let to = *successor.context("a shard has several voters")?;
    let transfer = TransferRequest { shard: first.shard, to, actor: "story".into() };
    let given = cluster.service(0)?.transfer(transfer).await?.into_inner();
    ensure!(given.owner == to, "asked for {to}: {given:?}");

    // A removed node cannot be drained.
    let (code, text) = expect_change_refused(&cluster, 0, vec![drain(fourth)]).await?;
    ensure!(
        code == Code::FailedPrecondition && text.contains("has already been removed"),
        "{code:?} {text}"
    );

    removal_needs_a_majority(&mut cluster, &all).await?;

    cluster.restart(1).await?;
    cluster.restart(2).await?;
    cluster.wait_until_healthy(3).await?;
    cluster.verify().await.map(drop)
}

async fn every_node_refuses_invalid_requests(cluster: &Cluster, all: &[u64]) -> Result<()> {
    for place in 0..3 {
        for (wishes, says) in [
            (vec![drain(9)], "there is no node 9; the cluster has nodes"),
            (vec![remove(9)], "there is no node 9; the cluster has nodes"),
            (all.iter().map(|id| drain(*id)).collect(), "no node would be left"),
            (all.iter().map(|id| remove(*id)).collect(), "no node would be left"),
            (vec![drain(all[0]), remove(all[0])], "two changes were requested for node"),
            (vec![Wish::default()], "a requested change is empty"),
        ] {
            let (code, text) = expect_change_refused(cluster, place, wishes.clone()).await?;
            ensure!(
                code == Code::FailedPrecondition && text.contains(says),
                "{wishes:?}: {code:?} {text}"
            );
        }

        let unknown = ControlRequest {
            id: "00000000".into(),
            kind: ControlKind::Pause.into(),
            ..Default::default()
        };
        let (code, text) = expect_error_status(cluster.service(place)?.control(unknown).await)?;
        ensure!(
            code == Code::FailedPrecondition && text.contains("there is no change 00000000"),
            "{code:?} {text}"
        );

        let unknown = TransferRequest { shard: 0, to: 9, actor: "story".into() };
        let (code, text) = expect_error_status(cluster.service(place)?.transfer(unknown).await)?;
        ensure!(
            code == Code::FailedPrecondition && text.contains('9'),
            "a transfer to an unknown node: {code:?} {text}"
        );

        let nowhere = TransferRequest { shard: 4, to: all[0], actor: "story".into() };
        let (code, text) = expect_error_status(cluster.service(place)?.transfer(nowhere).await)?;
        ensure!(
            code == Code::InvalidArgument && text.contains("expected 0 to 3"),
            "{code:?} {text}"
        );
    }
    Ok(())
}

/// Kills the second and third of `all`, and checks that they cannot be removed.
async fn removal_needs_a_majority(cluster: &mut Cluster, all: &[u64]) -> Result<()> {
    cluster.kill(1)?;
    cluster.kill(2)?;
    let gone = vec![remove(all[1]), remove(all[2])];
    let planned = sojourn_chaos_tests::wait::until(
        "two of three are missed",
        std::time::Duration::from_secs(60),
        async || {
            let wishes = gone.clone();
            let plan = cluster.service(0)?.plan(PlanRequest { wishes }).await;
            Ok(plan.err().filter(|s| s.message().contains("without a majority")))
        },
    )
    .await?;
    ensure!(planned.code() == Code::FailedPrecondition, "{planned}");

    // Wait until the surviving node no longer owns the catalog. Until then, a change would have an
    // unknown outcome instead of being refused.
    sojourn_chaos_tests::wait::until(
        "the catalog has no owner",
        std::time::Duration::from_secs(60),
        async || Ok((cluster.status(0).await?.catalog_owner == 0).then_some(())),
    )
    .await?;
    let mut apply = tonic::Request::new(ApplyRequest {
        wishes: gone,
        actor: "story".into(),
        ..Default::default()
    });
    apply.set_timeout(std::time::Duration::from_secs(3));
    let (code, text) = expect_error_status(cluster.service(0)?.apply(apply).await)?;
    ensure!(
        code == Code::Unavailable && (text.contains("majority") || text.contains("no known owner")),
        "{code:?} {text}"
    );
    Ok(())
}

/// Starts an execution, and returns its journey version and its shard.
async fn start_execution(client: &Client, name: &str) -> Result<(u32, u32)> {
    let who = customer(name);
    match client.send(signal("n.start", &who, "start")).await? {
        Outcome::Done(receipt) => {
            let shard = receipt.position.context("a position")?.shard;
            Ok((execution(client, &who, "notice").await?.version, shard))
        }
        other => bail!("{who}: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_journey_published_through_any_node_is_live_on_all() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;

    for version in 1..=3 {
        let place = version as usize - 1;
        let through = cluster.node(place).client()?;
        publish(&through, &journey(version)).await?;
        for n in 0..8 {
            let (found, shard) = start_execution(&client, &format!("v{version}-{n}")).await?;
            ensure!(
                found == version,
                "shard {shard} decides with version {found} after {version} was live"
            );
        }
    }

    // Publish while a node is down. After its restart, that node must learn the new version before
    // it processes any signal.
    let away = cluster.busiest().await?;
    let owned = cluster.owners().await?;
    cluster.kill(away)?;
    let there = cluster.running();
    publish(&cluster.node(there[0]).client()?, &journey(4)).await?;
    cluster.restart(away).await?;
    cluster.wait_until_healthy(3).await?;
    sojourn_chaos_tests::wait::until(
        "it owns again what it owned",
        std::time::Duration::from_secs(60),
        async || Ok((cluster.owners().await? == owned).then_some(())),
    )
    .await?;

    let through = cluster.node(away).client()?;
    let mut decided = 0;
    for n in 0..16 {
        let (found, shard) = start_execution(&through, &format!("back-{n}")).await?;
        decided += u32::from(owned[shard as usize] == Some(away));
        ensure!(found == 4, "back again, the owner of shard {shard} decides with version {found}");
    }
    ensure!(decided > 0, "who was away decided nothing: {owned:?}");
    cluster.verify().await.map(drop)
}
