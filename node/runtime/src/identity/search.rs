//! Finds the other nodes, using their last known addresses, the catalog, addresses reported by
//! peers, and `cluster.join`. Finding one node is enough to find all the nodes that it knows.

use super::env::{Connection, Roster};
use super::introductions::Introductions;
use super::{INTRODUCTION_TIMEOUT, address_of, introduce};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use sojourn_cluster::NodeId;
use sojourn_proto::cluster::Introduction;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::Instant;

/// The polling interval while a node is missing. It must be well below the time that a new node
/// listens before creating a cluster.
const MISSING_NODE_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The normal polling interval, which is also the interval between beats.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

pub struct PeerSearch {
    /// Checks the processes that are found.
    pub introductions: Arc<Introductions>,
    /// `cluster.join`.
    pub seeds: Vec<String>,
    /// Whether this node is configured to bootstrap on an empty folder, at an address that it may
    /// have used before.
    pub bootstraps: bool,
    /// The catalog, once it is open.
    pub catalog: OnceLock<Arc<dyn Roster>>,
}

/// An address to ask.
struct CandidateAddress {
    /// The member that should be there; 0: any.
    expected: NodeId,
    interval: Duration,
}

impl PeerSearch {
    /// Tries every address once before any replica opens, which catches most stale copies.
    pub async fn probe_all_once(&self) {
        let this = &self.introductions;
        let starts = this.file.lock().starts.clone();
        if let [.., before, now] = starts.as_slice()
            && before.peer != now.peer
            && let Some(why) = this.detect_duplicate_at(&before.peer, this.me, this.start).await
        {
            return this.refuse_own_process(why, false).await;
        }
        let asks = self.candidates().into_iter().filter_map(|(address, candidate)| {
            let channel = this.env.connect(&address)?;
            Some(self.introduce_at(address, channel, candidate.expected))
        });
        futures::future::join_all(asks).await;
    }

    /// Supplies the cluster's membership, once the catalog is open.
    ///
    /// # Errors
    /// This node should not be a cluster by itself.
    pub async fn set_catalog(
        &self,
        catalog: Arc<dyn Roster>,
    ) -> Result<(), crate::node_error::NodeError> {
        self.catalog.get_or_init(|| catalog);
        self.introductions.news.notify_one();
        let Some((why, forever)) = self.mistaken_bootstrap_reason() else {
            return Ok(());
        };
        self.introductions.refuse_own_process(why, forever).await;
        Err(self.introductions.wait_for_refusal().await)
    }

    /// Keeps polling. Never returns.
    pub async fn run(self: Arc<Self>) {
        let beats = async {
            loop {
                tokio::time::sleep(POLL_INTERVAL).await;
                self.introductions.record_heartbeat().await;
            }
        };
        tokio::join!(beats, self.poll_peers());
    }

    async fn poll_peers(&self) {
        let this = &self.introductions;
        // Each connection has the time of its last response, or `None` while a request is in
        // flight.
        let mut asked: BTreeMap<String, (Arc<dyn Connection>, Option<Instant>)> = BTreeMap::new();
        let mut asking = FuturesUnordered::new();
        loop {
            if let Some((why, forever)) = self.mistaken_bootstrap_reason() {
                // Keep polling the requests in flight, since they may hold the file's lock.
                tokio::join!(this.refuse_own_process(why, forever), asking.count());
                return;
            }

            let candidates = self.candidates();
            asked.retain(|address, _| candidates.contains_key(address));

            let mut pause = POLL_INTERVAL;
            for (address, candidate) in candidates {
                let channel = match asked.get(&address) {
                    Some((_, None)) => continue,
                    Some((_, Some(at))) if at.elapsed() < candidate.interval => {
                        pause = pause.min(candidate.interval.saturating_sub(at.elapsed()));
                        continue;
                    }
                    Some((channel, _)) => Some(channel.clone()),
                    None => this.env.connect(&address),
                };
                if let Some(channel) = channel {
                    asked.insert(address.clone(), (channel.clone(), None));
                    asking.push(self.introduce_at(address, channel, candidate.expected));
                }
            }

            tokio::select! {
                Some(address) = asking.next() => {
                    asked.entry(address).and_modify(|(_, at)| *at = Some(Instant::now()));
                }
                () = this.news.notified() => {}
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    /// Every address at which another node of the cluster may be running.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.candidates().into_keys().collect()
    }

    fn candidates(&self) -> BTreeMap<String, CandidateAddress> {
        let this = &self.introductions;
        let known = this.own_introduction().known.into_iter();
        let mut members: Vec<(NodeId, String)> =
            known.filter_map(|known| Some((known.node, known.start?.peer))).collect();
        members.extend(this.env.addresses());

        let listed = self.catalog.get().map(|catalog| catalog.nodes());
        let mut seen = this.seen.lock();
        for (node, address) in listed.unwrap_or_default() {
            if let Some(address) = address {
                members.push((node, address));
            } else if seen.removed.insert(node) {
                this.env.set_address(node, None);
            }
        }
        members.extend(seen.hints.clone());
        members.retain(|(node, _)| *node != this.me && !seen.removed.contains(node));

        let found = |node: &NodeId| seen.met.get(node).filter(|_| !seen.lost.contains(node));
        let every =
            |is_missing| if is_missing { MISSING_NODE_POLL_INTERVAL } else { POLL_INTERVAL };
        let any_missing = members.iter().any(|(node, _)| found(node).is_none());

        let mut candidates = BTreeMap::new();
        for seed in &self.seeds {
            candidates.insert(
                seed.clone(),
                CandidateAddress { expected: 0, interval: every(any_missing) },
            );
        }
        for (expected, address) in members {
            let found = found(&expected);
            let every = every(found.is_none());
            candidates.insert(
                found.cloned().unwrap_or(address),
                CandidateAddress { expected, interval: every },
            );
        }
        candidates
    }

    /// Introduces this process at an address, and returns that address.
    async fn introduce_at(
        &self,
        address: String,
        channel: Arc<dyn Connection>,
        expected: NodeId,
    ) -> String {
        let this = &self.introductions;
        let own = Introduction { expected, ..this.own_introduction() };
        // The peer may have to ask a third node first.
        match introduce(&*channel, own, INTRODUCTION_TIMEOUT * 2).await {
            Ok(other) if other.cluster == this.cluster => drop(this.check_peer(&other).await),
            Ok(other) if !other.cluster.is_empty() && self.seeds.contains(&address) => {
                let before = this.seen.lock().foreign.insert(address.clone(), other.cluster);
                if before.is_none() {
                    tracing::error!(address, "cluster.join names a node of another cluster");
                }
                return address;
            }
            Ok(_) | Err(_) => {}
        }
        this.seen.lock().foreign.remove(&address);
        address
    }

    /// Why this single-node cluster should not exist, and whether that is permanent. A node with
    /// peers keeps running, because the other side is more likely to be wrong.
    fn mistaken_bootstrap_reason(&self) -> Option<(String, bool)> {
        let catalog = self.catalog.get()?;
        if catalog.nodes().values().flatten().count() > 1 {
            return None;
        }
        let seen = self.introductions.seen.lock();
        if let Some((address, other)) = seen.foreign.first_key_value() {
            let why = format!(
                "it belongs to its own cluster, {}, and cannot join cluster {other} at {address}; join with an empty \
                 directory, or start without --join",
                self.introductions.cluster
            );
            return Some((why, false));
        }
        // Abandoning a cluster loses nothing if nothing was ever published in it.
        let (other, _) = seen.claimed.as_ref()?;
        (self.bootstraps && catalog.is_unused()).then(|| {
            let why = format!(
                "--bootstrap created a second cluster in it, at the address of node {} of cluster {}; empty the \
                 directory and start with --join {}",
                other.expected, other.cluster, address_of(other)
            );
            (why, true)
        })
    }

    /// Warnings about other clusters that this node has encountered.
    pub fn foreign_cluster_warnings(&self) -> Vec<String> {
        let seen = self.introductions.seen.lock();
        let foreign = seen.foreign.iter().map(|(address, cluster)| {
            format!("cluster.join names {address}, which belongs to another cluster, {cluster}")
        });
        let claimed =
            seen.claimed.iter().filter(|(_, at)| at.elapsed() < POLL_INTERVAL).map(|(other, _)| {
                format!(
                    "another cluster, {} at {}, expects its node {} at this address",
                    other.cluster,
                    address_of(other),
                    other.expected
                )
            });
        foreign.chain(claimed).collect()
    }
}
