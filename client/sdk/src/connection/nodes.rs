//! The nodes that a client can call. Each has a lazily opened HTTP/2 connection and a record of
//! recent failures.

use crate::connection::presence::check_node_responds;
use crate::connection::topology::View;
use crate::connection::transport::{Channel, Transport};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use sojourn_types::{Code, Error};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A node's URL, such as `http://10.0.0.1:7410`.
#[doc(hidden)]
pub type Address = Arc<str>;

/// The connection timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The initial and maximum backoff for an unresponsive node. It applies only while others are
/// available.
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// Normalises an address for comparison. Nodes advertise theirs without a scheme.
pub(crate) fn normalise_address(text: &str) -> Address {
    let text = text.trim().trim_end_matches('/');
    if text.contains("://") { text.into() } else { format!("http://{text}").into() }
}

/// The known nodes and their connections.
#[doc(hidden)]
pub struct Nodes {
    /// The addresses that the caller supplied; never empty.
    seeds: Vec<Address>,
    transport: Transport,
    connect_within: Duration,
    view: watch::Receiver<Arc<View>>,
    inner: Mutex<Connections>,
}

struct Connections {
    channels: HashMap<Address, Channel>,
    /// The default node for requests that need no particular owner. It changes only when it fails.
    home: Address,
    /// The end of each failed node's backoff, and its number of consecutive failures.
    backoffs: HashMap<Address, (Instant, u32)>,
}

impl Nodes {
    /// # Errors
    /// [`Code::Invalid`] if there are no seeds.
    pub fn new(
        seeds: &[String],
        transport: Transport,
        deadline: Duration,
        view: watch::Receiver<Arc<View>>,
    ) -> Result<Nodes, Error> {
        let connect_within = deadline.min(CONNECT_TIMEOUT);
        let seeds: Vec<Address> = seeds.iter().map(|s| s.trim_end_matches('/').into()).collect();
        let Some(home) = seeds.first().cloned() else {
            return Err(Error::new(
                Code::Invalid,
                "no server was given, expected an address such as http://127.0.0.1:7410",
            ));
        };
        Ok(Nodes {
            seeds,
            transport,
            connect_within,
            view,
            inner: Mutex::new(Connections {
                channels: HashMap::new(),
                home,
                backoffs: HashMap::new(),
            }),
        })
    }

    /// Connects to all seeds concurrently, and makes the first one that responds the default node.
    ///
    /// # Errors
    /// If no seed responds, returns each address with the reason that it failed.
    pub async fn connect(&self, within: Duration) -> Result<(), Vec<(Address, String)>> {
        let several = self.seeds.len() > 1;
        let mut connecting: FuturesUnordered<_> = self
            .seeds
            .iter()
            .map(|seed| async move {
                let connecting = async {
                    let channel = self.transport.connect(seed, within).await?;
                    // Probe the node with a call, because the operating system still accepts
                    // connections for a suspended process.
                    if several {
                        check_node_responds(channel.clone()).await?;
                    }
                    Ok::<_, String>(channel)
                };
                match tokio::time::timeout(within, connecting).await {
                    Ok(Ok(channel)) => Ok((seed, channel)),
                    Ok(Err(why)) => Err((seed, why)),
                    Err(_) => {
                        Err((seed, format!("no connection within {} s", within.as_secs_f64())))
                    }
                }
            })
            .collect();

        let mut failed = Vec::new();
        while let Some(connected) = connecting.next().await {
            match connected {
                Ok((seed, channel)) => {
                    let mut inner = self.lock_connections();
                    inner.home = seed.clone();
                    inner.channels.insert(seed.clone(), channel);
                    return Ok(());
                }
                Err((seed, why)) => failed.push((seed.clone(), why)),
            }
        }
        Err(failed)
    }

    fn lock_connections(&self) -> MutexGuard<'_, Connections> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the credentials and TLS settings of all connections.
    pub fn transport(&self) -> &Transport {
        &self.transport
    }

    /// The latest known topology.
    pub fn view(&self) -> Arc<View> {
        self.view.borrow().clone()
    }

    /// Subscribes to topology changes.
    pub fn views(&self) -> watch::Receiver<Arc<View>> {
        self.view.clone()
    }

    /// The seeds and the nodes in the topology.
    pub fn all(&self) -> BTreeSet<Address> {
        let view = self.view();
        self.seeds.iter().chain(view.all()).cloned().collect()
    }

    /// Returns a node's channel, which connects lazily and reconnects automatically.
    pub fn channel(&self, address: &Address) -> Channel {
        let mut inner = self.lock_connections();
        if let Some(channel) = inner.channels.get(address) {
            return channel.clone();
        }
        let channel = self.transport.connect_lazy(address, self.connect_within);
        inner.channels.insert(address.clone(), channel.clone());
        channel
    }

    /// Stores an established connection for reuse.
    pub fn adopt(&self, address: &Address, channel: Channel) {
        self.lock_connections().channels.insert(address.clone(), channel);
    }

    /// Returns the seed or verified node at an advertised `host:port`, whichever scheme it is
    /// reached with.
    pub fn find(&self, advertised: &str) -> Option<Address> {
        fn authority(address: &str) -> &str {
            address.split_once("://").map_or(address, |(_, rest)| rest)
        }
        let wanted = normalise_address(advertised);
        let mut known = self.all().into_iter();
        known.find(|known| authority(known) == authority(&wanted))
    }

    /// Picks the owner of the customer with this hash, or else the default node, or else one that
    /// has not failed recently. Nodes in `avoid` are the last resort.
    pub fn pick(&self, hash: Option<u64>, avoid: &[Address]) -> Address {
        let view = self.view();
        let now = Instant::now();
        let mut inner = self.lock_connections();
        let rests = |inner: &Connections, address: &Address| {
            inner.backoffs.get(address).is_some_and(|(until, _)| *until > now)
        };
        let usable = |inner: &Connections, address: &Address| {
            !avoid.contains(address) && !rests(inner, address)
        };

        if let Some(owner) = hash.and_then(|h| view.owner(h))
            && usable(&inner, owner)
        {
            return owner.clone();
        }
        if usable(&inner, &inner.home) {
            return inner.home.clone();
        }

        let others: Vec<&Address> = self.seeds.iter().chain(view.all()).collect();
        if let Some(other) = others.iter().find(|a| usable(&inner, a)) {
            let other = (*other).clone();
            // Replace the home node only if it has failed, not if this call merely avoids it.
            if rests(&inner, &inner.home) {
                inner.home.clone_from(&other);
            }
            return other;
        }

        // Every node is backing off. Of those not avoided, pick the one whose backoff ends first.
        let rested = |a: &&&Address| inner.backoffs.get(**a).map(|(until, _)| *until);
        others
            .iter()
            .filter(|a| !avoid.contains(a))
            .min_by_key(rested)
            .map_or_else(|| inner.home.clone(), |a| (*a).clone())
    }

    /// Like `pick`, but also returns the node's channel.
    pub fn ask(&self, hash: Option<u64>, avoid: &[Address]) -> (Address, Channel) {
        let address = self.pick(hash, avoid);
        let channel = self.channel(&address);
        (address, channel)
    }

    /// Whether there is a known node that is not in `than`.
    pub fn has_others(&self, than: &[Address]) -> bool {
        self.seeds.iter().chain(self.view().all()).any(|a| !than.contains(a))
    }

    /// Records a failure and increases the node's backoff. Its channel is replaced, because one
    /// whose background task has ended never recovers.
    pub fn failed(&self, address: &Address) {
        let mut inner = self.lock_connections();
        inner.channels.remove(address);
        let failures = inner.backoffs.get(address).map_or(0, |(_, n)| *n);
        let rest = INITIAL_BACKOFF.saturating_mul(1 << failures.min(10)).min(MAX_BACKOFF);
        let until = Instant::now() + rest;
        inner.backoffs.insert(address.clone(), (until, failures.saturating_add(1)));
    }

    /// Resets a node's backoff.
    pub fn worked(&self, address: &Address) {
        let mut inner = self.lock_connections();
        if !inner.backoffs.is_empty() {
            inner.backoffs.remove(address);
        }
    }

    /// Forgets nodes that are neither seeds nor in the topology.
    pub fn forget_absent(&self) {
        let all = self.all();
        let mut inner = self.lock_connections();
        inner.channels.retain(|a, _| all.contains(a));
        inner.backoffs.retain(|a, _| all.contains(a));
        if !all.contains(&inner.home)
            && let Some(seed) = self.seeds.first()
        {
            inner.home = seed.clone();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::v1;

    /// Two seeds, and a topology of nodes 1 and 2 that own one half each.
    fn two_node_cluster() -> (Nodes, watch::Sender<Arc<View>>) {
        let node = |id: u64| v1::NodeInfo { id, grpc: format!("n{id}:1"), ..Default::default() };
        let view = View::of_wire(&v1::Topology {
            shards: 2,
            owners: vec![1, 2],
            nodes: vec![node(1), node(2)],
            ..Default::default()
        });
        let (sender, receiver) = watch::channel(Arc::new(view));
        let seeds = ["http://s1:1".to_owned(), "http://s2:1/".to_owned()];
        let nodes = Nodes::new(&seeds, Transport::default(), Duration::from_secs(1), receiver)
            .expect("addresses");
        (nodes, sender)
    }

    #[test]
    fn picking_prefers_the_owner_then_the_default_node_then_any_healthy_node() {
        let (nodes, _view) = two_node_cluster();
        let [s1, s2, n1, n2] = ["s1:1", "s2:1", "n1:1", "n2:1"].map(normalise_address);
        let pick = |hash, avoid: Option<&Address>| {
            let avoid: Vec<Address> = avoid.into_iter().cloned().collect();
            nodes.pick(hash, &avoid)
        };

        assert_eq!(pick(None, None), s1);
        assert_eq!((pick(Some(0), None), pick(Some(u64::MAX), None)), (n1.clone(), n2.clone()));
        assert_eq!(pick(Some(0), Some(&n1)), s1, "an avoided owner is skipped");
        assert_eq!(pick(None, Some(&s1)), s2);
        assert_eq!(pick(None, None), s1, "home stays home when it is avoided once");

        let asked = [s1.clone(), n1.clone(), s2.clone()];
        assert_eq!(nodes.pick(None, &asked), n2, "each is asked once before one is asked twice");
        assert!(
            nodes.has_others(&asked)
                && !nodes.has_others(&[&asked[..], std::slice::from_ref(&n2)].concat())
        );

        nodes.failed(&n1);
        assert_eq!(pick(Some(0), None), s1);
        nodes.failed(&s1);
        assert_eq!((pick(Some(0), None), pick(None, None)), (s2.clone(), s2.clone()));
        nodes.worked(&s1);
        assert_eq!(pick(None, None), s2, "the new home is kept");

        for address in [&s1, &s2, &n1, &n2] {
            nodes.failed(address);
        }
        assert_ne!(pick(None, Some(&s1)), s1, "all rest: any but the avoided");
    }

    #[tokio::test]
    async fn a_node_that_leaves_the_topology_is_forgotten() {
        let (nodes, view) = two_node_cluster();
        let n1 = normalise_address("n1:1");
        for address in nodes.all() {
            nodes.failed(&address);
            let _channel = nodes.channel(&address);
        }
        assert_eq!(nodes.lock_connections().channels.len(), 4);
        view.send_replace(Arc::default());
        nodes.forget_absent();
        let inner = nodes.lock_connections();
        assert_eq!((inner.channels.len(), inner.backoffs.len()), (2, 2));
        assert!(!inner.channels.contains_key(&n1));
    }

    #[test]
    fn addresses_are_normalised() {
        for text in ["http://h:1", "h:1", " h:1 ", "http://h:1/"] {
            assert_eq!(&*normalise_address(text), "http://h:1", "{text:?}");
        }
    }
}
