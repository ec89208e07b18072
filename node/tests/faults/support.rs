//! Runs a server process, sends it signals and checks that none are lost.

use futures::{StreamExt, TryStreamExt, stream};
use sojourn_client::{Client, ExecutionRef, Identifier, Outcome, Read, Signal};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// The timeout for every wait.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

pub const JOURNEY: &str = "journey: steps
reentry: { mode: never }
entry:
  - on: t.start
stages:
  - stage: first
    transitions:
      - { to: second, on: t.go }
  - stage: second
    transitions:
      - { to: done, on: t.end }
  - { stage: done, end: converted }
";

/// Settings that checkpoint only at shutdown.
pub const NO_CHECKPOINTS: &[(&str, &str)] =
    &[("SOJOURN_CHECKPOINT__EVERY_SECONDS", "3600"), ("SOJOURN_LIMITS__DISK_FREE_MIN", "0")];

/// The binary, with a data folder.
pub fn sojourn(arguments: &[&str], dir: &Path, env: &[(&str, &str)]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sojourn"));
    command
        .args(arguments)
        .arg("--data")
        .arg(dir)
        .env_remove("SOJOURN_CONFIG")
        .env("SOJOURN_LOG", "info,openraft=error,sled=warn,raft_engine=warn")
        .env("SOJOURN_ACCESS__OPEN", "true")
        .env("NO_COLOR", "1")
        .envs(env.iter().copied())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command
}

/// A running server, which is killed on drop.
pub struct Server {
    child: Child,
    pub client: Client,
    http: String,
    lines: mpsc::Receiver<String>,
    log: Vec<String>,
}

/// A server that has ended.
#[derive(Debug)]
pub struct ExitedServer {
    /// `None` if a signal killed it.
    pub code: Option<i32>,
    pub log: String,
}

impl ExitedServer {
    /// Asserts that the server logged an error with all of `words`, and exited with the code for
    /// unsafe data.
    pub fn assert_data_error(&self, words: &[&str]) {
        self.assert_exit(5, words);
    }

    pub fn assert_exit(&self, code: i32, words: &[&str]) {
        assert_eq!(self.code, Some(code), "{}", self.log);
        let error = self.error();
        for word in words {
            assert!(error.contains(word), "{word:?} is not in: {error}");
        }
    }

    /// The logged error message.
    pub fn error(&self) -> &str {
        let error = self.log.lines().find(|line| line.starts_with("error: "));
        error.unwrap_or_else(|| panic!("no error was logged:\n{}", self.log))
    }
}

impl Server {
    /// Starts a server and waits until it serves.
    pub async fn start(dir: &Path, env: &[(&str, &str)]) -> Result<Server, ExitedServer> {
        let arguments = [
            "serve",
            "--bootstrap",
            "--shards",
            "2",
            "--listen",
            "127.0.0.1:0",
            "--http",
            "127.0.0.1:0",
        ];
        let mut child =
            sojourn(&arguments, dir, env).stdout(Stdio::null()).spawn().expect("the binary starts");

        let stderr = child.stderr.take().expect("it is piped");
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        });

        let mut log = Vec::new();
        let until = Instant::now() + WAIT_TIMEOUT;
        loop {
            let left = until.saturating_duration_since(Instant::now());
            match lines.recv_timeout(left) {
                Ok(line) => {
                    let addresses = line
                        .strip_prefix("sojourn serves gRPC on ")
                        .and_then(|rest| rest.split_once(" and HTTP on "))
                        .map(|(grpc, http)| (format!("http://{grpc}"), http.to_owned()));
                    log.push(line);
                    if let Some((grpc, http)) = addresses {
                        let client = Client::connect(grpc)
                            .await
                            .expect("it answers")
                            .with_deadline(Duration::from_secs(20));
                        return Ok(Server { child, client, http, lines, log });
                    }
                }
                Err(mpsc::RecvTimeoutError::Disconnected) => {
                    return Err(collect_exit(&mut child, log));
                }
                Err(mpsc::RecvTimeoutError::Timeout) => {
                    let _ = child.kill();
                    panic!("it neither serves nor ends:\n{}", log.join("\n"));
                }
            }
        }
    }

    /// Starts a server that must start.
    pub async fn expect_start(dir: &Path, env: &[(&str, &str)]) -> Server {
        match Server::start(dir, env).await {
            Ok(server) => server,
            Err(ended) => panic!("it does not start, {:?}:\n{}", ended.code, ended.log),
        }
    }

    /// Waits until no history waits in memory: everything applied is in a checkpoint.
    pub async fn wait_for_checkpoint(&self) {
        let until = Instant::now() + WAIT_TIMEOUT;
        loop {
            let metrics = self.http_get("/metrics").await;
            let waiting = "sojourn_history_waiting_bytes 0";
            if metrics.lines().any(|line| line == waiting) {
                return;
            }
            assert!(Instant::now() < until, "no checkpoint is made: {metrics}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// A page of its HTTP listener.
    pub async fn http_get(&self, path: &str) -> String {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let mut connection = tokio::net::TcpStream::connect(&self.http).await.expect("it listens");
        let request = format!("GET {path} HTTP/1.0\r\n\r\n");
        connection.write_all(request.as_bytes()).await.expect("it reads");
        let mut page = String::new();
        connection.read_to_string(&mut page).await.expect("it answers");
        page
    }

    /// kill -9.
    pub fn kill(mut self) -> ExitedServer {
        self.child.kill().expect("it runs");
        self.wait_for_exit()
    }

    /// Stops the server cleanly, with a final checkpoint.
    pub fn stop(self) -> ExitedServer {
        let asked = Command::new("kill").args(["-TERM", &self.child.id().to_string()]).status();
        assert!(asked.expect("kill can be run").success());
        let ended = self.wait_for_exit();
        assert_eq!(ended.code, Some(0), "{}", ended.log);
        let without = ended.log.contains("the final checkpoint failed");
        assert!(!without, "{}", ended.log);
        ended
    }

    /// Waits until it has ended.
    pub fn wait_for_exit(mut self) -> ExitedServer {
        let until = Instant::now() + WAIT_TIMEOUT;
        while let Ok(line) =
            self.lines.recv_timeout(until.saturating_duration_since(Instant::now()))
        {
            self.log.push(line);
        }
        let log = std::mem::take(&mut self.log);
        collect_exit(&mut self.child, log)
    }

    /// What it has logged so far.
    pub fn log(&mut self) -> String {
        self.log.extend(self.lines.try_iter());
        self.log.join("\n")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Collects the exit status once stderr has closed, killing the process if it does not exit.
fn collect_exit(child: &mut Child, log: Vec<String>) -> ExitedServer {
    let until = Instant::now() + WAIT_TIMEOUT;
    let status = loop {
        match child.try_wait().expect("it is our child") {
            Some(status) => break status,
            None if Instant::now() > until => {
                let _ = child.kill();
                panic!("it does not end:\n{}", log.join("\n"));
            }
            None => std::thread::sleep(Duration::from_millis(5)),
        }
    };
    let ended = ExitedServer { code: status.code(), log: log.join("\n") };
    assert_no_own_panic(&ended.log);
    ended
}

/// Known panics in libraries are caught and tolerated, but our own code must never panic.
fn assert_no_own_panic(log: &str) {
    for line in log.lines().filter(|l| l.contains("panicked at")) {
        assert!(line.contains("registry/src"), "a panic of ours:\n{log}");
    }
}

/// Runs `sojourn repair`, and returns its exit code with its output or error.
pub fn repair(dir: &Path, arguments: &[&str]) -> (i32, String) {
    let Output { status, stdout, stderr } =
        sojourn(&[&["repair"], arguments].concat(), dir, &[]).output().expect("the binary starts");
    let log = String::from_utf8_lossy(&stderr);
    assert_no_own_panic(&log);
    let out = String::from_utf8_lossy(&stdout);
    let code = status.code().unwrap_or_else(|| panic!("{status}: {log}"));
    let shown = if out.is_empty() { log } else { out };
    (code, shown.into_owned())
}

/// The fate of each acknowledged signal, by customer and signal ID.
pub type AcknowledgedSignals = BTreeMap<(String, String), &'static str>;

pub async fn publish(client: &Client) {
    let published = client.publish(JOURNEY, "test").await.expect("publishes");
    assert!(published.live, "{published:?}");
}

pub fn signal(kind: &str, customer: &str, padding: usize) -> Signal {
    Signal::with_id(kind, format!("{kind}-{customer}"))
        .source("test")
        .customer("id", customer)
        .data(&serde_json::json!({ "padding": incompressible_text(customer, padding) }))
        .expect("it is data")
}

/// Text that does not compress.
fn incompressible_text(seed: &str, length: usize) -> String {
    let mut state = seed
        .bytes()
        .fold(0x9e37_79b9_7f4a_7c15_u64, |n, b| (n ^ u64::from(b)).wrapping_mul(0x0100_0000_01b3))
        | 1;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        char::from(b'a' + (state % 26) as u8)
    };
    (0..length).map(|_| next()).collect()
}

/// Two signals of each customer: a start and a move.
pub async fn send_all(client: &Client, customers: std::ops::Range<usize>) -> AcknowledgedSignals {
    let all = customers.flat_map(|n| {
        let customer = format!("c{n}");
        ["t.start", "t.go"].map(|kind| (customer.clone(), kind))
    });
    let mut waiting = Vec::new();
    for (customer, kind) in all {
        let signal = signal(kind, &customer, 300);
        let id = signal.signal_id().to_owned();
        let pending = client.enqueue(signal).await.expect("there is room");
        waiting.push((customer, id, pending));
    }
    let mut done = AcknowledgedSignals::new();
    for (customer, id, pending) in waiting {
        let outcome = pending.await.expect("it is answered");
        let Outcome::Done(receipt) = outcome else {
            panic!("{customer} {id}: {outcome:?}");
        };
        done.insert((customer, id), receipt.word());
    }
    done
}

/// Every acknowledged signal has its receipt, and counts once.
#[track_caller]
pub fn assert_nothing_lost(what: &str, lost: &[String]) {
    assert!(lost.is_empty(), "{what}: acknowledged and lost: {lost:?}");
}

pub async fn assert_all_present(client: &Client, acknowledged: &AcknowledgedSignals) {
    let lost = missing_receipts(client, acknowledged).await;
    assert!(lost.is_empty(), "acknowledged and lost: {lost:?}");
}

pub async fn missing_receipts(client: &Client, acknowledged: &AcknowledgedSignals) -> Vec<String> {
    let asked = acknowledged.iter().map(|((customer, id), word)| async move {
        let customer = Identifier::new("id", customer);
        match client.receipt(&customer, "test", id).await {
            Ok(receipt) => {
                assert_eq!(receipt.first_word(), *word, "{id}");
                None
            }
            Err(error) => Some(format!("{id}: {error}")),
        }
    });
    let asked = stream::iter(asked).buffer_unordered(16);
    asked.filter_map(async |lost| lost).collect().await
}

/// Report and timelines, as texts that can be compared.
pub async fn report_and_timelines(
    client: &Client,
    acknowledged: &AcknowledgedSignals,
) -> Vec<String> {
    let mut report = client.report("steps", None).await.expect("reports");
    // Log positions are not part of the data being compared.
    report.positions.clear();
    let mut all = vec![format!("{report:?}")];
    let customers: std::collections::BTreeSet<&String> =
        acknowledged.keys().map(|(customer, _)| customer).collect();
    for customer in customers {
        let of = ExecutionRef::Customer(Identifier::new("id", customer));
        let entries: Vec<_> = client
            .timeline(of, Read::default())
            .try_collect()
            .await
            .unwrap_or_else(|e| panic!("{customer}: {e}"));
        assert!(!entries.is_empty(), "{customer} has no timeline");
        all.push(format!("{customer}: {entries:?}"));
    }
    all
}

/// Asserts that the server still processes signals.
pub async fn assert_accepts_signals(client: &Client, customer: &str) {
    let outcome = client.send(signal("t.start", customer, 10)).await;
    let word = outcome.as_ref().ok().and_then(|o| o.receipt()).map(|r| r.word());
    assert_eq!(word, Some("started"), "{outcome:?}");
}

pub fn copy_all(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("makes a folder");
    for entry in std::fs::read_dir(from).expect("lists") {
        let entry = entry.expect("an entry");
        let to = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_all(&entry.path(), &to);
        } else if entry.path().is_file() {
            std::fs::copy(entry.path(), to).expect("copies");
        }
    }
}

/// All files below a folder.
pub fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).expect("lists") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// How much of a file is not reserved space.
pub fn used_bytes(path: &Path) -> u64 {
    let bytes = std::fs::read(path).expect("reads");
    bytes.iter().rposition(|b| *b != 0).map_or(0, |at| at as u64 + 1)
}

/// Flips one bit in every `every` bytes of the file's used part.
pub fn corrupt(path: &Path, every: usize) {
    let mut bytes = std::fs::read(path).expect("reads");
    let used = used_bytes(path) as usize;
    for at in (every / 2..used).step_by(every) {
        bytes[at] ^= 0x10;
    }
    std::fs::write(path, bytes).expect("writes");
}

pub fn flip_bit(path: &Path, offset: u64) {
    let mut bytes = std::fs::read(path).expect("reads");
    bytes[offset as usize] ^= 0x10;
    std::fs::write(path, bytes).expect("writes");
}

pub fn truncate(path: &Path, length: u64) {
    let file = std::fs::File::options().write(true).open(path);
    file.and_then(|f| f.set_len(length)).expect("truncates");
}
