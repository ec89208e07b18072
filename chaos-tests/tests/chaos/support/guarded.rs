//! Starts clusters that require credentials, and creates tokens for them.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sojourn_chaos_tests::cli::{self, Cli};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::wire::{Grant, Profile, ServiceAccount, TokenScope};
use sojourn_client::{Client, TokenLifetime};
use std::process::Output;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A cluster with access control enabled. The methods of [`Cluster`] that call a node have no
/// credentials, so they fail.
pub struct GuardedCluster {
    pub cluster: Cluster,
    /// The token of the cluster-wide service account `root`, a super administrator.
    pub root: String,
}

impl GuardedCluster {
    /// Starts a single node.
    pub async fn start() -> Result<GuardedCluster> {
        GuardedCluster::start_with(1, Setup::default()).await
    }

    pub async fn start_with(count: usize, setup: Setup) -> Result<GuardedCluster> {
        let cluster = Cluster::start(count, setup).await?;
        let open = cluster.client()?;
        let root = new_token(&open.with_workspace("*"), "root", "super_admin").await?;
        open.enable_access(false, "test").await?;
        Ok(GuardedCluster { cluster, root })
    }

    pub fn server(&self) -> &Server {
        self.cluster.node(0)
    }

    /// A client for the workspace `default` with this token.
    pub fn client(&self, token: &str) -> Result<Client> {
        connect(&self.cluster.seeds(), token)
    }

    /// A client that may do everything.
    pub fn admin(&self) -> Result<Client> {
        self.client(&self.root)
    }

    pub async fn workspace(&self, name: &str) -> Result<()> {
        let create = ["workspace", "create", name];
        self.expect_exit(&self.root, 0, &create).await.map(drop)
    }

    /// Creates a service account with this profile in a workspace, or in `*`, and returns its
    /// token.
    pub async fn token(&self, workspace: &str, profile: &str) -> Result<String> {
        let admin = self.admin()?.with_workspace(workspace);
        new_token(&admin, &unique_name(profile), profile).await
    }

    /// Like [`GuardedCluster::token`], for an account with exactly these permissions.
    pub async fn token_with(&self, workspace: &str, permissions: &[&str]) -> Result<String> {
        let profile = Profile {
            name: unique_name("custom"),
            permissions: permissions.iter().map(ToString::to_string).collect(),
            ..Profile::default()
        };
        let admin = self.admin()?.with_workspace(workspace);
        let profile = admin.put_profile(profile, "test").await?;
        new_token(&admin, &profile.name, &profile.name).await
    }

    /// Runs a command that must exit with `code`, and returns all of its output.
    pub async fn expect_exit(&self, token: &str, code: i32, args: &[&str]) -> Result<String> {
        expect_exit(&self.cluster.commands(), token, code, args).await
    }

    /// Runs a command with `--json`.
    pub async fn json(&self, token: &str, args: &[&str]) -> Result<Value> {
        let args = [args, &["--json"]].concat();
        cli::json(&run(&self.cluster.commands(), token, &args).await?)
    }
}

fn unique_name(prefix: &str) -> String {
    static NEXT_ID: AtomicUsize = AtomicUsize::new(1);
    format!("{prefix}-{}", NEXT_ID.fetch_add(1, Ordering::Relaxed))
}

/// Creates a service account in the client's workspace, and returns its token.
pub async fn new_token(admin: &Client, account: &str, profile: &str) -> Result<String> {
    let grant = Grant { profile: profile.to_owned(), ..Grant::default() };
    let new = ServiceAccount {
        name: account.to_owned(),
        grants: vec![grant],
        ..ServiceAccount::default()
    };
    admin.create_account(new, "test").await?;
    let scope = TokenScope::default();
    let lifetime = TokenLifetime::Default;
    let created = admin.create_token(account, "", scope, lifetime, "test");
    Ok(created.await?.secret)
}

/// A client for these servers with this token.
pub fn connect(servers: &str, token: &str) -> Result<Client> {
    let builder = Client::builder(servers).deadline(Duration::from_secs(30));
    Ok(builder.token(token).connect_lazy()?)
}

/// Runs a command with this token, or with none if it is empty.
pub async fn run(commands: &Cli, token: &str, args: &[&str]) -> Result<Output> {
    let mut command = commands.command(args)?;
    if !token.is_empty() {
        command.env("SOJOURN_TOKEN", token);
    }
    cli::output(command).await
}

/// Like [`run`], for a command that must exit with `code`. Returns all of its output.
pub async fn expect_exit(commands: &Cli, token: &str, code: i32, args: &[&str]) -> Result<String> {
    let output = run(commands, token, args).await?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let status = output.status;
    ensure!(status.code() == Some(code), "{args:?} ended with {status}: {text}");
    Ok(text)
}

/// Sends an HTTP request such as `GET /metrics`, with this token unless it is empty. Returns the
/// response's status and its text, including the headers.
pub async fn http(
    server: &Server,
    request: &str,
    token: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> Result<(u16, String)> {
    let mut text = format!("{request} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n");
    if !token.is_empty() {
        text += &format!("authorization: Bearer {token}\r\n");
    }
    for (name, value) in headers {
        text += &format!("{name}: {value}\r\n");
    }
    text += &format!("content-length: {}\r\n\r\n{body}", body.len());
    let mut stream = tokio::net::TcpStream::connect(server.http_address()).await?;
    stream.write_all(text.as_bytes()).await?;
    let mut response = Vec::new();
    tokio::time::timeout(Duration::from_secs(60), stream.read_to_end(&mut response)).await??;
    let response = String::from_utf8_lossy(&response).into_owned();
    let status = response.split(' ').nth(1).and_then(|s| s.parse().ok());
    Ok((status.context("no status line")?, response))
}
