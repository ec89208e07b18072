//! Runs a server as a child process, which tests can query, kill and restart on the same data.

pub mod mishaps;
mod startup;

use crate::binary;
use crate::cli::Cli;
use crate::faults::Faults;
use crate::http::get;
use crate::wait::until;
use anyhow::{Context, Result, bail};
use sojourn_client::Client;
use startup::{message_of, parse_identity, parse_listeners};
use std::collections::VecDeque;
use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The start-up timeout, which allows for recovery in a debug build.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// The shutdown timeout, which allows for requests in flight and a final checkpoint.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// How many lines of stderr are kept for failure messages.
const MAX_STDERR_LINES: usize = 400;
/// The file next to the data directory that receives all of stderr.
const STDERR_FILE: &str = "stderr.log";

/// Where a server listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Addresses {
    /// For clients.
    pub grpc: SocketAddr,
    /// Health, readiness, metrics.
    pub http: SocketAddr,
    /// For other nodes.
    pub peer: SocketAddr,
}

impl Addresses {
    /// Any free ports on a random loopback address (all of 127/8 on Linux). With its own address, a
    /// stopped server does not lose its ports to another test.
    pub fn free() -> Addresses {
        let [a, b, c] = rand::random::<[u8; 3]>();
        // Avoid 127.0/16, which other programs use.
        let any = SocketAddr::from(([127, a.max(1), b, c.clamp(1, 254)], 0));
        Addresses { grpc: any, http: any, peer: any }
    }
}

/// How a server is started.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of shards in a new cluster.
    pub shards: u16,
    /// Additional environment variables.
    pub env: Vec<(String, String)>,
    /// The peer addresses of a cluster to join. Without any, the server creates one.
    pub join: Vec<String>,
    /// The listen addresses, which default to [`Addresses::free`]. Restarts keep them.
    pub addresses: Option<Addresses>,
    /// The host to advertise, if it differs from the listen address.
    pub advertise: Option<String>,
    /// A binary to run instead of this build, such as an earlier release.
    pub binary: Option<PathBuf>,
    /// Whether the test can shift the server's clock and make its disk fail, through
    /// [`Server::faults`].
    pub faults: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Setup {
            shards: 4,
            binary: None,
            join: Vec::new(),
            addresses: None,
            advertise: None,
            faults: false,
            // Test machines have little free space. Full disks have their own tests.
            env: vec![
                ("SOJOURN_LIMITS__DISK_FREE_MIN".into(), "1048576".into()),
                // Failure messages include the log, so keep it free of noise.
                ("SOJOURN_LOG".into(), "warn,openraft=error".into()),
            ],
        }
    }
}

impl Setup {
    /// Checkpoints every second and after 64 KiB, so that a short test has many of them.
    pub fn many_checkpoints(mut self) -> Setup {
        for (key, value) in [
            ("SOJOURN_CHECKPOINT__EVERY_SECONDS", "1"),
            ("SOJOURN_CHECKPOINT__LOG_BYTES", "65536"),
            ("SOJOURN_CHECKPOINT__WAITING_BYTES", "65536"),
        ] {
            self.env.push((key.into(), value.into()));
        }
        self
    }

    /// Turns on [`Setup::faults`].
    pub fn with_faults(mut self) -> Setup {
        self.faults = true;
        self
    }

    pub fn env(mut self, key: &str, value: &str) -> Setup {
        self.env.push((key.into(), value.into()));
        self
    }
}

/// The last lines of a server's stderr.
#[derive(Clone, Default)]
struct Stderr(Arc<Mutex<VecDeque<String>>>);

impl Stderr {
    fn add(&self, line: String) {
        let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() == MAX_STDERR_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }

    fn text(&self) -> String {
        let lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        lines.iter().map(|l| format!("  | {l}\n")).collect()
    }
}

/// A server and its data directory. Dropping it kills the process.
pub struct Server {
    setup: Setup,
    folder: tempfile::TempDir,
    running: Option<LiveProcess>,
    /// Kept across restarts, so that existing clients can reconnect.
    addresses: Addresses,
    /// The node ID that the server printed at its latest start.
    node: u64,
    stderr: Stderr,
    faults: Option<Faults>,
}

struct LiveProcess {
    child: Child,
    /// Receives the node's ID and addresses. [`Server::wait_until_listening`] takes it.
    startup: Option<oneshot::Receiver<Startup>>,
}

impl Drop for LiveProcess {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Server {
    /// Creates a stopped server with an empty data directory.
    pub fn new(setup: Setup) -> Result<Server> {
        let folder = tempfile::Builder::new().prefix("sojourn-chaos-").tempdir()?;
        let faults = setup.faults.then(|| Faults::none(folder.path()));
        Ok(Server {
            addresses: setup.addresses.unwrap_or_else(Addresses::free),
            faults: faults.transpose()?,
            setup,
            folder,
            running: None,
            node: 0,
            stderr: Stderr::default(),
        })
    }

    /// Starts a server with an empty data directory, and waits until it is ready.
    pub async fn start(setup: Setup) -> Result<Server> {
        let mut server = Server::new(setup)?;
        server.restart().await?;
        Ok(server)
    }

    /// Starts a stopped server with the same data and ports. Returns how long it took to become
    /// ready.
    pub async fn restart(&mut self) -> Result<Duration> {
        let begun = Instant::now();
        self.launch()?;
        self.wait_until_listening().await?;
        self.wait_until_ready().await?;
        Ok(begun.elapsed())
    }

    /// Spawns the process without waiting. Fails if it is already running.
    pub fn launch(&mut self) -> Result<()> {
        if self.running.is_some() {
            bail!("the server runs already");
        }
        let (child, startup) = self.spawn()?;
        self.running = Some(LiveProcess { child, startup: Some(startup) });
        Ok(())
    }

    /// Waits until the server has printed its ID and addresses. After an error, it is no longer
    /// running.
    pub async fn wait_until_listening(&mut self) -> Result<()> {
        let running = self.running.as_mut().context("the server does not run")?;
        let Some(startup) = running.startup.take() else {
            return Ok(());
        };

        match tokio::time::timeout(START_TIMEOUT, startup).await {
            Ok(Ok(startup)) => {
                self.addresses = startup.addresses;
                self.node = startup.node;
                Ok(())
            }
            Ok(Err(_)) => {
                let status = running.child.wait()?;
                self.running = None;
                bail!(
                    "the server ended with {status} before it listened; its output:\n{}",
                    self.stderr.text()
                );
            }
            Err(_) => {
                self.running = None;
                bail!(
                    "the server did not say within {START_TIMEOUT:?} where it listens; its output:\n{}",
                    self.stderr.text()
                )
            }
        }
    }

    /// Waits until `/ready` succeeds.
    pub async fn wait_until_ready(&self) -> Result<()> {
        let mut last = String::new();
        until("the server is ready", START_TIMEOUT, async || {
            Ok(match self.http("/ready").await {
                Ok((200, _)) => Some(()),
                Ok((code, body)) => {
                    last = format!("{code}: {body}");
                    None
                }
                Err(error) => {
                    last = error.to_string();
                    None
                }
            })
        })
        .await
        .with_context(|| format!("{last}; its output:\n{}", self.stderr.text()))
    }

    /// Builds the `sojourn serve` command for this server.
    pub fn command(&self) -> Result<Command> {
        let mut command = match &self.setup.binary {
            Some(other) => Command::new(other),
            None => Command::new(binary::sojourn()?),
        };

        command.arg("serve").arg("--data").arg(self.data());
        if self.setup.join.is_empty() {
            command.arg("--bootstrap");
        }
        for seed in &self.setup.join {
            command.args(["--join", seed]);
        }
        if let Some(host) = &self.setup.advertise {
            command.args(["--advertise", host]);
        }

        command
            .args(["--listen", &self.addresses.grpc.to_string()])
            .args(["--http", &self.addresses.http.to_string()])
            .args(["--peer", &self.addresses.peer.to_string()])
            .args(["--shards", &self.setup.shards.to_string()])
            // Tests call without credentials, unless their own settings say otherwise.
            .env("SOJOURN_ACCESS__OPEN", "true")
            .envs(self.setup.env.iter().map(|(k, v)| (k, v)))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped());
        if let Some(faults) = &self.faults {
            faults.preload(&mut command);
        }
        Ok(command)
    }

    fn spawn(&self) -> Result<(Child, oneshot::Receiver<Startup>)> {
        let mut child = self.command()?.spawn().context("the server cannot be started")?;
        let stderr = child.stderr.take().context("its standard error is a pipe")?;
        let (sender, startup) = oneshot::channel();
        let kept = self.stderr.clone();
        let mut whole =
            std::fs::File::options().create(true).append(true).open(self.stderr_file())?;
        std::thread::spawn(move || {
            let mut sender = Some(sender);
            let mut found = None;
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                let message = message_of(&line);
                found = found.or_else(|| parse_listeners(&message));
                if let Some((grpc, http)) = found
                    && let Some((node, peer)) = parse_identity(&message)
                    && let Some(sender) = sender.take()
                {
                    let addresses = Addresses { grpc, http, peer };
                    // The caller may have given up.
                    let _ = sender.send(Startup { node, addresses });
                }
                // The file is only for debugging, so a failed write must not fail the test.
                let _ = writeln!(whole, "{line}");
                kept.add(line);
            }
        });
        Ok((child, startup))
    }

    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// A temporary directory for the test's files. It also contains the data directory.
    pub fn scratch(&self) -> &Path {
        self.folder.path()
    }

    pub fn stderr_file(&self) -> PathBuf {
        self.folder.path().join(STDERR_FILE)
    }

    /// The server's fault injector. Fails unless the setup enables faults.
    pub fn faults(&self) -> Result<&Faults> {
        self.faults.as_ref().context("the server was set up without faults")
    }

    /// Keeps the server's directory for debugging, and returns its path.
    pub fn keep_directory(&mut self) -> PathBuf {
        self.folder.disable_cleanup(true);
        self.folder.path().to_owned()
    }

    /// The URL of its gRPC API, for a client.
    pub fn url(&self) -> String {
        format!("http://{}", self.addresses.grpc)
    }

    /// The current or most recent listen addresses.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// The node ID, or 0 until the server has printed one.
    pub fn node(&self) -> u64 {
        self.node
    }

    /// The process ID, if the server is running.
    pub fn process(&self) -> Option<u32> {
        self.running.as_ref().map(|r| r.child.id())
    }

    /// Whether the test has started the server and not stopped it. Unlike [`Server::is_alive`],
    /// this does not notice a crash.
    pub fn is_started(&self) -> bool {
        self.running.is_some()
    }

    /// Wipes a stopped server's data, as if its disk were replaced. It joins `seeds` at its next
    /// start.
    pub fn lose_disk(&mut self, seeds: Vec<String>) -> Result<()> {
        if self.running.is_some() {
            bail!("the server runs: its disk cannot be taken");
        }
        std::fs::remove_dir_all(self.data())?;
        self.setup.join = seeds;
        Ok(())
    }

    /// Sets the binary for the server's next start. `None` means the build of the working tree.
    pub fn set_binary(&mut self, binary: Option<PathBuf>) {
        self.setup.binary = binary;
    }

    /// The last lines of its stderr, across restarts.
    pub fn stderr(&self) -> String {
        self.stderr.text()
    }

    /// A client that connects lazily, and waits for the server until each call's deadline.
    pub fn client(&self) -> Result<Client> {
        Ok(Client::builder(self.url()).deadline(Duration::from_secs(20)).connect_lazy()?)
    }

    pub fn http_address(&self) -> SocketAddr {
        self.addresses.http
    }

    /// Sends a GET request, and returns the status and body.
    pub async fn http(&self, path: &str) -> Result<(u16, String)> {
        if self.running.is_none() {
            bail!("the server does not run");
        }
        get(self.addresses.http, path).await
    }

    /// How many receipts the server has issued since it started.
    pub async fn receipts(&self) -> Result<u64> {
        let (_, text) = self.http("/metrics").await?;
        Ok(text
            .lines()
            .filter(|l| l.starts_with("sojourn_receipts_total"))
            .filter_map(|l| l.rsplit(' ').next()?.parse::<u64>().ok())
            .sum())
    }

    /// Reads a metric that has no labels.
    pub async fn gauge(&self, name: &str) -> Result<u64> {
        let (_, metrics) = self.http("/metrics").await?;
        let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(value.with_context(|| format!("there is no metric {name}"))?.parse()?)
    }

    /// Waits until at most this many customers are still in memory.
    pub async fn wait_for_eviction(&self, active: u64) -> Result<()> {
        until("the eviction", Duration::from_secs(120), async || {
            let evicted = self.gauge("sojourn_customers_evicted").await?;
            Ok((evicted + active >= self.gauge("sojourn_customers").await?).then_some(()))
        })
        .await
    }

    /// Whether the process is still alive.
    pub fn is_alive(&mut self) -> bool {
        self.running.as_mut().is_some_and(|r| matches!(r.child.try_wait(), Ok(None)))
    }

    /// Sends SIGKILL, and waits for the process to exit.
    pub fn kill(&mut self) -> Result<()> {
        let mut running = self.running.take().context("the server does not run")?;
        running.child.kill()?;
        running.child.wait()?;
        Ok(())
    }

    /// Sends SIGTERM without waiting.
    pub fn terminate(&self) -> Result<()> {
        self.signal("TERM")
    }

    /// Freezes the process with SIGSTOP until it is [resumed](Server::resume).
    pub fn pause(&self) -> Result<()> {
        self.signal("STOP")
    }

    /// Sends SIGCONT.
    pub fn resume(&self) -> Result<()> {
        self.signal("CONT")
    }

    fn signal(&self, name: &str) -> Result<()> {
        let process = self.process().context("the server does not run")?;
        // The standard library can send only SIGKILL, and the shell's built-in `kill` is always
        // available.
        let sent = Command::new("sh").args(["-c", &format!("kill -{name} {process}")]).status()?;
        if !sent.success() {
            bail!("SIG{name} could not be sent: {sent}");
        }
        Ok(())
    }

    /// Waits up to `within` for the process to exit.
    pub async fn wait_for_exit(&mut self, within: Duration) -> Result<ExitStatus> {
        let running = self.running.as_mut().context("the server does not run")?;
        let status = until("the server ends", within, async || Ok(running.child.try_wait()?))
            .await
            .with_context(|| format!("its output:\n{}", self.stderr.text()))?;
        self.running = None;
        Ok(status)
    }

    /// Sends SIGTERM, and waits for the process to exit.
    pub async fn stop(&mut self) -> Result<ExitStatus> {
        self.terminate()?;
        self.wait_for_exit(STOP_TIMEOUT).await
    }

    /// Kills the server with SIGKILL and restarts it.
    pub async fn kill_and_restart(&mut self) -> Result<()> {
        self.kill()?;
        self.restart().await.map(drop)
    }

    pub fn commands(&self) -> Cli {
        Cli::new(self.url())
    }

    /// See [`Cli::command`].
    pub fn cli<I: AsRef<OsStr>>(&self, args: impl IntoIterator<Item = I>) -> Result<Command> {
        self.commands().command(args)
    }

    /// See [`Cli::run`].
    pub async fn run<I: AsRef<OsStr>>(&self, args: impl IntoIterator<Item = I>) -> Result<Output> {
        self.commands().run(args).await
    }
}

/// The ID and addresses that a server prints at start-up.
struct Startup {
    node: u64,
    addresses: Addresses,
}
