//! Helpers for tests that act as a third-party application, using raw HTTP or vendors' Python and
//! Node libraries.

use crate::support::publish;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::binary::workspace;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::skip::skipped;
use sojourn_client::Client;
use sojourn_client::wire::{self, ListRecentSignalsRequest, Signal};
use sojourn_proto::v1::event_logs_client::EventLogsClient;
use sojourn_proto::v1::signals_client::SignalsClient;
use std::io::Write as _;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

pub const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");
pub const GZIP: (&str, &str) = ("content-encoding", "gzip");

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    /// The status line and headers, in lower case.
    pub head: String,
    pub body: String,
}

impl Response {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// Fails unless the response has this status.
    pub fn with_status(self, status: u16) -> Result<Response> {
        ensure!(self.status == status, "expected {status}: {self:?}");
        Ok(self)
    }
}

pub async fn request(
    method: &str,
    url: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> Result<Response> {
    let (host, path) =
        url.strip_prefix("http://").and_then(|u| u.split_once('/')).context("not an http URL")?;
    let mut head = format!("{method} /{path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n");
    for (name, value) in headers {
        head.push_str(&format!("{name}: {value}\r\n"));
    }
    head.push_str(&format!("content-length: {}\r\n\r\n", body.len()));
    let mut stream = tokio::net::TcpStream::connect(host).await?;
    stream.write_all(&[head.as_bytes(), body].concat()).await?;
    let mut text = String::new();
    tokio::time::timeout(Duration::from_secs(60), stream.read_to_string(&mut text)).await??;
    let (head, body) = text.split_once("\r\n\r\n").context("no headers")?;
    Ok(Response {
        status: head.split(' ').nth(1).context("no status")?.parse()?,
        head: head.to_ascii_lowercase(),
        body: body.to_owned(),
    })
}

pub async fn post(url: &str, headers: &[(&str, &str)], body: &Value) -> Result<Response> {
    request("POST", url, headers, body.to_string().as_bytes()).await
}

pub fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}

/// Runs `hook put` with these space-separated arguments. Returns the hook's write key if it has
/// one, and otherwise its URL.
pub async fn put_hook(commands: &Cli, words: &str) -> Result<String> {
    let args: Vec<&str> = ["hook", "put"].into_iter().chain(words.split(' ')).collect();
    let saved = commands.json(&args).await?;
    let secret = saved["write_key"].as_str().or(saved["address"].as_str());
    Ok(secret.context("no address")?.to_owned())
}

/// Publishes a journey that these signal types start. Without one, the signals would not be stored,
/// so resends would not be recognised as duplicates.
pub async fn use_types(client: &Client, types: &[&str]) -> Result<()> {
    let journey = format!(
        "journey: listener\nentry: [{{ on: [{}] }}]\nstages:\n  - {{ stage: open, transitions: [{{ to: done, on: test.done }}] }}\n  \
         - {{ stage: done, end: done }}\n",
        types.join(", ")
    );
    publish(client, &journey).await
}

/// The latest signals of a hook, without duplicates.
pub async fn received_signals(client: &Client, hook: &str) -> Result<Vec<Signal>> {
    let latest = ListRecentSignalsRequest { limit: 200, ..Default::default() };
    let signals = client
        .recent_signals(latest)
        .await?
        .signals
        .into_iter()
        .filter(|one| one.receipt.as_ref().is_some_and(|r| !r.duplicate))
        .filter_map(|one| one.signal);
    let source = format!("hook-{hook}");
    Ok(signals.filter(|signal| signal.source == source).collect())
}

/// Each signal as `type name=value …`, sorted.
pub fn describe_signals(signals: &[Signal]) -> Vec<String> {
    let describe = |signal: &Signal| {
        let identifiers = signal.identifiers.iter().map(|i| format!(" {}={}", i.name, i.value));
        format!("{}{}", signal.r#type, identifiers.collect::<String>())
    };
    let mut all: Vec<String> = signals.iter().map(describe).collect();
    all.sort();
    all
}

/// A script in chaos-tests/python, or `None` if the test must be skipped.
pub fn python(script: &str) -> Option<Command> {
    let Some(interpreter) = std::env::var_os("SOJOURN_PYTHON") else {
        skipped("SOJOURN_PYTHON names no interpreter");
        return None;
    };
    let mut command = Command::new(interpreter);
    command.arg(workspace().join("chaos-tests/python").join(script));
    Some(command)
}

/// A script in console/test/senders, or `None` if the test must be skipped.
pub fn node(script: &str) -> Option<Command> {
    let console = workspace().join("console");
    if !console.join("node_modules/@segment/analytics-node").exists() {
        skipped("run `npm ci` in console/ first");
        return None;
    }
    let mut command = Command::new("node");
    command.arg(console.join("test/senders").join(script));
    Some(command)
}

/// Runs a script that reads JSON from stdin and prints JSON.
pub async fn run_script(mut command: Command, input: Value) -> Result<Value> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut stdin = child.stdin.take().context("no stdin")?;
    stdin.write_all(input.to_string().as_bytes()).await?;
    drop(stdin);
    let output = tokio::time::timeout(Duration::from_secs(600), child.wait_with_output()).await??;
    sojourn_chaos_tests::cli::json(&output)
}

/// Imports an event log with the columns `id`, `who`, `type` and `time`, as the console does.
pub async fn upload(
    server: &Server,
    workspace: &str,
    identifier: &str,
    rows: String,
) -> Result<()> {
    let mapping = wire::EventLogMapping {
        customer: "who".into(),
        identifier: identifier.into(),
        activity: "type".into(),
        time: "time".into(),
        id: "id".into(),
        ..Default::default()
    };
    let request = wire::EventLogRequest {
        workspace: workspace.into(),
        file: rows.into(),
        mapping: Some(mapping),
        definition: "orders".into(),
        ..Default::default()
    };

    let channel = tonic::transport::Endpoint::from_shared(server.url())?.connect().await?;
    let mut batches = EventLogsClient::new(channel.clone()).convert(request).await?.into_inner();
    while let Some(wire::ConvertEventLogResponse { signals, .. }) = batches.message().await? {
        if !signals.is_empty() {
            let batch = wire::SendBatchRequest { workspace: workspace.into(), signals };
            SignalsClient::new(channel.clone()).send_batch(batch).await?;
        }
    }
    Ok(())
}
