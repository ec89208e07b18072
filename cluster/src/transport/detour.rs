//! Routes the connections to a peer through a third node while the direct link is down.
//!
//! A detour tunnels whole connections, so it applies to replication, snapshots and forwarded
//! requests alike.

use super::link::{Link, wait_for_shutdown};
use super::peers::TransportShared;
use super::tunnel::Route;
use crate::id::NodeId;
use sojourn_proto::cluster::TunnelPart;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// How often a link is checked. Peers are probed twice in this time, so a working link should never
/// be silent for this long.
const LINK_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A detour ends after this many successful direct connections in a row.
const SUCCESSES_TO_END_DETOUR: u32 = 3;
/// How long the requests in a tunnel have to finish after its detour has ended.
const TUNNEL_DRAIN_TIME: Duration = Duration::from_secs(15);
/// The maximum number of peers to try as a relay in one check.
const MAX_RELAY_CANDIDATES: usize = 3;

struct LinkWatcher {
    shared: Arc<TransportShared>,
    to: NodeId,
    link: Arc<Link>,
    /// The link's count of responses when it was last checked.
    responses: u64,
    /// An offset into the list of possible relays, advanced so that successive checks try different
    /// peers.
    turn: usize,
}

/// Watches the link to one peer until the transport stops.
pub(super) async fn watch_link(shared: Arc<TransportShared>, to: NodeId, link: Arc<Link>) {
    let mut ended = shared.ended.subscribe();
    let mut watcher = LinkWatcher { shared, to, link, responses: 0, turn: 0 };
    let watching = async {
        loop {
            tokio::time::sleep(LINK_CHECK_INTERVAL).await;
            if watcher.is_silent()
                && let Some((route, open)) = watcher.find_route().await
            {
                watcher.use_route(&route).await;
                tokio::spawn(async move {
                    tokio::time::sleep(TUNNEL_DRAIN_TIME).await;
                    drop(open);
                });
            }
        }
    };
    tokio::select! {
        () = wait_for_shutdown(&mut ended) => {}
        () = watching => {}
    }
}

impl LinkWatcher {
    /// Whether the peer has sent no response since the last call.
    fn is_silent(&mut self) -> bool {
        let responses = self.link.metrics().frames_received;
        std::mem::replace(&mut self.responses, responses) == responses
    }

    fn address(&self, node: NodeId) -> Option<String> {
        self.shared.book.borrow().get(&node).cloned()
    }

    /// Returns up to [`MAX_RELAY_CANDIDATES`] directly connected peers that could relay traffic to
    /// `self.to`, with their addresses. Successive calls rotate through such peers.
    fn candidates(&mut self) -> Vec<(NodeId, String)> {
        let links = self.shared.links.lock().clone();
        let mut found: Vec<_> = links
            .iter()
            .filter(|(node, link)| **node != self.to && link.metrics().up)
            .filter_map(|(node, _)| Some((*node, self.address(*node)?)))
            .filter(|(_, address)| !self.shared.dialer.has_route(address))
            .collect();
        self.turn = (self.turn + MAX_RELAY_CANDIDATES) % found.len().max(1);
        found.rotate_left(self.turn);
        found.truncate(MAX_RELAY_CANDIDATES);
        found
    }

    /// Returns a route if the peer can be reached only indirectly, and the sender that keeps its
    /// tunnels open.
    async fn find_route(&mut self) -> Option<(Route, watch::Sender<bool>)> {
        let address = self.address(self.to)?;
        let dialer = self.shared.dialer.clone();
        for (node, via) in self.candidates() {
            let (open, closed) = watch::channel(false);
            let opening = TunnelPart {
                hello: Some(self.shared.cfg.greeting(node)),
                address: address.clone(),
                ..TunnelPart::default()
            };
            let route = Route { via, opening, closed };
            if dialer.can_connect(&address, Some(&route)).await {
                // Blame the link only if the relay works both before and after a failed direct
                // attempt. Otherwise the peer itself may just be starting, stopping or slow.
                let is_cut = !dialer.can_connect(&address, None).await
                    && dialer.can_connect(&address, Some(&route)).await
                    && self.is_silent();
                return is_cut.then_some((route, open));
            }
        }
        None
    }

    /// Uses a route until the direct link is back, the route fails or the peer moves.
    async fn use_route(&mut self, route: &Route) {
        let address = &route.opening.address;
        let dialer = self.shared.dialer.clone();
        tracing::warn!(
            node = self.to,
            via = route.via,
            "the direct link to a node is down; taking a detour"
        );
        self.set_route(address, Some(route.clone()));
        let mut successes = 0;
        while successes < SUCCESSES_TO_END_DETOUR && self.address(self.to).as_ref() == Some(address)
        {
            tokio::time::sleep(LINK_CHECK_INTERVAL).await;
            // Routes are keyed by address. A lost node and its replacement can share one, so the
            // watcher for the other node ID may have removed this route.
            if !dialer.has_route(address) {
                break;
            }
            if self.is_silent() && !dialer.can_connect(address, Some(route)).await {
                break;
            }
            successes = if dialer.can_connect(address, None).await { successes + 1 } else { 0 };
        }
        tracing::info!(node = self.to, via = route.via, "the detour has ended");
        self.set_route(address, None);
    }

    fn set_route(&self, address: &str, route: Option<Route>) {
        self.shared.dialer.set_route(address, route);
        self.shared.channels.lock().remove(&self.to);
        self.link.reconnect();
    }
}
