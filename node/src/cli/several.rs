//! Runs several local nodes for development, each as a process of this binary with its own data
//! directory.
//!
//! It manages them from outside, by reading their output, calling their API and sending them
//! signals.

use sojourn_node_runtime::config::{Config, OWN_KEY_FILE};
use sojourn_proto::v1;
use sojourn_proto::v1::cluster_client::ClusterClient;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin, Command};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

/// The offset between the ports of consecutive nodes.
const PORT_STRIDE: u16 = 10;
/// The timeout for all nodes to start and balance their shards.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// The polling interval during startup.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long a node may take to stop; then it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

// The labels in a node's output. Scripts read them too, so they must not change.
pub(super) const GRPC_LABEL: &str = "sojourn serves gRPC on ";
pub(super) const HTTP_LABEL: &str = " and HTTP on ";
pub(super) const PEER_LABEL: &str = ", for other nodes on ";
pub(super) const STOPPING_MESSAGE: &str = "stopping";

/// What a node printed about itself.
#[derive(Clone, Debug, Default)]
pub struct Addresses {
    /// Where applications call it.
    pub grpc: Option<String>,
    /// Where its console is.
    pub http: Option<String>,
    /// Where other nodes call it.
    pub peer: Option<String>,
}

impl Addresses {
    /// Parses a line of output, and returns whether it was recognised.
    pub fn parse_line(&mut self, line: &str) -> bool {
        if let Some(rest) = line.strip_prefix(GRPC_LABEL) {
            if let Some((grpc, http)) = rest.split_once(HTTP_LABEL) {
                self.grpc = Some(grpc.to_owned());
                self.http = Some(http.to_owned());
                return true;
            }
        } else if line.starts_with("node ")
            && let Some((_, peer)) = line.split_once(PEER_LABEL)
        {
            self.peer = Some(peer.to_owned());
            return true;
        }
        false
    }
}

struct Process {
    number: u16,
    child: Child,
    addresses: watch::Receiver<Addresses>,
    /// The node runs while this stays open. It is kept outside `Child`, whose `wait` would close
    /// it.
    _alive: Option<ChildStdin>,
}

pub struct ChildNodes {
    processes: Vec<Process>,
    /// The first node's gRPC address.
    pub grpc: String,
    /// The first node's HTTP address.
    pub http: String,
}

fn node_address(base: SocketAddr, number: u16) -> Result<SocketAddr, String> {
    let mut address = base;
    if base.port() != 0 {
        let port = base.port().checked_add(PORT_STRIDE * (number - 1));
        address.set_port(port.ok_or_else(|| {
            format!("there is no port {} above {base}", PORT_STRIDE * (number - 1))
        })?);
    }
    Ok(address)
}

/// Where a node keeps its data.
fn node_data_dir(config: &Config, number: u16) -> PathBuf {
    config.data.dir.join(format!("node-{number}"))
}

fn spawn(config: &Config, number: u16, join: Option<&str>) -> Result<Process, String> {
    let program = std::env::current_exe()
        .map_err(|e| format!("cannot find this program's executable: {e}"))?;

    let mut command = Command::new(program);
    command
        .args(["serve", "--inbox"])
        .arg("--data")
        .arg(node_data_dir(config, number))
        .args(["--listen", &node_address(config.listen.grpc, number)?.to_string()])
        .args(["--http", &node_address(config.listen.http, number)?.to_string()])
        .args(["--peer", &node_address(config.listen.peer, number)?.to_string()])
        .args(["--name", &format!("node-{number}")])
        .args(["--shards", &config.cluster.shards.to_string()]);
    if config.email.local_tracking {
        command.arg("--local-tracking");
    }
    command.env("SOJOURN_ACCESS__OPEN", "true");
    if config.access.open {
        for key in ["LISTEN__PLAIN", "LISTEN__PEER_PLAIN"] {
            command.env(format!("SOJOURN_{key}"), "true");
        }
    }
    // A node that already has a key of its own may have stored secrets with it.
    if !node_data_dir(config, number).join(OWN_KEY_FILE).exists() {
        let created = config.secrets.create_shared_trial_key(&config.data.dir);
        if let Some(file) = created.map_err(|e| format!("cannot create the secrets key: {e}"))? {
            command.env("SOJOURN_SECRETS__KEY_FILE", file);
        }
    }
    match join {
        Some(peer) => command.args(["--join", peer]),
        None => command.arg("--bootstrap"),
    };
    // This process reads the nodes' output, and prints it for a person.
    command.env_remove("SOJOURN_LOG_FORMAT");
    if std::env::var_os("SOJOURN_LOG").is_none() {
        command.env("SOJOURN_LOG", "warn,openraft=off,raft_engine=warn");
    }

    // Only this process gets Ctrl-C, so that it can stop the nodes in order.
    command.process_group(0);
    let mut child = command
        // The nodes stop when their stdin closes, however this process ends.
        .arg("--end-with-stdin")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(|e| format!("node {number} cannot be started: {e}"))?;

    let (sender, addresses) = watch::channel(Addresses::default());
    if let Some(errors) = child.stderr.take() {
        tokio::spawn(async move {
            let mut lines = BufReader::new(errors).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                let mut taken = false;
                sender.send_modify(|addresses| taken = addresses.parse_line(&line));
                if !taken && line != STOPPING_MESSAGE {
                    eprintln!("node-{number}: {line}");
                }
            }
        });
    }

    Ok(Process { number, _alive: child.stdin.take(), child, addresses })
}

impl ChildNodes {
    /// Starts `count` nodes and waits until each holds its replicas.
    ///
    /// # Errors
    /// A text: which one does not start, or what is waited for in vain. All are ended then.
    pub async fn start(config: &Config, count: u16) -> Result<ChildNodes, String> {
        let until = Instant::now() + START_TIMEOUT;
        let mut first = spawn(config, 1, None)?;
        let known = config.listen.peer.port() != 0;
        let peer = if known {
            // Don't wait for this node, which may have no majority on its own.
            config.listen.peer.to_string()
        } else {
            let addresses = wait_for_addresses(&mut first, until).await?;
            addresses.peer.unwrap_or_default()
        };

        let mut processes = vec![first];
        // Start the existing nodes without waiting, because each may need the others for a
        // majority.
        let (known, new): (Vec<u16>, Vec<u16>) =
            (2..=count).partition(|number| node_data_dir(config, *number).exists());
        for number in known {
            processes.push(spawn(config, number, Some(&peer))?);
        }
        for number in new {
            let mut next = spawn(config, number, Some(&peer))?;
            // IDs are assigned in joining order, so waiting here makes `node-2` node 2.
            wait_for_addresses(&mut next, until).await?;
            processes.push(next);
        }

        let mut grpc = String::new();
        let mut http = String::new();
        for process in &mut processes {
            let addresses = wait_for_addresses(process, until).await?;
            let address = addresses.grpc.unwrap_or_default();
            let pages = addresses.http.unwrap_or_default();
            eprintln!(
                "node-{}: gRPC on {address}, HTTP on {}, process {}",
                process.number,
                pages,
                process.child.id().unwrap_or_default()
            );
            if grpc.is_empty() {
                (grpc, http) = (address, pages);
            }
        }

        wait_until_balanced(&grpc, usize::from(count), until).await?;
        Ok(ChildNodes { processes, grpc, http })
    }

    /// Waits for `stop`. A node that exits meanwhile is reported, and the others keep running.
    pub async fn report_exits_until(&mut self, stop: impl Future<Output = ()>) {
        let (tx, mut ended) = mpsc::channel::<(u16, std::io::Result<ExitStatus>)>(1);
        let watching = async {
            let waits = self.processes.iter_mut().map(|p| {
                let tx = tx.clone();
                async move {
                    let status = p.child.wait().await;
                    // The receiver is gone during shutdown.
                    let _ = tx.send((p.number, status)).await;
                }
            });
            futures::future::join_all(waits).await;
        };
        let telling = async {
            while let Some((number, status)) = ended.recv().await {
                let how = status.map_or_else(|e| e.to_string(), |s| s.to_string());
                eprintln!("node-{number} has exited ({how}); the others keep running");
            }
        };
        tokio::select! {
            () = stop => {}
            ((), ()) = async { tokio::join!(watching, telling) } => {}
        }
    }

    /// Stops all of them, in order, the first one last.
    pub async fn stop(mut self) {
        while let Some(mut process) = self.processes.pop() {
            let pid = process.child.id().and_then(|id| i32::try_from(id).ok());
            if let Some(pid) = pid.and_then(rustix::process::Pid::from_raw) {
                // The process may already have exited.
                let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
            }
            if tokio::time::timeout(STOP_TIMEOUT, process.child.wait()).await.is_err() {
                eprintln!("node-{} did not stop and is being killed", process.number);
                let _ = process.child.kill().await;
            }
        }
    }
}

/// Waits until a node has printed its addresses.
async fn wait_for_addresses(process: &mut Process, until: Instant) -> Result<Addresses, String> {
    let number = process.number;
    let all = process.addresses.wait_for(|a| a.grpc.is_some() && a.peer.is_some());
    tokio::select! {
        printed = tokio::time::timeout_at(until, all) => match printed {
            Ok(Ok(printed)) => Ok(printed.clone()),
            Ok(Err(_)) => Err(format!("node-{number} exited during startup")),
            Err(_) => Err(format!("node-{number} did not start within {} s", START_TIMEOUT.as_secs())),
        },
        status = process.child.wait() => Err(format!(
            "node-{number} exited during startup ({})",
            status.map_or_else(|e| e.to_string(), |s| s.to_string())
        )),
    }
}

/// Waits until `count` nodes share the shards, and each shard has an owner and all its voters.
async fn wait_until_balanced(grpc: &str, count: usize, until: Instant) -> Result<(), String> {
    let mut why = String::from("the first node is not responding");
    let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{grpc}"));
    let mut client = ClusterClient::new(endpoint.map_err(|e| e.to_string())?.connect_lazy());
    while Instant::now() < until {
        match client.get_status(v1::GetClusterStatusRequest {}).await {
            Ok(status) => match why_not_balanced(&status.into_inner(), count) {
                None => return Ok(()),
                Some(missing) => why = missing,
            },
            Err(status) => status.message().clone_into(&mut why),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(format!(
        "the shards were not spread across the nodes within {} s: {why}",
        START_TIMEOUT.as_secs()
    ))
}

fn why_not_balanced(status: &v1::ClusterStatus, count: usize) -> Option<String> {
    let there = status
        .nodes
        .iter()
        .filter(|n| {
            n.reachable && n.info.as_ref().is_some_and(|i| i.state() == v1::NodeState::Active)
        })
        .count();
    if there < count {
        return Some(format!("{there} of {count} nodes are active"));
    }
    let voters = count.min(3);
    let lacking = status.shards.iter().filter(|s| s.owner == 0 || s.voters.len() < voters).count();
    if lacking > 0 {
        return Some(format!("{lacking} shards have fewer than {voters} replicas, or no owner"));
    }
    status
        .change
        .as_ref()
        .filter(|c| c.state() == v1::ChangeState::Running)
        .map(|c| format!("change {} is in progress", c.id))
}

#[cfg(test)]
mod tests;
