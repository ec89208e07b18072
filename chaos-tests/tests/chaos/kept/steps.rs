//! Runs the commands of a [scenario](super::scenarios).
//!
//! A `.steps` file has one CLI command per line, with arguments separated by spaces.
//!
//! - The output of `COMMAND => TEXT` must contain the text, and `until COMMAND => TEXT` repeats the command until it does.
//! - `COMMAND < TEXT` gives the command a line on stdin.
//! - `post HOOK JSON` sends a request to a hook.

use crate::senders::post;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::cli::{self, Cli};
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::wait::until;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

/// The scenario of one feature level, on one server.
#[derive(Clone, Copy)]
pub(super) struct Runner<'a> {
    pub server: &'a Server,
    pub level: u32,
}

/// Runs a command that must succeed, and returns the JSON values that it prints as an array.
async fn run(command: Command) -> Result<Value> {
    let description = format!("{command:?}");
    let output = cli::output(command).await?;
    ensure!(output.status.success(), "{description}: {output:?}");
    let values = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    Ok(values.collect::<Result<Vec<Value>, _>>()?.into())
}

impl Runner<'_> {
    fn folder(self) -> PathBuf {
        let name = format!("tests/chaos/kept/level_{}", self.level);
        Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
    }

    pub fn lines(self, name: &str) -> Result<Vec<String>> {
        let text = fs::read_to_string(self.folder().join(name))?;
        let lines = text
            .lines()
            .filter(|l| !l.is_empty() && !l.starts_with('#'));
        Ok(lines.map(str::to_owned).collect())
    }

    /// Builds a command that prints JSON and saves any credentials in the server's scratch folder.
    pub fn command(self, cli: &Cli, line: &str) -> Result<Command> {
        let mut command = cli.command(["--json"].into_iter().chain(line.split(' ')))?;
        command
            .current_dir(self.folder())
            .env("XDG_CONFIG_HOME", self.server.scratch());
        Ok(command)
    }

    /// Builds a command for the admin socket, which works whether or not access control is enabled.
    fn admin_command(self, line: &str) -> Result<Command> {
        let socket = self.server.data().join("admin.sock");
        self.command(&Cli::of(format!("unix:{}", socket.display())), line)
    }

    pub async fn admin(self, line: &str) -> Result<Value> {
        match line.split_once(" < ") {
            Some((line, input)) => self.with_input(self.admin_command(line)?, input).await,
            None => run(self.admin_command(line)?).await,
        }
    }

    /// Runs a command whose last argument is a path.
    pub async fn admin_with_path(self, line: &str, path: &Path) -> Result<Value> {
        let mut command = self.admin_command(line)?;
        command.arg(path);
        run(command).await
    }

    /// Runs a command and returns one string from its output.
    pub async fn admin_text(self, line: &str, pointer: &str) -> Result<String> {
        let output = self.admin(line).await?;
        let text = output.pointer(pointer).and_then(Value::as_str);
        let text = text.with_context(|| format!("`{line}` printed no {pointer}: {output}"))?;
        Ok(text.to_owned())
    }

    /// Runs a command that reads a line from stdin.
    pub async fn with_input(self, mut command: Command, input: &str) -> Result<Value> {
        let file = self.server.scratch().join("input");
        fs::write(&file, format!("{input}\n"))?;
        command.stdin(File::open(file)?);
        run(command).await
    }

    async fn post(self, request: &str) -> Result<Value> {
        let (hook, body) = request.split_once(' ').context("a hook and a body")?;
        let show = format!("hook show {hook}");
        let url = self.admin_text(&show, "/0/address").await?;
        Ok(post(&url, &[], &serde_json::from_str(body)?).await?.json())
    }

    pub async fn step(self, step: &str) -> Result<()> {
        let (line, expected) = step.split_once(" => ").unwrap_or((step, ""));
        let attempt = async |line: &str| {
            let output = match line.strip_prefix("post ") {
                Some(request) => self.post(request).await?.to_string(),
                None => self.admin(line).await?.to_string(),
            };
            ensure!(output.contains(expected), "`{step}` printed {output}");
            Ok(())
        };
        let Some(line) = line.strip_prefix("until ") else {
            return attempt(line).await;
        };
        let mut last = String::new();
        let waited = until(step, TIMEOUT, async || {
            Ok(attempt(line).await.map_err(|e| last = e.to_string()).ok())
        })
        .await;
        waited.context(last)
    }

    pub async fn steps(self, name: &str) -> Result<()> {
        for step in self.lines(name)? {
            self.step(&step).await?;
        }
        Ok(())
    }
}
