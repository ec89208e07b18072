//! The test network: a TCP proxy for each ordered pair of nodes, which can pause traffic in either
//! direction.

use parking_lot::Mutex;
use sojourn_cluster::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The connection by which one node reaches another.
struct LinkProxy {
    address: SocketAddr,
    to: Arc<Mutex<Option<SocketAddr>>>,
    /// Whether bytes flow from the client to the server.
    there: watch::Sender<bool>,
    /// Whether bytes flow from the server to the client.
    back: watch::Sender<bool>,
    /// Incremented to close all of this proxy's connections.
    broken: watch::Sender<u64>,
}

/// The proxies between all nodes. As with TCP, held bytes are delivered once the link is restored.
#[derive(Default)]
pub struct LinkProxies {
    /// Bytes a second that each direction carries; 0 is no limit.
    pub rate: Arc<AtomicU64>,
    wires: Mutex<BTreeMap<(NodeId, NodeId), Arc<LinkProxy>>>,
}

impl LinkProxies {
    /// The address by which `from` reaches `to`.
    pub async fn proxy_address(&self, from: NodeId, to: NodeId) -> SocketAddr {
        if let Some(wire) = self.wires.lock().get(&(from, to)) {
            return wire.address;
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let wire = Arc::new(LinkProxy {
            address: listener.local_addr().expect("bound"),
            to: Arc::default(),
            there: watch::Sender::new(true),
            back: watch::Sender::new(true),
            broken: watch::Sender::new(0),
        });
        tokio::spawn(accept(listener, wire.clone(), self.rate.clone()));
        let address = wire.address;
        self.wires.lock().insert((from, to), wire);
        address
    }

    /// Sets or clears a node's real address.
    pub fn set_address(&self, node: NodeId, address: Option<SocketAddr>) {
        for ((_, to), wire) in &*self.wires.lock() {
            if *to == node {
                *wire.to.lock() = address;
            }
        }
    }

    /// Blocks or unblocks traffic from `from` to `to`.
    pub fn set_blocked(&self, from: NodeId, to: NodeId, held: bool) {
        let wires = self.wires.lock();
        if let Some(wire) = wires.get(&(from, to)) {
            wire.there.send_replace(!held);
        }
        if let Some(wire) = wires.get(&(to, from)) {
            wire.back.send_replace(!held);
        }
    }

    /// Breaks every connection by which `from` reaches `to`; it may connect again.
    pub fn sever(&self, from: NodeId, to: NodeId) {
        if let Some(wire) = self.wires.lock().get(&(from, to)) {
            wire.broken.send_modify(|n| *n += 1);
        }
    }

    /// Blocks or unblocks traffic between two nodes in both directions.
    pub fn set_partitioned(&self, one: NodeId, other: NodeId, parted: bool) {
        self.set_blocked(one, other, parted);
        self.set_blocked(other, one, parted);
    }
}

async fn accept(listener: TcpListener, wire: Arc<LinkProxy>, rate: Arc<AtomicU64>) {
    while let Ok((near, _)) = listener.accept().await {
        let to = *wire.to.lock();
        let rate = rate.clone();
        let mut broken = wire.broken.subscribe();
        let there = wire.there.subscribe();
        let back = wire.back.subscribe();
        tokio::spawn(async move {
            let Some(to) = to else { return };
            let Ok(far) = TcpStream::connect(to).await else {
                return;
            };
            near.set_nodelay(true).expect("a socket");
            far.set_nodelay(true).expect("a socket");
            let (near_in, near_out) = near.into_split();
            let (far_in, far_out) = far.into_split();
            tokio::select! {
                _ = broken.changed() => {}
                () = pump(near_in, far_out, there, &rate) => {}
                () = pump(far_in, near_out, back, &rate) => {}
            }
        });
    }
}

async fn pump(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut open: watch::Receiver<bool>,
    rate: &AtomicU64,
) {
    let mut buffer = vec![0; 64 << 10];
    loop {
        let Ok(n @ 1..) = from.read(&mut buffer).await else {
            return;
        };
        let rate = rate.load(Ordering::Relaxed);
        if rate > 0 {
            tokio::time::sleep(Duration::from_secs_f64(n as f64 / rate as f64)).await;
        }
        if open.wait_for(|open| *open).await.is_err() || to.write_all(&buffer[..n]).await.is_err() {
            return;
        }
    }
}
