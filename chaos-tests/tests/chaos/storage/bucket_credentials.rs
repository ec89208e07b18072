//! Buckets use the configured source of credentials and no other.
//!
//! Every process here has the instance metadata service, the token service and the container agent
//! set to mocks on loopback, so even a bug in choosing the source cannot reach a real one. The
//! address for ECS tasks cannot be changed, so no process gets the variable that selects it.

use crate::storage::bucket::{Objects, serve};
use crate::support::certificates::{Authority, expect_exit, text};
use crate::support::ensure_contains;
use anyhow::{Context, Result, ensure};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use serde_json::json;
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::skip::skipped;
use sojourn_chaos_tests::wait::until;
use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::Arc;
use tokio::io::{AsyncBufReadExt, BufReader};

/// The credential sources that were contacted, or whose key signed a request. Each mock source uses
/// its name as its key ID.
type UsedSources = Arc<Mutex<BTreeSet<String>>>;

/// Middleware that adds mocks of the container agent and the metadata service to the bucket's
/// server.
async fn mock_credential_services(
    State(used): State<UsedSources>,
    request: Request,
    bucket: Next,
) -> Response {
    let authorization = request
        .headers()
        .get("authorization")
        .and_then(|v| v.to_str().ok())
        .unwrap_or_default()
        .to_owned();
    let path = request.uri().path().to_owned();
    if path.starts_with("/ours") {
        let key = authorization.split(['=', '/']).nth(1).unwrap_or_default();
        used.lock().insert(key.to_owned());
        return bucket.run(request).await;
    }

    let source = if path == "/agent" { "container" } else { "instance" };
    used.lock().insert(source.to_owned());
    let credentials = json!({
        "AccessKeyId": source, "SecretAccessKey": "secret", "Token": "session", "Expiration": "2099-01-01T00:00:00Z",
    });
    match path.as_str() {
        "/agent" if authorization == "pod-token" => credentials.to_string().into_response(),
        "/latest/api/token" => "token".into_response(),
        "/latest/meta-data/iam/security-credentials/" => "role".into_response(),
        "/latest/meta-data/iam/security-credentials/role" => {
            credentials.to_string().into_response()
        }
        _ => StatusCode::FORBIDDEN.into_response(),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_configured_source_of_credentials_is_used() -> Result<()> {
    let Some(python) = std::env::var_os("SOJOURN_PYTHON") else {
        skipped("SOJOURN_PYTHON names no interpreter");
        return Ok(());
    };
    let objects = Objects::default();
    let used = UsedSources::default();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let mock = format!("http://{}", listener.local_addr()?);
    let routes = axum::Router::new()
        .fallback(serve)
        .with_state(objects.clone())
        .layer(from_fn_with_state(used.clone(), mock_credential_services));
    tokio::spawn(async { axum::serve(listener, routes).await });

    let authority = Authority::new("platform")?;
    let issued = authority.issue("127.0.0.1")?;
    let mut token_service = tokio::process::Command::new(python)
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/python/token_service.py"))
        .args([&issued.cert, &issued.key])
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let printed = BufReader::new(token_service.stdout.take().context("a pipe")?);
    let port = printed.lines().next_line().await?.context("a port")?;
    let scratch = tempfile::tempdir()?;
    let token = scratch.path().join("token");
    std::fs::write(&token, "pod-token")?;
    let environment = [
        ("AWS_ENDPOINT_URL", mock.clone()),
        ("AWS_METADATA_ENDPOINT", mock.clone()),
        ("AWS_ENDPOINT_URL_STS", format!("https://127.0.0.1:{port}")),
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", format!("{mock}/agent")),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", text(&token)),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", text(&token)),
        ("AWS_ROLE_ARN", "backups".to_owned()),
        ("AWS_ACCESS_KEY_ID", "keys".to_owned()),
        ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
        ("SSL_CERT_FILE", text(&authority.pem())),
    ];
    let sojourn = |line: &str| -> Result<Command> {
        let mut command = Command::new(binary::sojourn()?);
        command.args(line.split_whitespace()).current_dir(scratch.path());
        command.env_clear().envs(environment.clone());
        Ok(command)
    };
    let take_used = || Vec::from_iter(std::mem::take(&mut *used.lock()));

    for (flag, source, needs) in [
        ("", "keys", &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"][..]),
        ("--credentials web_identity", "web_identity", &["AWS_ROLE_ARN"][..]),
        ("--credentials container", "container", &["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"][..]),
        ("--credentials instance", "instance", &[][..]),
    ] {
        let list = format!("backup list --from s3://ours {flag}");
        expect_exit(0, sojourn(&list)?).await?;
        assert_eq!(take_used(), [source]);
        if let Some(first) = needs.first() {
            let mut incomplete = sojourn(&list)?;
            for variable in needs {
                incomplete.env_remove(variable);
            }
            ensure_contains(&expect_exit(2, incomplete).await?, first)?;
            ensure!(take_used().is_empty(), "{source} fell back to another source");
        }
    }

    let server = Server::new(Setup::default())?;
    let mut node = tokio::process::Command::from(server.command()?)
        .env_clear()
        .envs(environment.clone())
        .env("SOJOURN_BACKUP__TO", "s3://ours")
        .env("SOJOURN_BACKUP__CREDENTIALS", "container")
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()?;
    until("a scheduled backup and its consent log", HEALTHY_TIMEOUT, async || {
        let has = |part: &str| objects.lock().keys().any(|key| key.contains(part));
        Ok((has("manifest.json") && has("consent/")).then_some(()))
    })
    .await?;
    node.kill().await?;
    expect_exit(0, sojourn("restore s3://ours --data restored --credentials container")?).await?;
    assert_eq!(take_used(), ["container"]);
    Ok(())
}
