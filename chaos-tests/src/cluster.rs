//! A cluster of real processes. Tests can add, kill, stop, pause, wipe and partition nodes, and use
//! the public API to check that the cluster is healthy and its replicas agree.
//!
//! A node's *place* is its index in the order of creation. Its ID is assigned by the cluster, and
//! changes if it loses its disk.

mod chaos;

use crate::cli::Cli;
use crate::faults::Faults;
use crate::links::{self, Links};
use crate::process::{Server, Setup};
use crate::wait::until;
use crate::whole::{layout_mismatches, unhealthy_reason};
use anyhow::{Context, Result, bail, ensure};
use sojourn_client::Client;
use sojourn_client::wire;
use sojourn_client::wire::cluster_client::ClusterClient;
use sojourn_proto::node_names::NodeNames;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitStatus;
use std::time::{Duration, Instant};
use tonic::transport::{Channel, Endpoint};

/// The timeout for a cluster to become healthy. It allows for debug builds on two busy cores.
pub const HEALTHY_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for a node to hand over its shards and exit.
pub const LEAVE_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of one request to the cluster service.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout of one comparison of replicas.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Cluster {
    setup: Setup,
    nodes: Vec<Server>,
    links: Option<Links>,
    /// The microseconds by which new nodes' clocks are set ahead, to match the first node's.
    clock_ahead: Option<i64>,
}

impl Cluster {
    /// Starts `count` nodes, and waits until the shards are distributed among them.
    pub async fn start(count: usize, setup: Setup) -> Result<Cluster> {
        Cluster::begin(count, setup, None).await
    }

    /// Like [`Cluster::start`], but with network links that can be cut.
    pub async fn with_links(count: usize, setup: Setup) -> Result<Cluster> {
        Cluster::begin(count, setup, Some(Links::new())).await
    }

    /// Grows a running server into a cluster of `count` nodes.
    pub async fn grow(first: Server, count: usize, setup: Setup) -> Result<Cluster> {
        let now = first.faults().ok().filter(|_| setup.faults).map(Faults::now).transpose()?;
        let clock_ahead = now.map(|now| now - jiff::Timestamp::now().as_microsecond());
        let mut cluster = Cluster { setup, nodes: vec![first], links: None, clock_ahead };
        for _ in 1..count {
            cluster.add().await?;
        }
        cluster.wait_until_healthy(count).await?;
        Ok(cluster)
    }

    /// The binary that new nodes start with. `None` means the build of the working tree.
    pub fn initial_binary(&self) -> Option<&Path> {
        self.setup.binary.as_deref()
    }

    async fn begin(count: usize, setup: Setup, links: Option<Links>) -> Result<Cluster> {
        let mut cluster = Cluster { setup, nodes: Vec::new(), links, clock_ahead: None };
        for _ in 0..count {
            cluster.launch().await?;
        }
        for place in 0..count {
            cluster.wait_until_started(place).await?;
        }
        cluster.wait_until_healthy(count).await?;
        Ok(cluster)
    }

    /// Launches a new node. Only the first, which creates the cluster, is awaited.
    async fn launch(&mut self) -> Result<usize> {
        let place = self.nodes.len();
        let mut setup = self.setup.clone();
        setup.join = self.seeds_for_nodes();
        if let Some(links) = &mut self.links {
            setup.addresses = Some(links.proxy(place).await?);
            setup.advertise = Some(std::net::Ipv4Addr::from(links::HOST).to_string());
        }
        let mut server = Server::new(setup)?;
        if let Some(ahead) = self.clock_ahead {
            server.faults()?.set_clock_ahead(ahead)?;
        }
        server.launch()?;
        self.nodes.push(server);
        if place == 0 {
            self.wait_until_started(place).await?;
        }
        self.register_with_links(place);
        Ok(place)
    }

    /// Waits until a launched node is ready.
    async fn wait_until_started(&mut self, place: usize) -> Result<()> {
        let node = &mut self.nodes[place];
        let started = async {
            node.wait_until_listening().await?;
            node.wait_until_ready().await
        };
        let started = started.await;
        // The other nodes' logs may explain why it did not start.
        started.with_context(|| format!("place {place}; the output of all nodes:{}", self.stderr()))
    }

    fn register_with_links(&self, place: usize) {
        if let Some(process) = self.nodes[place].process()
            && let Some(links) = &self.links
        {
            links.register_process(place, process);
        }
    }

    /// Adds a node, and returns its index once it is ready. Use [`Cluster::wait_until_healthy`] to
    /// wait for its replicas too.
    pub async fn add(&mut self) -> Result<usize> {
        let place = self.launch().await?;
        self.wait_until_started(place).await?;
        Ok(place)
    }

    /// The number of nodes, including stopped and removed ones.
    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The indexes of the running nodes.
    pub fn running(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|p| self.nodes[*p].is_started()).collect()
    }

    pub fn node(&self, place: usize) -> &Server {
        &self.nodes[place]
    }

    pub fn id(&self, place: usize) -> u64 {
        self.nodes[place].node()
    }

    /// The index of the node with this ID.
    pub fn index_of(&self, id: u64) -> Result<usize> {
        self.nodes
            .iter()
            .position(|n| n.node() == id)
            .with_context(|| format!("no process is node {id}"))
    }

    /// Fails unless the cluster was started by [`Cluster::with_links`].
    pub fn links(&self) -> Result<&Links> {
        self.links.as_ref().context("the cluster was started without links that can be cut")
    }

    /// Kills a node with SIGKILL.
    pub fn kill(&mut self, place: usize) -> Result<()> {
        self.nodes[place].kill()
    }

    /// Sends SIGTERM, and fails unless the node exits successfully in time.
    pub async fn stop(&mut self, place: usize) -> Result<ExitStatus> {
        let node = &mut self.nodes[place];
        node.terminate()?;
        let status = node.wait_for_exit(LEAVE_TIMEOUT).await?;
        ensure!(
            status.code() == Some(0),
            "node {} ended with {status}; its output:\n{}",
            node.node(),
            node.stderr()
        );
        Ok(status)
    }

    /// Restarts a node with the same data and ports, and waits until it is ready.
    pub async fn restart(&mut self, place: usize) -> Result<()> {
        self.nodes[place].launch()?;
        self.register_with_links(place);
        self.wait_until_started(place).await
    }

    /// Sets the binary for a node's next start. `None` means the build of the working tree.
    pub fn set_binary(&mut self, place: usize, binary: Option<&Path>) {
        self.nodes[place].set_binary(binary.map(Path::to_owned));
    }

    /// Waits until a removed node exits, and checks that it gives the reason.
    pub async fn wait_for_removed_node_exit(&mut self, place: usize) -> Result<()> {
        let node = &mut self.nodes[place];
        let status = node.wait_for_exit(LEAVE_TIMEOUT).await?;
        let says = format!("node {} was removed from the cluster", node.node());
        ensure!(
            node.stderr().contains(&says) && status.code() == Some(1),
            "it ended with {status}, but should exit with code 1 and say that {says}; its output:\n{}",
            node.stderr()
        );
        Ok(())
    }

    /// Launches a node that must refuse to start, and returns its stderr. Fails unless it exits
    /// with an error.
    pub async fn expect_restart_refused(&mut self, place: usize) -> Result<String> {
        let node = &mut self.nodes[place];
        node.launch()?;
        let status = node.wait_for_exit(LEAVE_TIMEOUT).await?;
        ensure!(
            status.code().is_some_and(|code| code != 0),
            "it ended with {status}; its output:\n{}",
            node.stderr()
        );
        Ok(node.stderr())
    }

    /// Wipes a stopped node's data. At its next start, it joins as a new node.
    pub fn lose_disk(&mut self, place: usize) -> Result<()> {
        let seeds = self.seeds_for_nodes();
        self.nodes[place].lose_disk(seeds)
    }

    /// The advertised peer addresses of the running nodes.
    fn seeds_for_nodes(&self) -> Vec<String> {
        self.nodes
            .iter()
            .filter(|n| n.is_started() && n.addresses().peer.port() != 0)
            .map(|n| {
                let mut peer = n.addresses().peer;
                if self.links.is_some() {
                    peer.set_ip(links::HOST.into());
                }
                peer.to_string()
            })
            .collect()
    }

    /// The client addresses of the running nodes, separated by commas.
    pub fn seeds(&self) -> String {
        let urls: Vec<String> =
            self.nodes.iter().filter(|n| n.is_started()).map(Server::url).collect();
        urls.join(",")
    }

    /// A client of all running nodes, with the same deadline as [`Server::client`].
    pub fn client(&self) -> Result<Client> {
        Ok(Client::builder(self.seeds()).deadline(Duration::from_secs(20)).connect_lazy()?)
    }

    /// A CLI that connects to the running nodes.
    pub fn commands(&self) -> Cli {
        Cli::new(self.seeds())
    }

    /// How many receipts the running nodes have issued since they started.
    pub async fn receipts(&self) -> Result<u64> {
        let mut sum = 0;
        for node in self.nodes.iter().filter(|n| n.is_started()) {
            sum += node.receipts().await?;
        }
        Ok(sum)
    }

    /// A client of one node's cluster service, without failover.
    pub fn service(&self, place: usize) -> Result<ClusterClient<Channel>> {
        service(&self.nodes[place].url())
    }

    /// The cluster's status according to one node.
    pub async fn status(&self, place: usize) -> Result<wire::ClusterStatus> {
        status(&mut self.service(place)?).await
    }

    /// The names with which the node at `place` refers to nodes in its messages.
    pub async fn names(&self, place: usize) -> Result<NodeNames> {
        Ok(NodeNames::from_status(&self.status(place).await?))
    }

    /// The cluster's status according to the first node that responds.
    pub async fn any_status(&self) -> Result<wire::ClusterStatus> {
        let mut last = anyhow::anyhow!("no node runs");
        for place in self.running() {
            match self.status(place).await {
                Ok(status) => return Ok(status),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// Waits until every running node reports a healthy cluster, and returns the last status.
    /// Exactly `active` nodes must be active, reachable and hold replicas, every shard must have an
    /// owner and its planned voters, and no change may be in progress.
    pub async fn wait_until_healthy(&self, active: usize) -> Result<wire::ClusterStatus> {
        let mut lacks = String::new();
        let asked = until("the cluster is whole", HEALTHY_TIMEOUT, async || {
            let mut last = None;
            for place in self.running() {
                let status = match self.status(place).await {
                    Ok(status) => status,
                    Err(error) => {
                        lacks = format!("place {place} does not answer: {error:#}");
                        return Ok(None);
                    }
                };
                if let Some(missing) = unhealthy_reason(&status, active) {
                    lacks = format!("as node {} sees it: {missing}", status.node);
                    return Ok(None);
                }
                last = Some(status);
            }
            Ok(last)
        });
        asked.await.with_context(|| format!("{lacks}{}", self.stderr()))
    }

    /// Compares the state hashes of each shard's replicas at the same log position. Retries until
    /// all replicas respond, but fails immediately if two differ.
    pub async fn verify(&self) -> Result<wire::VerifyResponse> {
        let deadline = Instant::now() + HEALTHY_TIMEOUT;
        loop {
            let place = *self.running().first().context("no node runs")?;
            let mut request = tonic::Request::new(wire::VerifyRequest::default());
            request.set_timeout(VERIFY_TIMEOUT);
            let verdict = match self.service(place)?.verify(request).await {
                Ok(answer) => {
                    let answer = answer.into_inner();
                    if answer.equal {
                        return Ok(answer);
                    }
                    for shard in &answer.shards {
                        let hashes: BTreeSet<&str> = shard
                            .replicas
                            .iter()
                            .filter(|r| !r.hash.is_empty())
                            .map(|r| r.hash.as_str())
                            .collect();
                        ensure!(
                            hashes.len() < 2,
                            "the replicas of shard {} differ: {:?}",
                            shard.shard,
                            shard.replicas
                        );
                    }
                    let silent = answer.shards.into_iter().filter(|s| !s.equal);
                    format!("{:?}", silent.collect::<Vec<_>>())
                }
                Err(status) => status.to_string(),
            };

            if Instant::now() >= deadline {
                bail!("not every replica was heard: {verdict}{}", self.stderr());
            }
        }
    }

    /// The index of each shard's owner, if it has one.
    pub async fn owners(&self) -> Result<Vec<Option<usize>>> {
        let status = self.any_status().await?;
        Ok(status.shards.iter().map(|s| self.index_of(s.owner).ok()).collect())
    }

    /// The index of the node that owns the most shards.
    pub async fn busiest(&self) -> Result<usize> {
        let owners = self.owners().await?;
        let owns = |place: &usize| owners.iter().filter(|o| **o == Some(*place)).count();
        self.running().into_iter().max_by_key(owns).context("no node runs")
    }

    /// Starts a membership change, after waiting for any that is in progress.
    pub async fn apply(&self, wishes: Vec<wire::Wish>) -> Result<wire::Change> {
        let request = wire::ApplyRequest { wishes, actor: "story".into(), ..Default::default() };
        let mut last = String::new();
        let begun = until("a change begins", HEALTHY_TIMEOUT, async || {
            let place = *self.running().first().context("no node runs")?;
            let mut asked = tonic::Request::new(request.clone());
            asked.set_timeout(REQUEST_TIMEOUT);
            match self.service(place)?.apply(asked).await {
                Ok(answer) => Ok(Some(answer.into_inner().change.unwrap_or_default())),
                Err(status)
                    if status.code() == tonic::Code::Unavailable
                        || status.message().contains("is in progress")
                        // A node that has just joined is listed before it can respond.
                        || status.message().contains("this node is starting") =>
                {
                    let change = self.any_status().await.ok().and_then(|s| s.change);
                    last = format!("{}; the change is {change:?}", status.message());
                    Ok(None)
                }
                // The change may have started despite the timeout.
                Err(status) if status.code() == tonic::Code::DeadlineExceeded => {
                    last = status.message().to_owned();
                    let change = self.any_status().await.ok().and_then(|s| s.change);
                    let this = |c: &wire::Change| c.wishes == request.wishes && c.ended_at == 0;
                    Ok(change.filter(this))
                }
                Err(status) => Err(status.into()),
            }
        });
        begun.await.with_context(|| format!("{last}{}", self.stderr()))
    }

    /// Waits until a change has finished, and fails if it is cancelled. A change without an ID had
    /// nothing to do.
    pub async fn wait_for_change(&self, change: &wire::Change) -> Result<()> {
        if change.id.is_empty() {
            return Ok(());
        }

        let mut last = None;
        let waited = until("the change has ended", HEALTHY_TIMEOUT, async || {
            let Ok(status) = self.any_status().await else {
                return Ok(None);
            };
            // Changes run one at a time, so a different ID means that ours has ended.
            let now = status.change.filter(|c| c.id == change.id);
            let ended = match now.as_ref().map(wire::Change::state) {
                None | Some(wire::ChangeState::Done) => Some(()),
                Some(wire::ChangeState::Cancelled) => bail!("it was cancelled: {now:?}"),
                Some(_) => None,
            };
            last = now;
            Ok(ended)
        });
        let Err(error) = waited.await else {
            return Ok(());
        };

        let mut stuck = String::new();
        for place in self.running() {
            let seen = match self.status(place).await {
                Ok(status) => layout_mismatches(&status),
                Err(error) => vec![format!("{error:#}")],
            };
            let node = self.id(place);
            stuck += &format!("\nas node {node} sees it: {}", seen.join("\n  "));
        }
        Err(error.context(format!("change {last:?}{stuck}{}", self.stderr())))
    }

    /// Drains a node, and waits for the change to finish.
    pub async fn drain(&self, place: usize) -> Result<()> {
        let change = self.apply(vec![drain(self.id(place))]).await?;
        self.wait_for_change(&change).await
    }

    /// Removes a node, and waits for the change to finish.
    pub async fn remove(&self, place: usize) -> Result<()> {
        let change = self.apply(vec![remove(self.id(place))]).await?;
        self.wait_for_change(&change).await
    }

    /// The stderr of all nodes, for failure messages.
    pub fn stderr(&self) -> String {
        let all = self.nodes.iter().enumerate().map(|(place, node)| {
            let runs = if node.is_started() { "" } else { ", which does not run" };
            format!("\nplace {place}, node {}{runs}:\n{}", node.node(), node.stderr())
        });
        all.collect()
    }
}

/// A client of the cluster service at this address, without failover.
pub fn service(url: &str) -> Result<ClusterClient<Channel>> {
    let endpoint = Endpoint::from_shared(url.to_owned())?.connect_timeout(REQUEST_TIMEOUT);
    Ok(ClusterClient::new(endpoint.connect_lazy()).max_decoding_message_size(64 << 20))
}

/// Requests a node's view of the cluster, with a timeout.
pub async fn status(service: &mut ClusterClient<Channel>) -> Result<wire::ClusterStatus> {
    let asked = service.get_status(wire::GetClusterStatusRequest {});
    let answer = tokio::time::timeout(REQUEST_TIMEOUT, asked).await;
    Ok(answer.context("it did not return the status of the cluster in time")??.into_inner())
}

/// A request to drain a node.
pub fn drain(node: u64) -> wire::Wish {
    wire::Wish { wish: Some(wire::wish::Wish::Drain(node)) }
}

/// A request to remove a node.
pub fn remove(node: u64) -> wire::Wish {
    wire::Wish { wish: Some(wire::wish::Wish::Remove(node)) }
}
