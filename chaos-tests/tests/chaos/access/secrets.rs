//! Stored secrets: using them, losing and rotating their key, restoring them, and keeping them from
//! being read back.

use crate::support::disk_search::search;
use crate::support::guarded::GuardedCluster;
use crate::support::mock_api::{Files, MockApi};
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::cli::{self, Cli};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::hook::hmac_sha256;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_chaos_tests::{http, restore};
use std::fs::File;

const OLD_KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NEW_KEY: &str = "Hx4dHBsaGRgXFhUUExIREA8ODQwLCgkIBwYFBAMCAQA=";
/// Every secret value contains this marker, so that leaks can be found.
const MARKER: &str = "Zq7confidential";
const DEFINITION: &str = "auth: { header: { name: x-key } }";
const JOURNEY: &str = "
journey: call
entry: [{ on: call.go }]
stages:
  - stage: calling
    enter: [{ webhook: { to: api, body: { who: '{{ customer.id }}' } } }]
    transitions: [{ to: done, on: call.stop }]
  - { stage: done, end: converted }";

async fn run(cli: &Cli, code: i32, command: &str) -> Result<String> {
    cli.expect_exit(code, &Vec::from_iter(command.split_whitespace())).await
}

/// Runs `secret set` with a value on standard input.
async fn set(cli: &Cli, code: i32, args: &str, value: &str) -> Result<String> {
    let files = Files::new()?;
    let mut command = cli.command(["secret", "set"].into_iter().chain(args.split(' ')))?;
    command.stdin(File::open(files.write("value", value)?)?);
    let output = cli::output(command).await?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.code() == Some(code), "{args}: {text}");
    ensure!(!text.contains(MARKER), "{text}");
    Ok(text)
}

/// Repeats a command until its output does, or does not, contain some words.
async fn until_output(cli: &Cli, command: &str, words: &str, contains: bool) -> Result<String> {
    until(words, HEALTHY_TIMEOUT, async || {
        let output = cli.run(command.split(' ')).await?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        Ok((text.contains(words) == contains).then_some(text))
    })
    .await
}

/// Posts an event that is signed with `secret`, and returns the status.
async fn deliver(url: &str, secret: &str) -> Result<u16> {
    let body = r#"{"id":"ada"}"#;
    let mac = hmac_sha256(secret.as_bytes(), body.as_bytes());
    let signature = mac.map(|byte| format!("{byte:02x}")).concat();
    Ok(http::post(url, &[("x-mac", &signature)], body).await?.status)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stored_secrets_are_used_and_survive_a_rotation_but_are_never_revealed() -> Result<()> {
    let files = Files::new()?;
    let api = MockApi::start(|_| (200, Value::Null)).await?;
    let with_keys = |file: &str| {
        let setup = Setup::default().env("SOJOURN_SECRETS__KEY_FILE", &files.path(file));
        let log = "info,sojourn_engine=debug,sojourn_node_runtime=debug,sojourn_node_admin=debug";
        setup.env("SOJOURN_LOG", log)
    };
    let write_keys = |first: &str, second: &str| {
        files.write("first.key", first)?;
        files.write("second.key", second).map(drop)
    };

    files.write("first.key", OLD_KEY)?;
    let first = Server::start(with_keys("first.key")).await?;
    let mut cluster = Cluster::grow(first, 2, with_keys("second.key")).await?;
    let cli = cluster.node(1).commands();
    let client = cluster.client()?;
    let [token, new_token, signing, sender] =
        ["token", "new-token", "signing", "sender"].map(|what| format!("{what}-{MARKER}"));

    // A secret is refused unless every node has the key to decrypt it.
    until_output(&cli, "cluster status", "cannot read the key file", true).await?;
    ensure_contains(&set(&cli, 1, "token", &token).await?, "key")?;
    write_keys(OLD_KEY, NEW_KEY)?;
    ensure_contains(&set(&cli, 1, "token", &token).await?, "lacks the key")?;
    write_keys(OLD_KEY, OLD_KEY)?;
    ensure_contains(&set(&cli, 1, MARKER, &token).await?, "lowercase")?;
    ensure_contains(&set(&cli, 1, "token", &MARKER.repeat(2_000)).await?, "at most")?;
    ensure_contains(&set(&cli, 1, "token", "  \n").await?, "blank")?;

    // An endpoint can refer to a secret that is not set yet. Its requests wait until it is.
    let definition = files.write("api.yaml", DEFINITION)?;
    let put = format!(
        "endpoint put api --url {} --file {definition} --credential token=secret:token --secret-file secret:signing \
         --backoff-first 20ms --backoff-max 100ms --breaker-failures 100000",
        api.url
    );
    ensure_contains(&run(&cli, 0, &put).await?, "the secret token has not been set")?;

    let hook = "hook put shop --type shop.paid --customer id=/id --hmac x-mac --secret-file secret:sender --json";
    let hook = cli::json(&cli.run(hook.split(' ')).await?)?;
    let url = hook["address"].as_str().context("no address")?;
    let delivery_gets = async |secret: &str, status: u16| {
        until(&format!("status {status}"), HEALTHY_TIMEOUT, async || {
            Ok((deliver(url, secret).await? == status).then_some(()))
        })
        .await
    };
    delivery_gets("", 503).await?;

    publish(&client, JOURNEY).await?;
    let call = async |who: &str| send(&client, signal("call.go", &customer(who), who)).await;
    let timeline = |who: &str| format!("execution timeline --json --customer id={who}");
    call("ann").await?;

    // The same name in another workspace is another secret.
    set(&cli, 0, "token --workspace other", &new_token).await?;
    set(&cli, 0, "token --cluster", &new_token).await?;
    let mut seen = until_output(&cli, &timeline("ann"), "has not been set", true).await?;
    ensure_contains(&run(&cli, 0, "secret list").await?, "not set")?;

    let saved = set(&cli, 0, "token", &format!("{token}\n")).await?;
    ensure_contains(&saved, "used by endpoint api")?;
    ensure_contains(&set(&cli, 1, "signing", "whsec_***").await?, "base64")?;
    set(&cli, 0, "signing", &signing).await?;
    set(&cli, 0, "sender", &sender).await?;
    ensure!(api.until("POST", 1).await?[0].header("x-key") == token);
    delivery_gets(&sender, 200).await?;
    ensure!(deliver(url, &token).await? == 401);

    ensure_contains(&run(&cli, 1, "secret remove token").await?, "endpoint api")?;
    set(&cli, 0, "token", &new_token).await?;

    // Without the key, nothing is sent or accepted.
    write_keys(NEW_KEY, NEW_KEY)?;
    seen += &until_output(&cli, "cluster status", "cannot decrypt 5 of", true).await?;
    call("bob").await?;
    seen += &until_output(&cli, &timeline("bob"), "cannot decrypt the secret", true).await?;
    ensure!(deliver(url, &sender).await? == 503 && api.bodies_with("bob").is_empty());
    ensure_contains(&run(&cli, 1, "secret rekey").await?, "default/token")?;

    // A rotation waits until every node has the new key, and leaves the secrets' dates alone.
    let both = format!("{NEW_KEY}\n{OLD_KEY}\n");
    write_keys(&both, &both)?;
    let before = cli.json(&["secret", "list"]).await?;
    let owner = cluster.index_of(cluster.any_status().await?.catalog_owner)?;
    let follower = ["second.key", "first.key"][owner];
    files.write(follower, OLD_KEY)?;
    ensure_contains(&run(&cli, 1, "secret rekey").await?, "lacks the key")?;

    write_keys(&both, &both)?;
    ensure!(cli.json(&["secret", "rekey"]).await?["encrypted"] == 5);
    ensure!(cli.json(&["secret", "rekey"]).await?["encrypted"] == 0);
    write_keys(NEW_KEY, NEW_KEY)?;
    until_output(&cli, "cluster status", "cannot decrypt", false).await?;
    let after = cli.json(&["secret", "list"]).await?;
    ensure!(after[0]["key_id"] != before[0]["key_id"] && after[0]["problem"] == "");
    ensure!(after[0]["saved_at"] == before[0]["saved_at"]);

    call("cyd").await?;
    let requests = api.until("POST", 3).await?;
    ensure!(requests[1..].iter().all(|r| r.header("x-key") == new_token));
    ensure!(requests.iter().all(|r| !r.header("webhook-signature").is_empty()));
    delivery_gets(&sender, 200).await?;

    // Pulled definition files contain the names of secrets, but not their values.
    let pulled = files.path("pulled");
    let backup = files.path("backup");
    run(&cli, 0, &format!("pull {pulled}")).await?;
    let endpoint = std::fs::read_to_string(files.path("pulled/endpoints/api.yaml"))?;
    ensure_contains(&endpoint, "stored: token")?;
    run(&cli, 0, &format!("apply {pulled}")).await?;
    ensure!(cli.json(&["secret", "list"]).await? == after);
    seen += &endpoint;

    let trail = run(&cli, 0, "audit list --json").await?;
    ensure_contains(&trail, "Secrets.Rekey")?;
    seen += &trail;
    seen += &after.to_string();

    // A restore needs the same key.
    run(&cli, 0, &format!("backup now --to {backup}")).await?;
    let (restored, _) = restore::restore_server(&backup, with_keys("restored.key")).await?;
    let restored = restored.commands();
    until_output(&restored, "secret list", "cannot decrypt the secret", true).await?;
    files.write("restored.key", NEW_KEY)?;
    ensure!(restored.json(&["secret", "list"]).await? == after);

    run(&cli, 0, "secret remove sender --force").await?;
    delivery_gets(&sender, 503).await?;
    run(&cli, 1, "secret remove sender").await?;

    cluster.kill(0)?;
    seen += &std::fs::read_to_string(cluster.node(0).stderr_file())?;
    seen += &std::fs::read_to_string(cluster.node(1).stderr_file())?;
    let secrets = [MARKER, OLD_KEY, NEW_KEY];
    ensure!(!secrets.iter().any(|word| seen.contains(word)), "{seen}");
    let found = search(&cluster.node(0).data(), &secrets, &[])?;
    ensure!(found.places.is_empty(), "{:?}", found.places);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stored_secret_gives_no_access_to_the_servers_own_secrets() -> Result<()> {
    let guarded = GuardedCluster::start().await?;
    let admin = guarded.token("default", "admin").await?;
    let cli = guarded.cluster.commands().with_token(admin.clone());
    ensure_contains(&set(&cli, 1, "token", MARKER).await?, "secrets.key_file")?;
    ensure_contains(&run(&cli, 0, "secret list").await?, "secrets.key_file")?;
    ensure_contains(&set(&cli, 1, "token --cluster", MARKER).await?, "cluster.access")?;

    let api = MockApi::start(|_| (200, Value::Null)).await?;
    let put = format!("endpoint put api --url {} --secret-file", api.url);
    run(&cli, 0, &format!("{put} secret:signing")).await?;
    ensure_contains(&run(&cli, 1, &format!("{put} secret:../x")).await?, "lowercase")?;
    let request = serde_json::json!({ "endpoint": {
        "name": "api", "url": api.url, "secret_env": "OPERATORS_KEY", "secret_file": "secret:other",
    } });
    let headers = [("content-type", "application/json")];
    let path = "POST /api/v1/journeys/put-endpoint";
    let body = request.to_string();
    let (status, text) =
        crate::support::guarded::http(guarded.server(), path, &admin, &headers, &body).await?;
    ensure!(status == 400, "{text}");
    ensure_contains(&text, "not both")
}
