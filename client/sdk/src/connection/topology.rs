//! The cluster's topology as a node reports it ([`View`]), and the task that keeps it current. It
//! is only a hint: any node forwards a request to the owner, so a stale view costs one extra hop.

use crate::connection::nodes::{Address, Nodes, normalise_address};
use crate::connection::presence;
use crate::connection::transport::{Channel, ConnectionMode, Target};
use crate::signals::sender::signal_queue::backoff_delay;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use sojourn_journey::data::identifier;
use sojourn_proto::v1::{self, cluster_client::ClusterClient};
use sojourn_types::{Code, Error};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::watch;

/// How long to wait for a node's first topology before trying another node.
const FIRST_TOPOLOGY_TIMEOUT: Duration = Duration::from_secs(5);
/// The retry delay after a node reports that it does not support topology watches, or rejects the
/// credentials.
const REJECTED_WATCH_RETRY_DELAY: Duration = Duration::from_secs(30);
/// The initial delay before rechecking an unreachable advertised address. It doubles up to 32 s.
const INITIAL_RECHECK_DELAY: Duration = Duration::from_secs(1);

/// The hash that selects a customer's shard; `None` for an invalid identifier, which any node will
/// refuse.
#[doc(hidden)]
pub fn place(workspace: &str, name: &str, value: &str) -> Option<u64> {
    let workspace = if workspace.is_empty() { "default" } else { workspace };
    let key = sojourn_journey::data::signal::Identifier::new(name, value).ok()?;
    Some(identifier::customer_hash(workspace, &key))
}

/// Maps a hash to one of `count` equal ranges. For a power of two, this takes its high bits.
#[doc(hidden)]
pub fn slice(hash: u64, count: usize) -> usize {
    let slice = (u128::from(hash) * count as u128) >> 64;
    usize::try_from(slice).unwrap_or(0)
}

/// The known topology. It is empty until a node has reported one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct View {
    nodes: BTreeMap<u64, Address>,
    /// Each shard's owner, or 0 if it is unknown.
    owners: Vec<u64>,
}

impl View {
    pub fn of_wire(wire: &v1::Topology) -> View {
        View::with_reach(wire, ConnectionMode::AsAdvertised)
    }

    fn with_reach(wire: &v1::Topology, reach: ConnectionMode) -> View {
        let tls = wire.tls || reach == ConnectionMode::Tls;
        let usable = |node: &v1::NodeInfo| {
            let address: Address = if tls {
                format!("https://{}", node.grpc).into()
            } else {
                normalise_address(&node.grpc)
            };
            // A node that advertises an invalid address is reached through the others.
            let is_valid = matches!(Target::parse(&address), Ok(Target::Plain(_) | Target::Tls(_)));
            (is_valid && reach != ConnectionMode::Socket).then_some((node.id, address))
        };
        let nodes = wire.nodes.iter().filter_map(usable).collect();
        let mut owners = wire.owners.clone();
        // Discard an inconsistent list, which would misroute customers.
        if usize::try_from(wire.shards) != Ok(owners.len()) || !wire.shards.is_power_of_two() {
            owners.clear();
        }
        View { nodes, owners }
    }

    /// How many shards there are; 0 when that is not known.
    pub fn shards(&self) -> usize {
        self.owners.len()
    }

    /// The node that owns a shard.
    pub fn owner_of(&self, shard: usize) -> Option<&Address> {
        self.nodes.get(self.owners.get(shard)?)
    }

    /// The node that owns the customer with this hash.
    pub fn owner(&self, hash: u64) -> Option<&Address> {
        self.owner_of(slice(hash, self.owners.len()))
    }

    /// The addresses of all nodes in this view.
    pub fn all(&self) -> impl Iterator<Item = &Address> {
        self.nodes.values()
    }

    /// The nodes that own at least one shard.
    pub fn owning(&self) -> BTreeSet<&Address> {
        let owners: BTreeSet<u64> = self.owners.iter().copied().collect();
        owners.iter().filter_map(|o| self.nodes.get(o)).collect()
    }
}

/// Keeps `view` current by following one node's topology stream, and switches to another node when
/// that stream ends. Returns once the client and all its clones have been dropped.
pub(crate) async fn watch(nodes: Weak<Nodes>, view: watch::Sender<Arc<View>>) {
    let Some(reach) = nodes.upgrade().map(|nodes| nodes.transport().reach) else {
        return;
    };
    let mut watcher = Watcher {
        nodes,
        reach,
        view,
        cluster: None,
        topology: v1::Topology::default(),
        trusted: HashSet::new(),
        unverified: HashMap::new(),
        checks: FuturesUnordered::new(),
    };

    let mut failures = 0_u32;
    let mut avoid: Vec<Address> = Vec::new();

    loop {
        // Hold no strong reference while waiting, so that this task does not keep the connections
        // alive.
        let Some((address, channel)) = watcher.nodes.upgrade().map(|n| n.ask(None, &avoid)) else {
            return;
        };

        let ended = watcher.listen(channel, &mut failures).await;
        let waits_long = match (ended, watcher.nodes.upgrade()) {
            (WatchEnd::Closed, _) | (_, None) => return,
            (WatchEnd::Unsupported, Some(nodes)) => {
                !nodes.has_others(std::slice::from_ref(&address))
            }
            (WatchEnd::Denied(error), Some(nodes)) => !nodes.transport().may_recover(&error),
            (WatchEnd::Lost, Some(_)) => false,
        };

        let rest =
            if waits_long { REJECTED_WATCH_RETRY_DELAY } else { backoff_delay(failures, None) };
        failures = failures.saturating_add(1);
        avoid = vec![address];
        tokio::select! {
            () = watcher.view.closed() => return,
            () = tokio::time::sleep(rest) => {}
        }
    }
}

/// Why listening to a node ended.
enum WatchEnd {
    /// No client is left to inform.
    Closed,
    /// The node does not know the service.
    Unsupported,
    /// The node is down, hangs, or belongs to another cluster.
    Lost,
    /// The node rejected the client's credentials.
    Denied(Error),
}

impl WatchEnd {
    fn from_status(status: &tonic::Status) -> WatchEnd {
        let error = Error::of_status(status);
        match error.code() {
            Code::Unsupported => WatchEnd::Unsupported,
            Code::Denied => WatchEnd::Denied(error),
            _ => WatchEnd::Lost,
        }
    }
}

/// A node's ID and advertised address.
type AdvertisedNode = (u64, Address);
type AddressCheck = Pin<Box<dyn Future<Output = (AdvertisedNode, Option<Channel>)> + Send>>;

/// Tracks the topology, and publishes an advertised address only after the expected node of the
/// expected cluster has responded there. The address may be unreachable or lead elsewhere: for a
/// client behind a tunnel, an advertised `127.0.0.1` is the client's own machine.
struct Watcher {
    nodes: Weak<Nodes>,
    reach: ConnectionMode,
    view: watch::Sender<Arc<View>>,
    /// The cluster of the first node that answered.
    cluster: Option<String>,
    topology: v1::Topology,
    trusted: HashSet<AdvertisedNode>,
    /// The number of failed checks of each unverified node.
    unverified: HashMap<AdvertisedNode, u32>,
    checks: FuturesUnordered<AddressCheck>,
}

impl Watcher {
    /// Follows one node's topology stream until it ends.
    async fn listen(&mut self, channel: Channel, failures: &mut u32) -> WatchEnd {
        let lost =
            presence::wait_until_unresponsive(channel.clone(), presence::WATCH_PROBE_INTERVAL);
        tokio::pin!(lost);

        let mut client = ClusterClient::new(channel)
            .max_decoding_message_size(crate::signals::sender::MAX_RESPONSE_BYTES);
        let beginning = tokio::time::timeout(
            FIRST_TOPOLOGY_TIMEOUT,
            client.watch_topology(v1::WatchTopologyRequest {}),
        );
        let begun = tokio::select! {
            () = self.view.closed() => return WatchEnd::Closed,
            begun = beginning => begun,
        };
        let mut answers = match begun {
            Ok(Ok(answers)) => answers.into_inner(),
            Ok(Err(status)) => return WatchEnd::from_status(&status),
            Err(_) => return WatchEnd::Lost,
        };

        loop {
            let answer = tokio::select! {
                () = self.view.closed() => return WatchEnd::Closed,
                answer = answers.message() => answer,
                () = &mut lost => return WatchEnd::Lost,
                Some((named, channel)) = self.checks.next(), if !self.checks.is_empty() => {
                    self.finish_address_check(named, channel);
                    continue;
                }
            };

            let topology = match answer {
                Ok(Some(topology)) => topology,
                Err(status) => return WatchEnd::from_status(&status),
                Ok(None) => return WatchEnd::Lost,
            };
            let cluster = self.cluster.get_or_insert(topology.cluster.clone());
            if *cluster != topology.cluster {
                return WatchEnd::Lost;
            }

            *failures = 0;
            self.topology = topology;
            let named: HashSet<AdvertisedNode> = self.advertised_view().nodes.into_iter().collect();
            self.trusted.retain(|n| named.contains(n));
            for named in named {
                if !self.trusted.contains(&named) && !self.unverified.contains_key(&named) {
                    self.unverified.insert(named.clone(), 0);
                    self.start_address_check(named, Duration::ZERO);
                }
            }

            self.publish();
        }
    }

    /// Returns the latest topology, including nodes that have not been verified.
    fn advertised_view(&self) -> View {
        View::with_reach(&self.topology, self.reach)
    }

    /// Verifies a node's advertised address after a delay.
    fn start_address_check(&self, named: AdvertisedNode, after: Duration) {
        let Some(channel) = self.nodes.upgrade().map(|n| n.channel(&named.1)) else {
            return;
        };
        let cluster = self.topology.cluster.clone();
        self.checks.push(Box::pin(async move {
            tokio::time::sleep(after).await;
            let asked = channel.clone();
            let answering = async move {
                let mut client = ClusterClient::new(asked)
                    .max_decoding_message_size(crate::signals::sender::MAX_RESPONSE_BYTES);
                let answers = client.watch_topology(v1::WatchTopologyRequest {}).await;
                answers.ok()?.into_inner().message().await.ok()?
            };
            let is = tokio::time::timeout(FIRST_TOPOLOGY_TIMEOUT, answering)
                .await
                .ok()
                .flatten()
                .is_some_and(|t| t.cluster == cluster && t.node == named.0);
            (named, is.then_some(channel))
        }));
    }

    fn finish_address_check(&mut self, named: AdvertisedNode, channel: Option<Channel>) {
        let failures = self.unverified.remove(&named).unwrap_or(0);
        let still = self.advertised_view().nodes.get(&named.0) == Some(&named.1);
        match (channel, self.nodes.upgrade()) {
            (Some(channel), Some(nodes)) if still => {
                nodes.adopt(&named.1, channel);
                self.trusted.insert(named);
                self.publish();
            }
            (None, Some(_)) if still => {
                let after = INITIAL_RECHECK_DELAY.saturating_mul(1 << failures.min(5));
                self.unverified.insert(named.clone(), failures + 1);
                self.start_address_check(named, after);
            }
            // The node has left the topology.
            _ => {}
        }
    }

    /// Publishes the verified part of the topology.
    fn publish(&self) {
        let mut new = self.advertised_view();
        new.nodes.retain(|id, address| self.trusted.contains(&(*id, address.clone())));
        self.view.send_if_modified(|old| {
            let differs = **old != new;
            if differs {
                *old = Arc::new(new);
            }
            differs
        });
        if let Some(nodes) = self.nodes.upgrade() {
            nodes.forget_absent();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topology(shards: u32, owners: &[u64]) -> v1::Topology {
        let node =
            |id: u64| v1::NodeInfo { id, grpc: format!("10.0.0.{id}:7410"), ..Default::default() };
        v1::Topology {
            shards,
            nodes: vec![node(1), node(2)],
            owners: owners.to_vec(),
            ..Default::default()
        }
    }

    #[test]
    fn the_high_bits_of_a_hash_select_the_owner() {
        let view = View::of_wire(&topology(4, &[1, 2, 0, 9]));
        let cases = [
            (0, Some("http://10.0.0.1:7410")),
            (u64::MAX >> 2, Some("http://10.0.0.1:7410")),
            (1 << 62, Some("http://10.0.0.2:7410")),
            // no owner is known
            (2 << 62, None),
            // The owner is not in the list of nodes.
            (u64::MAX, None),
        ];
        for (hash, owner) in cases {
            assert_eq!(view.owner(hash).map(|a| &**a), owner, "{hash:x}");
        }
        assert_eq!(view.owning().len(), 2);
    }

    #[test]
    fn a_client_that_asked_for_tls_never_uses_plain_addresses() {
        let owner = |tls, reach| {
            let wire = v1::Topology { tls, ..topology(1, &[1]) };
            let view = View::with_reach(&wire, reach);
            view.owner(0).map(ToString::to_string)
        };
        let secure = Some("https://10.0.0.1:7410".to_owned());
        assert_eq!(owner(false, ConnectionMode::Tls), secure);
        assert_eq!(owner(true, ConnectionMode::AsAdvertised), secure);
        assert_eq!(owner(false, ConnectionMode::Socket), None);
    }

    #[test]
    fn owners_are_ignored_when_the_shard_count_is_inconsistent() {
        for (shards, owners) in [(4, &[1, 2][..]), (3, &[1, 2, 1]), (0, &[])] {
            let view = View::of_wire(&topology(shards, owners));
            assert_eq!((view.shards(), view.owner(7)), (0, None), "{shards}");
            assert_eq!(view.all().count(), 2, "its nodes are known all the same");
        }
    }

    #[test]
    fn customer_hashes_match_the_test_vectors() {
        let vectors = include_str!("../../../../proto/vectors/customer-hash.json");
        let vectors: serde_json::Value = serde_json::from_str(vectors).expect("it is json");
        let mut seen = 0;
        for v in vectors["vectors"].as_array().expect("a list") {
            let word = |key: &str| v[key].as_str().expect("a text");
            let hash = place(word("workspace"), word("name"), word("given"));
            assert_eq!(hash.map(|h| format!("{h:016x}")).as_deref(), v["hash"].as_str());
            seen += 1;
        }
        assert!(seen > 0);
        assert_eq!(place("w", "Not A Slug", "x"), None);
        assert_eq!(place("", "id", "x"), place("default", "id", " x "));
    }
}
