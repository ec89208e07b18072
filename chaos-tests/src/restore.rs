//! Restores a cluster from a backup or a data directory, using the operator's commands.

use crate::cli::{self, Cli};
use crate::process::{Server, Setup};
use anyhow::{Result, ensure};
use serde_json::Value;

/// Restores and starts a server, which stays suspended. Also returns the output of `restore`.
pub async fn restore_server(from: &str, setup: Setup) -> Result<(Server, Value)> {
    restore_server_with(from, &[], setup).await
}

/// Like [`restore_server`], with more flags for `restore`.
pub async fn restore_server_with(
    from: &str,
    flags: &[&str],
    setup: Setup,
) -> Result<(Server, Value)> {
    let mut server = Server::new(setup)?;
    let data = server.data().display().to_string();
    let args = [&["restore", from, "--data", &data][..], flags].concat();
    let summary = run_restore(&server.commands(), &args).await?;
    server.launch()?;
    server.wait_until_listening().await?;
    Ok((server, summary))
}

/// Runs `restore` with `--json`, and checks that its exit code says whether data is missing.
pub async fn run_restore(cli: &Cli, args: &[&str]) -> Result<Value> {
    let output = cli.run(args.iter().chain(&["--json"])).await?;
    let summary = cli::json(&output)?;
    let expected = if summary["lacks"][0].is_null() { 0 } else { 3 };
    ensure!(output.status.code() == Some(expected), "{}: {summary}", output.status);
    Ok(summary)
}

/// Checks that the restored shards have the hashes that `backup now` reported.
pub async fn check_hashes_match(server: &Server, backup: &Value) -> Result<()> {
    let verdict = server.client()?.cluster_verify(&[]).await?;
    let found: Vec<&str> = verdict
        .shards
        .iter()
        .flat_map(|shard| &shard.replicas)
        .map(|replica| replica.hash.as_str())
        .collect();
    let stated: Vec<&str> = backup["shards"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|shard| shard["hash"].as_str())
        .collect();
    ensure!(found == stated && !found.is_empty(), "restored {found:?}, stated {stated:?}");
    Ok(())
}
