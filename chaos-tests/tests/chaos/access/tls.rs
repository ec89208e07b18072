//! TLS on the client and peer ports, the public port and the admin socket.

use crate::support::certificates::{Authority, command_succeeds, expect_exit, text};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::http::{get, post};
use sojourn_chaos_tests::process::{Addresses, Server, Setup};
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Code};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
pub const JOURNEY: &str = "journey: welcome\nentry: [{ on: web.signup }]\n\
    stages: [{ stage: new, transitions: [{ to: done, on: web.paid }] }, { stage: done, end: paid }]\n";

/// Starts a server without polling `/ready`, because its HTTP port may require TLS.
async fn start(setup: Setup) -> Result<Server> {
    let mut server = Server::new(setup)?;
    server.launch()?;
    server.wait_until_listening().await?;
    Ok(server)
}

fn https(server: &Server) -> String {
    format!("https://{}", server.addresses().grpc)
}

pub fn admin(server: &Server) -> Cli {
    Cli::new(format!("unix:{}/admin.sock", server.data().display()))
}

async fn connect(server: &Server, ca: &Authority) -> Result<Client, sojourn_client::Error> {
    let builder = Client::builder(https(server)).ca_file(ca.pem());
    builder.deadline(Duration::from_secs(20)).connect().await
}

async fn curl(ca: &Authority, version: &str, address: SocketAddr, path: &str) -> Result<String> {
    let mut curl = Command::new("curl");
    curl.args(["-fsS", "--noproxy", "*", version, "--cacert"]);
    curl.arg(ca.pem()).arg(format!("https://{address}{path}"));
    expect_exit(0, curl).await
}

fn metric(metrics: &str, name: &str) -> Result<f64> {
    let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    Ok(value.with_context(|| format!("no {name}"))?.parse()?)
}

#[tokio::test]
async fn both_ports_require_tls_and_pick_up_new_certificates() -> Result<()> {
    if !command_succeeds("curl --version | grep -q HTTP2") {
        skipped("it needs curl");
        return Ok(());
    }
    let ca = Authority::new("first")?;
    let (setup, files) = ca.server()?;
    let server = start(setup).await?;
    let Addresses { grpc, http, .. } = server.addresses();

    // Stalled handshakes must not hold up other clients.
    let mut stalled = Vec::new();
    for address in [grpc, http].repeat(20) {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(&[0x16, 3, 1]).await?;
        stalled.push(stream);
    }
    let client = connect(&server, &ca).await?;
    publish(&client, JOURNEY).await?;
    send(&client, signal("web.signup", &customer("ada"), "1")).await?;
    for version in ["--http1.1", "--http2"] {
        assert_eq!(curl(&ca, version, http, "/health").await?, "ok");
    }

    let (status, body) = get(http, "/metrics").await?;
    assert_eq!(status, 400);
    ensure_contains(&body, "https://")?;
    let plain = server.commands().expect_exit(1, &["journey", "list"]).await?;
    ensure_contains(&plain, "requires TLS")?;
    let untrusted = Cli::new(https(&server)).expect_exit(4, &["journey", "list"]).await?;
    ensure_contains(&untrusted, "SOJOURN_CA")?;

    std::fs::write(&files.cert, "not a certificate")?;
    until("the broken file is reported", WAIT_TIMEOUT, async || {
        let metrics = curl(&ca, "--http2", http, "/metrics").await?;
        Ok((metric(&metrics, "sojourn_tls_failing")? == 1.0).then_some(()))
    })
    .await?;
    let next = Authority::new("second")?;
    let renewed = next.issue(&grpc.ip().to_string())?;
    std::fs::copy(&renewed.key, &files.key)?;
    std::fs::copy(&renewed.cert, &files.cert)?;
    until("the new certificate is served", WAIT_TIMEOUT, async || {
        Ok(connect(&server, &next).await.ok())
    })
    .await?;
    let metrics = curl(&next, "--http2", http, "/metrics").await?;
    assert_eq!(metric(&metrics, "sojourn_tls_reloads_total")?, 1.0);
    assert!(metric(&metrics, "sojourn_tls_expiry_timestamp_seconds")? > 0.0);
    send(&client, signal("web.paid", &customer("ada"), "2")).await?;
    Ok(())
}

#[tokio::test]
#[ignore = "slow"]
async fn a_cluster_switches_to_tls_one_node_at_a_time() -> Result<()> {
    let ca = Authority::new("nodes")?;
    let addresses = Addresses::free();
    let files = ca.issue(&addresses.grpc.ip().to_string())?;
    let config = ca.pem().with_file_name("sojourn.toml");
    std::fs::write(&config, "")?;
    let setup = Setup { addresses: Some(addresses), ..Setup::default() };
    let mut cluster = Cluster::start(2, setup.env("SOJOURN_CONFIG", &text(&config))).await?;
    let plain = cluster.client()?;
    publish(&plain, JOURNEY).await?;
    let refused = connect(cluster.node(0), &ca).await.err();
    ensure_contains(refused.context("it connected")?.message(), "does not use TLS")?;

    let identity = format!("cert = {:?}, key = {:?}", files.cert, files.key);
    for peer_plain in [true, false] {
        let settings = format!(
            "[listen]\nplain = true\npeer_plain = {peer_plain}\ntls = {{ {identity} }}\n\
             peer_tls = {{ {identity}, ca = {:?} }}\n",
            ca.pem()
        );
        std::fs::write(&config, settings)?;
        for place in 0..2 {
            cluster.stop(place).await?;
            cluster.restart(place).await?;
            // A two-node cluster needs both nodes for a majority, so this signal proves that they
            // can communicate.
            let name = format!("{peer_plain}-{place}");
            send(&plain, signal("web.signup", &customer(&name), &name)).await?;
            // Only the first node to switch has a peer without TLS.
            let has_plain_peer = peer_plain && place == 0;
            until("plain connections are counted", WAIT_TIMEOUT, async || {
                let (_, metrics) = cluster.node(place).http("/metrics").await?;
                let count = |port| {
                    let name = format!("sojourn_plain_connections_total{{port=\"{port}\"}}");
                    metric(&metrics, &name)
                };
                let is_right = count("http")? > 0.0 && (count("peer")? > 0.0) == has_plain_peer;
                Ok(is_right.then_some(()))
            })
            .await?;
        }
    }

    let secure = connect(cluster.node(0), &ca).await?;
    let expected = [0, 1].map(|place| https(cluster.node(place)));
    until("both nodes are reached over TLS", WAIT_TIMEOUT, async || {
        let view = secure.nodes().view();
        let known = view.all().map(ToString::to_string);
        Ok(known.eq(expected.clone()).then_some(()))
    })
    .await?;
    send(&secure, signal("web.signup", &customer("last"), "last")).await?;
    Ok(())
}

/// A worker passes the idempotency key to its program in `SOJOURN_KEY`. If that program runs
/// `sojourn`, the CLI must not mistake the variable for the path of a TLS key.
async fn commands_work_inside_a_worker(
    server: &Server,
    ca: &Authority,
    clients: &Authority,
) -> Result<()> {
    const CALLING_JOURNEY: &str = "journey: calling\nentry: [{ on: asked }]\nstages:\n\
        - { stage: new, enter: [{ call: { to: ask } }], transitions: [{ to: done, on: paid }] }\n\
        - { stage: done, end: paid }\n";
    // The first command uses the worker's certificate, and the second has none.
    const PROGRAM: &str = r#"{
        "$0" whoami
        SOJOURN_CERT= SOJOURN_KEY_FILE= "$0" journey list
        [ -n "$SOJOURN_KEY" ] && [ "$SOJOURN_KEY" = "$SOJOURN_IDEMPOTENCY_KEY" ] && echo same keys
    } >"$1.tmp" 2>&1; mv "$1.tmp" "$1""#;

    let name = "scorer.example.org";
    let create = ["account", "create", "scorer", "--profile", "admin"];
    let create = [&create[..], &["--certificate-name", name]].concat();
    admin(server).expect_exit(0, &create).await?;
    let files = clients.issue(name)?;
    let client = Client::builder(https(server))
        .ca_file(ca.pem())
        .client_certificate(files.cert.clone(), files.key.clone())
        .deadline(Duration::from_secs(20))
        .connect_lazy()?;
    publish(&client, CALLING_JOURNEY).await?;
    send(&client, signal("asked", &customer("ada"), "1")).await?;

    let directory = tempfile::tempdir()?;
    let report = directory.path().join("report");
    let mut worker = Cli::new(https(server)).command(["worker", "ask", "--", "sh", "-c"])?;
    worker.arg(PROGRAM).arg(binary::sojourn()?).arg(&report);
    worker.env("SOJOURN_SERVER", https(server));
    worker.env("SOJOURN_CA", ca.pem());
    worker.envs([("SOJOURN_CERT", files.cert), ("SOJOURN_KEY", files.key)]);
    let _worker = (tokio::process::Command::from(worker).kill_on_drop(true)).spawn()?;
    let read = async || Ok(std::fs::read_to_string(&report).ok());
    let printed = until("the worker's program has run", WAIT_TIMEOUT, read).await?;
    ensure_contains(&printed, "scorer")?;
    ensure_contains(&printed, "same keys")?;
    ensure!(!printed.contains("needs both"), "{printed}");
    Ok(())
}

#[tokio::test]
async fn a_client_certificate_identifies_a_service_account() -> Result<()> {
    let ca = Authority::new("servers")?;
    let clients = Authority::new("clients")?;
    let (setup, own) = ca.server()?;
    let setup = setup
        .env("SOJOURN_ACCESS__ENABLED", "true")
        .env("SOJOURN_LISTEN__TLS__CLIENT_CA", &text(&clients.pem()));
    let server = start(setup.clone()).await?;
    let names = ["spiffe://example.org/shop", "crm.example.org"];
    for (account, name) in ["shop", "crm"].into_iter().zip(names) {
        let create = ["account", "create", account, "--profile", "viewer"];
        let create = [&create[..], &["--certificate-name", name]].concat();
        admin(&server).expect_exit(0, &create).await?;
        let files = clients.issue(name)?;
        let mut whoami = Cli::new(https(&server)).command(["whoami"])?;
        whoami.env("SOJOURN_CA", ca.pem());
        whoami.envs([("SOJOURN_CERT", files.cert), ("SOJOURN_KEY", files.key)]);
        ensure_contains(&expect_exit(0, whoami).await?, account)?;
    }

    commands_work_inside_a_worker(&server, &ca, &clients).await?;

    let anonymous = connect(&server, &ca).await?.journeys().await.err();
    assert!(anonymous.is_some_and(|error| error.is_unauthenticated()));
    for (issuer, name) in [(&clients, "other.example.org"), (&ca, names[1])] {
        let files = issuer.issue(name)?;
        let client = Client::builder(https(&server))
            .ca_file(ca.pem())
            .client_certificate(files.cert, files.key)
            .deadline(Duration::from_secs(1))
            .connect_lazy()?;
        let error = client.journeys().await.err().context("it was admitted")?;
        assert_ne!(error.code(), Code::Internal, "{error}");
    }

    let shared = setup
        .env("SOJOURN_LISTEN__PEER_TLS__CERT", &text(&own.cert))
        .env("SOJOURN_LISTEN__PEER_TLS__KEY", &text(&own.key))
        .env("SOJOURN_LISTEN__PEER_TLS__CA", &text(&clients.pem()));
    let unstarted = Server::new(shared)?;
    let mut check = unstarted.command()?;
    check.arg("--check");
    ensure_contains(&expect_exit(2, check).await?, "shares an authority")
}

#[tokio::test]
async fn the_public_port_serves_only_intake_and_email_links() -> Result<()> {
    let setup = Setup::default().env("SOJOURN_LISTEN__PUBLIC", "127.0.0.1:0");
    let server = Server::start(setup).await?;
    publish(&server.client()?, JOURNEY).await?;
    let put = ["hook", "put", "shop", "--type", "web.signup", "--customer", "id=/id"];
    let printed = server.commands().expect_exit(0, &put).await?;
    let mut words = printed.split_whitespace();
    let url = words.find(|word| word.contains("/hooks/")).context("no URL was printed")?;
    let public: SocketAddr = url.split('/').nth(2).context("no host")?.parse()?;
    assert_ne!(public, server.http_address());
    ensure_contains(&server.stderr(), &format!("email links on {public}"))?;

    let json = [("content-type", "application/json")];
    let delivered = post(url, &json, r#"{"id": "ada"}"#).await?;
    assert_eq!(delivered.status, 200, "{}", delivered.body);
    ensure_contains(&delivered.body, "started")?;
    let event = r#"{"specversion": "1.0", "id": "1", "source": "shop", "type": "web.paid", "customer": "id=ada"}"#;
    let events = format!("http://{public}/events");
    let structured = ("content-type", "application/cloudevents+json");
    assert_eq!(post(&events, &[structured], event).await?.status, 401);
    let create = ["account", "create", "shop", "--profile", "sender"];
    server.commands().expect_exit(0, &create).await?;
    let token = expect_exit(0, server.cli(["token", "new", "shop"])?).await?;
    let bearer = format!("Bearer {token}");
    let accepted = post(&events, &[structured, ("authorization", &bearer)], event).await?;
    assert_eq!(accepted.status, 200, "{}", accepted.body);
    let link = "/mail/u/unknown";
    assert_eq!(get(public, link).await?, server.http(link).await?);

    for path in ["/", "/metrics", "/ready", "/login", "/api/v1/openapi.json"] {
        assert_eq!(get(public, path).await?, (404, String::new()), "{path}");
    }
    for path in ["/sojourn.v1.Journeys/List", "/api/v1/journeys/list"] {
        let answer = post(&format!("http://{public}{path}"), &json, "{}").await?;
        assert_eq!(answer.status, 404, "{path}");
    }
    Ok(())
}

#[tokio::test]
async fn the_admin_socket_works_in_a_deep_directory_and_after_a_kill() -> Result<()> {
    let ca = Authority::new("servers")?;
    let scratch = tempfile::tempdir()?;
    let backups = scratch.path().join("backups");
    let setup = ca
        .server()?
        .0
        .env("SOJOURN_ACCESS__ENABLED", "true")
        .env("SOJOURN_BACKUP__TO", &text(&backups));
    let data = scratch.path().join("deep, ".repeat(30)).join("data");
    let socket = data.join("admin.sock");
    let admin = Cli::new(format!("unix:{}", socket.display()));
    let missing = admin.expect_exit(4, &["journey", "list"]).await?;
    ensure_contains(&missing, "check that a node is running")?;

    for _ in 0..2 {
        let mut serve = tokio::process::Command::new(binary::sojourn()?);
        serve.args(["serve", "--bootstrap", "--shards=1", "--data"]);
        serve.arg(&data).envs(setup.env.clone());
        serve.args(["--listen=127.0.0.1:0", "--http=127.0.0.1:0"]);
        serve.stderr(std::process::Stdio::null());
        let mut node = serve.kill_on_drop(true).spawn()?;
        until("the socket answers", WAIT_TIMEOUT, async || {
            let mut list = admin.command(["journey", "list"])?;
            list.env("SOJOURN_TOKEN", "expired");
            Ok(expect_exit(0, list).await.ok())
        })
        .await?;
        let mode = socket.metadata()?.permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        // Scheduled backups must work without a token or the CA's certificate.
        until("a backup exists", WAIT_TIMEOUT, async || {
            let check = admin.command(["backup", "check", "--from", &text(&backups)])?;
            Ok(expect_exit(0, check).await.ok())
        })
        .await?;
        node.kill().await?;
        ensure!(socket.exists(), "the next start must find a stale socket");
    }
    Ok(())
}

#[tokio::test]
async fn a_stopping_node_lingers_after_it_reports_that_it_is_not_ready() -> Result<()> {
    let setup = Setup::default().env("SOJOURN_LISTEN__LINGER_SECONDS", "300");
    let mut server = Server::start(setup).await?;
    publish(&server.client()?, JOURNEY).await?;
    server.terminate()?;
    until("the node is not ready", WAIT_TIMEOUT, async || {
        Ok((server.http("/ready/node").await?.0 == 503).then_some(()))
    })
    .await?;
    for number in 0..20 {
        let new_connection = server.client()?;
        let id = number.to_string();
        send(&new_connection, signal("web.signup", &customer(&id), &id)).await?;
    }
    assert!(server.is_alive());
    Ok(())
}

#[tokio::test]
async fn an_expired_authority_degrades_the_status_although_the_nodes_certificate_is_valid()
-> Result<()> {
    let authority = Authority::expiring_in("old", 2020)?;
    let addresses = Addresses::free();
    let files = authority.issue(&addresses.peer.ip().to_string())?;
    let setup = Setup { addresses: Some(addresses), ..Setup::default() }
        .env("SOJOURN_CLUSTER__NAME", "oslo")
        .env("SOJOURN_LISTEN__PEER_TLS__CERT", &text(&files.cert))
        .env("SOJOURN_LISTEN__PEER_TLS__KEY", &text(&files.key))
        .env("SOJOURN_LISTEN__PEER_TLS__CA", &text(&authority.pem()));
    let server = Server::start(setup).await?;

    let status =
        crate::cluster::health::wait_for_reported_health(&server, 1, &["certificate"]).await?;
    ensure_contains(&status, "a CA certificate of node 1 (oslo) expired on 2020-01-01")?;
    let expiry = server.gauge("sojourn_tls_ca_expiry_timestamp_seconds").await?;
    assert_eq!(expiry, 1_577_836_800);
    Ok(())
}
