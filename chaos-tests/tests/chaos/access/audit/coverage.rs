//! Runs `operations.txt`, which must account for every RPC that changes something.

use super::rows;
use crate::support::guarded::{self, GuardedCluster};
use anyhow::{Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::binary;
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::cluster::HEALTHY_TIMEOUT;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::collections::{BTreeMap, BTreeSet};

const DIRECTORY: &str = "chaos-tests/tests/chaos/access/audit";
/// Every secret, identifier and free text in the script contains this word.
const MARKER: &str = "confidential";

/// Runs a command, or a JSON request written as `POST service/method BODY`, and returns its output
/// or error.
async fn perform(server: &Server, token: &str, line: &str) -> Result<Result<String, String>> {
    if let Some((path, body)) = line.strip_prefix("POST ").and_then(|rest| rest.split_once(' ')) {
        let request = format!("POST /api/v1/{path}");
        let headers = [("content-type", "application/json")];
        let (status, text) = guarded::http(server, &request, token, &headers, body).await?;
        let body = text.split_once("\r\n\r\n").map_or("", |(_, body)| body).to_owned();
        return Ok(if status == 200 { Ok(body) } else { Err(body) });
    }
    let args: Vec<_> = line.split(' ').chain(["--json"]).collect();
    let output = guarded::run(&Cli::new(server.url()), token, &args).await?;
    Ok(if output.status.success() {
        Ok(String::from_utf8(output.stdout)?)
    } else {
        Err(String::from_utf8(output.stderr)?)
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_change_leaves_an_audit_row_without_secrets_or_identifiers() -> Result<()> {
    let script =
        std::fs::read_to_string(binary::workspace().join(DIRECTORY).join("operations.txt"))?;
    let setup = Setup::default().env("SOJOURN_SECRETS__KEY_ENV", "KEYS");
    let guarded = GuardedCluster::start_with(2, setup.env("KEYS", &"5a".repeat(32))).await?;
    // This node forwards catalog changes, and some commands, to the other.
    let server = guarded.cluster.node(1);
    let admin = guarded::connect(&server.url(), &guarded.root)?;

    let mut values = BTreeMap::from([
        ("{dir}".to_owned(), DIRECTORY.to_owned()),
        ("{scratch}".to_owned(), server.scratch().display().to_string()),
        ("{token}".to_owned(), guarded.root.clone()),
        ("{secret_root}".to_owned(), guarded.root.clone()),
    ]);
    let mut expected = BTreeMap::new();
    let mut silent = BTreeSet::new();
    for line in script.lines().filter(|line| !line.starts_with('#')) {
        let Some((operation, line)) = line.split_once(": ") else {
            continue;
        };
        if operation == "none" {
            silent.extend(line.split(' '));
            continue;
        }

        let (line, capture) = line.split_once(" > ").unwrap_or((line, ""));
        let line =
            values.iter().fold(line.to_owned(), |line, (name, value)| line.replace(name, value));
        let token = values["{token}"].clone();
        if operation == "token" {
            values.insert("{token}".to_owned(), line);
            continue;
        }

        let (name, pointer) = capture.split_once('=').unwrap_or_default();
        let captured = until(&line, HEALTHY_TIMEOUT, async || {
            let output = perform(server, &token, &line).await?;
            ensure!(output.is_ok() != (operation == "fails"), "{line}: {output:?}");
            let json: Value = serde_json::from_str(&output.unwrap_or_default()).unwrap_or_default();
            let found =
                json.pointer(pointer).map(|v| v.as_str().map_or(v.to_string(), str::to_owned));
            ensure!(found.is_some() || operation == "wait", "{line}: no {pointer} in {json}");
            Ok(found)
        })
        .await?;
        // If the captured value is a link, keep only the code at its end.
        let captured = captured.rsplit(['#', '=', '/']).next().unwrap_or_default();
        if !name.is_empty() {
            values.insert(format!("{{{name}}}"), captured.to_owned());
        }

        if operation.contains('.') {
            *expected.entry(operation).or_insert(0) += 1;
        }
    }

    // Reading the audit trail makes a node flush its buffered rows.
    rows(&guarded::connect(&guarded.server().url(), &guarded.root)?, "*", "").await?;
    let all = rows(&admin, "*", "").await?;
    let mut missing = Vec::new();
    for (operation, count) in &expected {
        let found = all.iter().filter(|row| row.operation == *operation && row.outcome == "ok");
        if found.filter(|row| row.principal != 0).count() < *count {
            missing.push(operation);
        }
    }
    ensure!(missing.is_empty(), "too few rows for {missing:?}");

    let failed_login =
        all.iter().any(|row| row.operation == "People.Login" && row.outcome == "unauthenticated");
    ensure!(failed_login, "the failed login has no row");

    let names = sojourn_proto::rpc::PATHS
        .iter()
        .map(|path| path.replace("/sojourn.v1.", "").replace('/', "."));
    let is_read = |name: &str| [".Get", ".List", ".Watch"].iter().any(|verb| name.contains(verb));
    let forgotten: Vec<_> = names
        .filter(|name| {
            !is_read(name)
                && !expected.contains_key(name.as_str())
                && !silent.contains(name.as_str())
        })
        .collect();
    ensure!(forgotten.is_empty(), "add {forgotten:?} to operations.txt");

    let secrets: Vec<&str> = values
        .iter()
        .filter(|(name, _)| name.starts_with("{secret"))
        .map(|(_, value)| value.as_str())
        .chain([MARKER])
        .collect();
    for row in &all {
        let stored = sojourn_proto::audit::hashed_text(row);
        ensure!(!secrets.iter().any(|secret| stored.contains(secret)), "{row:#?}");
    }
    Ok(())
}
