//! Runs the CLI against a server or a cluster.

use crate::binary;
use anyhow::{Context, Result};
use std::ffi::OsStr;
use std::process::{Command, Output, Stdio};

/// Runs `sojourn` commands against a fixed list of servers.
#[derive(Clone, Debug)]
pub struct Cli {
    servers: String,
    token: Option<String>,
}

impl Cli {
    /// Takes a comma-separated list of addresses.
    pub fn new(servers: impl Into<String>) -> Cli {
        Cli { servers: servers.into(), token: None }
    }

    /// Authenticates every command with a token.
    pub fn with_token(self, token: String) -> Cli {
        Cli { token: Some(token), ..self }
    }

    /// Builds a command that runs in the workspace's root directory.
    pub fn command<I: AsRef<OsStr>>(&self, args: impl IntoIterator<Item = I>) -> Result<Command> {
        let mut command = Command::new(binary::sojourn()?);
        command
            .current_dir(binary::workspace())
            .args(["--server", &self.servers, "--deadline", "30s"])
            .args(args)
            .envs(self.token.iter().map(|token| ("SOJOURN_TOKEN", token)))
            .stdin(Stdio::null());
        Ok(command)
    }

    /// Runs a command to completion without blocking other tasks.
    pub async fn run<I: AsRef<OsStr>>(&self, args: impl IntoIterator<Item = I>) -> Result<Output> {
        output(self.command(args)?).await
    }

    /// Runs a command, and fails unless it exits with `code`. Returns its stdout followed by its
    /// stderr.
    pub async fn expect_exit(&self, code: i32, args: &[&str]) -> Result<String> {
        let output = self.run(args).await?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        anyhow::ensure!(
            output.status.code() == Some(code),
            "{args:?} ended with {}: {text}",
            output.status
        );
        Ok(text)
    }

    /// Runs a command with `--json`, and parses its output.
    pub async fn json(&self, args: &[&str]) -> Result<serde_json::Value> {
        json(&self.run(args.iter().chain(&["--json"])).await?)
    }
}

/// Runs a command to completion without blocking other tasks.
pub async fn output(mut command: Command) -> Result<Output> {
    Ok(tokio::task::spawn_blocking(move || command.output()).await??)
}

/// Parses a command's stdout as JSON. The error includes all of its output.
pub fn json(output: &Output) -> Result<serde_json::Value> {
    serde_json::from_slice(&output.stdout).with_context(|| {
        format!(
            "{}: no JSON: {}{}",
            output.status,
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        )
    })
}
