//! The feature level, with data folders of earlier releases. The trial `loan --only upgrade` runs
//! their binaries too.

use crate::support::ensure_contains;
use anyhow::{Context, Result, bail, ensure};
use flate2::read::GzDecoder;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Outcome, Signal};
use sojourn_journey::feature::{LAST_AUTOMATIC_LEVEL, NEWEST_LEVEL};
use sojourn_proto::cluster::identity_client::IdentityClient;
use sojourn_proto::cluster::{self as wire, nodes_client::NodesClient};
use std::path::Path;
use std::time::Duration;
use tonic::transport::server::TcpIncoming;
use tonic::{Code, Request, Response, Status};

/// The only `FORMAT` file that releases before level 8 accept.
const FORMAT_WITHOUT_LEVEL: &str = "sojourn 1\n";
const CHECK_UPGRADE_ARGS: &[&str] = &["cluster", "upgrade", "--check"];
const FINISH_UPGRADE_ARGS: &[&str] = &["cluster", "upgrade", "--finish"];
const PUT_HOOK: &str = "hook put shop --type web.signup --customer email=/email";
/// `only_in_stage` needs level 8: the previous release would ignore it and send the email anyway.
const LEVEL_8_JOURNEY: &str = "journey: reminder
entry: [{ on: shop.cart }]
stages:
  - stage: open
    enter: [{ email: { subject: Your cart, text: It is waiting., only_in_stage: true } }]
    transitions: [{ to: done, on: shop.paid }]
  - { stage: done, end: paid }
";

/// Starts this version on a folder from `chaos-tests/fixtures`.
pub async fn start_on_fixture(name: &str) -> Result<Server> {
    start_on_fixture_with(name, Setup::default()).await
}

pub async fn start_on_fixture_with(name: &str, setup: Setup) -> Result<Server> {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name);
    let mut server = Server::new(setup)?;
    let data = GzDecoder::new(std::fs::File::open(kept.join("data.tar.gz"))?);
    tar::Archive::new(data).unpack(server.data())?;
    server.restart().await?;
    Ok(server)
}

fn format_with_level(level: u32) -> String {
    format!("sojourn 1 level {level}\n")
}

fn format_of(server: &Server) -> Result<String> {
    Ok(std::fs::read_to_string(server.data().join("FORMAT"))?)
}

/// Checks the level that a node reports, and whether its folder locks out the released binaries.
async fn assert_at_level(server: &Server, level: u32) -> Result<()> {
    let status = server.commands().json(&["cluster", "status"]).await?;
    let pending = level < NEWEST_LEVEL;
    ensure!(status["feature_level"] == level && status["upgrade_pending"] == pending, "{status}");
    let (_, metrics) = server.http("/metrics").await?;
    ensure_contains(&metrics, &format!("\nsojourn_feature_level {level}\n"))?;
    let pending_metric = format!("\nsojourn_upgrade_pending {}\n", u8::from(pending));
    ensure_contains(&metrics, &pending_metric)?;
    let format = format_of(server)?;
    let expected = match level {
        LAST_AUTOMATIC_LEVEL => FORMAT_WITHOUT_LEVEL.to_owned(),
        _ => format_with_level(level),
    };
    ensure!(format == expected, "{format}");
    Ok(())
}

/// Runs a command until it succeeds, and returns its output. Elections may delay it, but the
/// feature level must never refuse it.
async fn run_until_success(cli: &Cli, command: &str) -> Result<String> {
    until(command, HEALTHY_TIMEOUT, async || {
        let output = cli.run(command.split(' ')).await?;
        let stderr = String::from_utf8_lossy(&output.stderr);
        ensure!(!stderr.contains("feature level"), "{command}: {stderr}");
        Ok(output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned()))
    })
    .await
}

/// Kills the third node and restarts the other two, running `while_stopped` on the folder of each.
async fn restart_without_third_node(
    cluster: &mut Cluster,
    while_stopped: impl Fn(&Path) -> std::io::Result<()>,
) -> Result<()> {
    cluster.kill(2)?;
    for place in [0, 1] {
        cluster.stop(place).await?;
        while_stopped(&cluster.node(place).data())?;
        cluster.restart(place).await?;
    }
    Ok(())
}

/// Backs a cluster up, and checks the level in the manifest and the level of the restored cluster.
async fn assert_backup_keeps_level(cluster: &Cluster, level: u32) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let place = folder.path().display().to_string();
    let cli = cluster.commands();
    let backup = cli.json(&["backup", "now", "--to", &place]).await?;
    let id = backup["id"].as_str().context("the backup has no id")?;
    let manifest = std::fs::read(folder.path().join(id).join("manifest.json"))?;
    let manifest: serde_json::Value = serde_json::from_slice(&manifest)?;
    ensure!(manifest["level"] == level, "{}", manifest["level"]);
    let (server, summary) = restore_server(&place, Setup::default()).await?;
    ensure!(summary["feature_level"] == level, "{summary}");
    assert_at_level(&server, level).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_the_newest_level_and_keeps_it_while_a_node_is_down() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let cli = cluster.node(0).commands();
    ensure_contains(
        &cli.expect_exit(0, &["--version"]).await?,
        &format!(" (feature level {NEWEST_LEVEL})"),
    )?;
    assert_at_level(cluster.node(2), NEWEST_LEVEL).await?;
    ensure_contains(
        &cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?,
        &format!("already at feature level {NEWEST_LEVEL}"),
    )?;
    run_until_success(&cli, PUT_HOOK).await?;
    restart_without_third_node(&mut cluster, |_| Ok(())).await?;
    run_until_success(&cli, "hook renew shop --now").await?;
    assert_at_level(cluster.node(0), NEWEST_LEVEL).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgraded_cluster_stays_at_level_7_until_the_upgrade_is_finished() -> Result<()> {
    let mut cluster =
        Cluster::grow(start_on_fixture("0.1.0+7").await?, 3, Setup::default()).await?;
    let cli = cluster.node(1).commands();
    run_until_success(&cli, PUT_HOOK).await?;
    let status = run_until_success(&cli, "cluster status").await?;
    ensure_contains(&status, "sojourn cluster upgrade --finish")?;
    let journey = cluster.node(1).scratch().join("reminder.yaml");
    std::fs::write(&journey, LEVEL_8_JOURNEY)?;
    let journey = journey.display().to_string();
    let level_8_commands =
        [["journey", "publish", &journey], ["suppression", "add", "ann@example.org"]];
    for command in &level_8_commands {
        let refusal = cli.expect_exit(1, command).await?;
        ensure_contains(&refusal, "feature level 8 is required")?;
        ensure_contains(&refusal, "sojourn cluster upgrade --finish")?;
    }
    let level_9_commands =
        ["execution daily", "execution list --batch 1", "execution count --batch 1"];
    for command in level_9_commands {
        let refusal = cli.expect_exit(1, &Vec::from_iter(command.split(' '))).await?;
        ensure_contains(&refusal, "feature level 9 is required")?;
    }
    // The server checks too, for callers without the SDK.
    let api = cluster.node(1).http_address();
    let body = r#"{"filter": {"batches": [1]}}"#;
    for method in ["list", "count"] {
        let url = format!("http://{api}/api/v1/executions/{method}");
        let refusal = http::post(&url, &[], body).await?;
        ensure_contains(&refusal.body, "feature level 9 is required")?;
    }
    assert_backup_keeps_level(&cluster, 7).await?;

    // The level 7 release leaves no `level` file, so this is how the first start after it goes.
    restart_without_third_node(&mut cluster, |data| std::fs::remove_file(data.join("level")))
        .await?;
    run_until_success(&cli, "hook renew shop --now").await?;
    ensure_contains(&cli.expect_exit(1, CHECK_UPGRADE_ARGS).await?, "cannot reach node 3")?;
    let third = cluster.names(0).await?.node(3);
    ensure_contains(
        &cli.expect_exit(1, FINISH_UPGRADE_ARGS).await?,
        &format!("{third} is unreachable"),
    )?;
    cluster.restart(2).await?;
    cluster.wait_until_healthy(3).await?;
    for place in 0..3 {
        assert_at_level(cluster.node(place), 7).await?;
    }

    until("the upgrade can be finished", HEALTHY_TIMEOUT, async || {
        Ok((cli.json(CHECK_UPGRADE_ARGS).await?["can_finish"] == true).then_some(()))
    })
    .await?;
    ensure_contains(
        &cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?,
        &format!("rose from 7 to {NEWEST_LEVEL}"),
    )?;
    for place in 0..3 {
        ensure!(
            format_of(cluster.node(place))? == format_with_level(NEWEST_LEVEL),
            "place {place}"
        );
    }
    for command in &level_8_commands {
        cli.expect_exit(0, command).await?;
    }
    for command in level_9_commands {
        run_until_success(&cli, command).await?;
    }
    assert_backup_keeps_level(&cluster, NEWEST_LEVEL).await?;

    // The catalog has the level, even if every node loses its own record of it.
    restart_without_third_node(&mut cluster, |data| std::fs::remove_file(data.join("level")))
        .await?;
    for place in [0, 1] {
        assert_at_level(cluster.node(place), NEWEST_LEVEL).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_of_the_first_release_reaches_level_7_and_locks_that_release_out() -> Result<()> {
    let server = start_on_fixture("0.1.0").await?;
    let cli = server.commands();
    run_until_success(&cli, PUT_HOOK).await?;
    ensure!(format_of(&server)? == "sojourn 1 level 7\n");
    ensure_contains(
        &cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?,
        &format!("rose from 7 to {NEWEST_LEVEL}"),
    )?;
    assert_at_level(&server, NEWEST_LEVEL).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_at_level_9_keeps_its_features_and_its_level_until_the_upgrade_is_finished()
-> Result<()> {
    let cluster = Cluster::grow(start_on_fixture("0.3.0").await?, 1, Setup::default()).await?;
    let cli = cluster.commands();
    // Today's example needs a later level, so publish the one from that release.
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/0.3.0/examples.tar.gz");
    let release = cluster.node(0).scratch().join("release");
    tar::Archive::new(GzDecoder::new(std::fs::File::open(archive)?)).unpack(&release)?;
    let publish = format!("journey publish {}/examples/cart/journey.yaml", release.display());

    for command in [
        "execution daily",
        "template put brand examples/brand.md",
        "template put cart_saved examples/cart/cart_saved.md",
        "template put cart_reminder examples/cart/cart_reminder.md",
        "template put cart_price_drop examples/cart/cart_price_drop.md",
        publish.as_str(),
        "sending pause --reason upgrade",
    ] {
        run_until_success(&cli, command).await?;
    }
    assert_at_level(cluster.node(0), 9).await?;
    assert_backup_keeps_level(&cluster, 9).await?;
    ensure_contains(&cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?, "rose from 9 to")?;
    assert_at_level(cluster.node(0), NEWEST_LEVEL).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_at_level_10_keeps_its_features_and_its_level_until_the_upgrade_is_finished()
-> Result<()> {
    let cluster = Cluster::grow(start_on_fixture("0.4.0").await?, 1, Setup::default()).await?;
    let cli = cluster.commands();
    for command in ["customer messages id=waits", "journey deactivate aufnahme --mode pause"] {
        run_until_success(&cli, command).await?;
    }
    assert_at_level(cluster.node(0), 10).await?;
    assert_backup_keeps_level(&cluster, 10).await?;

    let edit = Signal::new("crm.synced").source("crm").customer("id", "waits").edit_lists();
    let outcome = cluster.client()?.send(edit).await?;
    let Outcome::Refused(refusal) = outcome else { bail!("expected a refusal, got {outcome:?}") };
    ensure_contains(&refusal.to_string(), "feature level 11 is required")?;

    // A node of 0.4.0 would ignore the option, so an import stops instead of sending such rows.
    let events = cluster.node(0).scratch().join("edits.jsonl");
    let event = serde_json::json!({
        "specversion": "1.0", "id": "1", "source": "crm", "type": "crm.synced",
        "subject": "waits", "customerattributes": { "tags": { "$add": ["vip"] } },
        "editlists": true,
    });
    std::fs::write(&events, event.to_string())?;
    let import = ["signal", "import", &events.display().to_string(), "--customer", "id=subject"];
    ensure_contains(&cli.expect_exit(1, &import).await?, "error: cannot use tags")?;

    ensure_contains(&cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?, "rose from 10 to")?;
    cli.expect_exit(0, &import).await?;
    ensure!(
        cli.json(&["customer", "show", "id=waits"]).await?["tags"] == serde_json::json!(["vip"])
    );
    assert_at_level(cluster.node(0), NEWEST_LEVEL).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_at_level_11_keeps_its_features_and_its_level_until_the_upgrade_is_finished()
-> Result<()> {
    let cluster = Cluster::grow(start_on_fixture("0.5.0").await?, 1, Setup::default()).await?;
    let cli = cluster.commands();
    run_until_success(&cli, "customer show id=waits").await?;
    let edit = Signal::new("crm.synced").source("crm").customer("id", "waits").edit_lists();
    let outcome = cluster.client()?.send(edit).await?;
    ensure!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    assert_at_level(cluster.node(0), 11).await?;
    assert_backup_keeps_level(&cluster, 11).await?;

    ensure_contains(&cli.expect_exit(0, FINISH_UPGRADE_ARGS).await?, "rose from 11 to")?;
    assert_at_level(cluster.node(0), NEWEST_LEVEL).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_of_a_later_level_is_refused() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    server.stop().await?;
    let later = NEWEST_LEVEL + 1;
    std::fs::write(server.data().join("FORMAT"), format_with_level(later))?;
    server.expect_start_refused(&format!("it is at feature level {later}")).await
}

/// The status service of a node that runs the level 7 release.
struct OldNodeStatus;

impl tonic::server::UnaryService<wire::StatusRequest> for OldNodeStatus {
    type Response = wire::StatusResponse;
    type Future = futures::future::BoxFuture<'static, Result<Response<Self::Response>, Status>>;

    fn call(&mut self, _: Request<wire::StatusRequest>) -> Self::Future {
        Box::pin(async {
            // the caller asks again at once
            tokio::time::sleep(Duration::from_millis(100)).await;
            Ok(Response::new(wire::StatusResponse {
                node: 2,
                clock: crate::support::now(),
                events: 7,
                program: "0.1.0+7".into(),
                ..Default::default()
            }))
        })
    }
}

/// The request with which the level 7 release joins.
fn level_7_join_request(peer: &str) -> wire::JoinRequest {
    wire::JoinRequest {
        peer: peer.to_owned(),
        grpc: peer.to_owned(),
        format: 1,
        token: vec![7; 16].into(),
        ..Default::default()
    }
}

fn peer_url(server: &Server) -> String {
    format!("http://{}", server.addresses().peer)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_upgrade_cannot_be_finished_while_a_node_runs_the_previous_release() -> Result<()> {
    let server = start_on_fixture("0.1.0+7").await?;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    let status = axum::routing::post(async |request: axum::extract::Request| {
        let mut grpc = tonic::server::Grpc::new(tonic_prost::ProstCodec::default());
        grpc.unary(OldNodeStatus, request).await
    });
    let routes = axum::Router::new().route("/sojourn.cluster.v1.Nodes/Status", status);
    let old_node = tonic::transport::Server::builder().add_routes(routes.into());
    tokio::spawn(old_node.serve_with_incoming(TcpIncoming::from(listener)));
    let mut nodes = NodesClient::connect(peer_url(&server)).await?;
    ensure!(nodes.join(level_7_join_request(&address)).await?.into_inner().level == 7);

    let cli = server.commands();
    until("the old node is named", HEALTHY_TIMEOUT, async || {
        let refusal = cli.expect_exit(1, FINISH_UPGRADE_ARGS).await?;
        Ok(refusal.contains("node 2 runs an earlier version").then_some(()))
    })
    .await?;
    let report = cli.json(CHECK_UPGRADE_ARGS).await?;
    ensure!(
        report["nodes_to_upgrade"] == serde_json::json!([2]) && report["can_finish"] == false,
        "{report}"
    );
    ensure!(format_of(&server)? == FORMAT_WITHOUT_LEVEL);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_refuses_nodes_below_its_level() -> Result<()> {
    let expected = format!("the cluster is at feature level {NEWEST_LEVEL}");
    let server = Server::start(Setup::default()).await?;
    let cluster = server.client()?.cluster_status().await?.cluster;
    // held by this test, so that no other process can be contacted there
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();

    let mut nodes = NodesClient::connect(peer_url(&server)).await?;
    let status = wire::StatusRequest { cluster: cluster.clone(), from: 2, ..Default::default() };
    let joined = nodes.join(level_7_join_request(&address)).await.err();
    for refusal in [joined, nodes.status(status).await.err()] {
        // the code on which the released binaries exit
        let refusal = refusal.context("the request was accepted")?;
        ensure!(refusal.code() == Code::FailedPrecondition, "{refusal}");
        ensure_contains(refusal.message(), &expected)?;
    }
    let introduction = wire::Introduction {
        cluster,
        node: 2,
        starts: vec![wire::Start { number: 1, id: 1, beats: 0, peer: address }],
        ..Default::default()
    };
    let mut identity = IdentityClient::connect(peer_url(&server)).await?;
    let answer = identity.introduce(introduction).await?.into_inner();
    ensure_contains(&answer.refusal, &expected)?;
    ensure!(server.client()?.cluster_status().await?.nodes.len() == 1);
    Ok(())
}
