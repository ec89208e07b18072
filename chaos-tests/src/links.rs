//! Network links that tests can cut, using a proxy at each node's advertised address. A cut link
//! stalls without refusing connections, and buffered data is delivered once it is healed.
//!
//! The proxy identifies the calling process through `/proc`, so each direction between two nodes
//! can be cut separately. Traffic from other processes, such as the test's clients, always passes.

mod callers;

use crate::process::Addresses;
use anyhow::{Result, bail};
use callers::Callers;
use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The proxies' host, which the nodes advertise. All of 127/8 is loopback on Linux, so a proxy can
/// use the same port as its node.
pub const HOST: [u8; 4] = [127, 0, 0, 2];
/// How often to try to find a port that is free on both hosts.
const MAX_BIND_ATTEMPTS: u32 = 50;
/// The bytes that a proxy buffers per direction, in addition to the kernel's buffers.
const BUFFER_BYTES: usize = 64 << 10;

/// The indexes of the sending and the receiving node.
pub type Direction = (usize, usize);

/// The traffic to block.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Cut {
    /// All bytes in this direction, whichever side connected.
    Bytes(Direction),
    /// The connections that are opened in this direction.
    Calls(Direction),
}

/// The links between a cluster's nodes, which are identified by their indexes.
pub struct Links {
    cut: watch::Sender<HashSet<Cut>>,
    callers: Arc<Callers>,
    proxies: JoinSet<()>,
}

impl Default for Links {
    fn default() -> Self {
        Links::new()
    }
}

impl Links {
    pub fn new() -> Links {
        Links {
            cut: watch::channel(HashSet::new()).0,
            callers: Arc::default(),
            proxies: JoinSet::new(),
        }
    }

    /// Opens the proxies in front of a node, and returns where the node itself must listen.
    pub async fn proxy(&mut self, place: usize) -> Result<Addresses> {
        let mut addresses = Addresses::free();
        for address in [&mut addresses.grpc, &mut addresses.peer] {
            *address = self.open(place, address.ip()).await?;
        }
        Ok(addresses)
    }

    async fn open(&mut self, place: usize, host: IpAddr) -> Result<SocketAddr> {
        for _ in 0..MAX_BIND_ATTEMPTS {
            let listener = TcpListener::bind((std::net::Ipv4Addr::from(HOST), 0)).await?;
            let behind = SocketAddr::from((host, listener.local_addr()?.port()));
            if std::net::TcpListener::bind(behind).is_err() {
                continue;
            }
            let cut = self.cut.subscribe();
            let callers = self.callers.clone();
            self.proxies.spawn(serve(listener, behind, place, cut, callers));
            return Ok(behind);
        }
        bail!("no port is free at both addresses after {MAX_BIND_ATTEMPTS} tries")
    }

    /// Registers a node's current process ID.
    pub fn register_process(&self, place: usize, process: u32) {
        self.callers.register(place, process);
    }

    /// Cuts these directions, in addition to any that are already cut.
    pub fn cut(&self, directions: impl IntoIterator<Item = Direction>) {
        self.cut.send_modify(|cut| cut.extend(directions.into_iter().map(Cut::Bytes)));
    }

    /// Silences the connections that are opened in these directions, as a firewall does. The
    /// opposite ones keep working.
    pub fn block(&self, directions: impl IntoIterator<Item = Direction>) {
        self.cut.send_modify(|cut| cut.extend(directions.into_iter().map(Cut::Calls)));
    }

    /// Cuts every link between the nodes of one side and those of the other.
    pub fn partition(&self, one: &[usize], other: &[usize]) {
        let both = one.iter().flat_map(|a| other.iter().flat_map(|b| [(*a, *b), (*b, *a)]));
        self.cut(both);
    }

    /// Heals all links.
    pub fn heal(&self) {
        self.cut.send_modify(HashSet::clear);
    }
}

/// Accepts connections for a node. Dropping the future closes them all.
async fn serve(
    listener: TcpListener,
    behind: SocketAddr,
    to: usize,
    cut: watch::Receiver<HashSet<Cut>>,
    callers: Arc<Callers>,
) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Ok((stream, _)) = listener.accept() => {
                let cut = cut.clone();
                let callers = callers.clone();
                connections.spawn(async move {
                    // Both ends notice a broken connection, so it need not be reported.
                    let _ = forward_connection(stream, behind, to, callers, cut).await;
                });
            }
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Forwards a connection to the node until it closes.
async fn forward_connection(
    stream: TcpStream,
    behind: SocketAddr,
    to: usize,
    callers: Arc<Callers>,
    mut cut: watch::Receiver<HashSet<Cut>>,
) -> Result<()> {
    // Identifying the caller is slow, so connect first, to fail fast if the node is dead.
    let nothing_is_cut = cut.borrow().is_empty();
    let node = if nothing_is_cut { Some(TcpStream::connect(behind).await?) } else { None };

    let from = callers.identify(&stream).await?;
    let direction = from.map(|from| [Cut::Calls((from, to)), Cut::Bytes((from, to))]);
    let back = from.map(|from| [Cut::Calls((from, to)), Cut::Bytes((to, from))]);
    wait_until_uncut(&mut cut, direction).await?;
    wait_until_uncut(&mut cut, back).await?;

    let node = match node {
        Some(node) => node,
        None => TcpStream::connect(behind).await?,
    };
    for one in [&stream, &node] {
        one.set_nodelay(true)?;
    }

    let (read, write) = stream.into_split();
    let (node_read, node_write) = node.into_split();
    let there = forward_bytes(read, node_write, direction, cut.clone());
    let here = forward_bytes(node_read, write, back, cut);
    // An error in one direction closes both.
    tokio::try_join!(there, here).map(drop)
}

/// Waits until a direction is not cut.
async fn wait_until_uncut(
    cut: &mut watch::Receiver<HashSet<Cut>>,
    direction: Option<[Cut; 2]>,
) -> Result<()> {
    if let Some(direction) = direction {
        cut.wait_for(|cut| direction.iter().all(|obstacle| !cut.contains(obstacle))).await?;
    }
    Ok(())
}

async fn forward_bytes(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    direction: Option<[Cut; 2]>,
    mut cut: watch::Receiver<HashSet<Cut>>,
) -> Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let read = from.read(&mut buffer).await;
        // A cut also delays the end of the stream.
        wait_until_uncut(&mut cut, direction).await?;
        match read? {
            0 => return Ok(to.shutdown().await?),
            count => to.write_all(&buffer[..count]).await?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Starts an echo server.
    async fn echo(at: SocketAddr) -> Result<JoinSet<Result<()>>> {
        let listener = TcpListener::bind(at).await?;
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await?;
                tokio::spawn(async move {
                    let (mut read, mut write) = stream.split();
                    tokio::io::copy(&mut read, &mut write).await
                });
            }
        });
        Ok(serving)
    }

    #[tokio::test]
    async fn a_cut_link_stalls_until_it_is_healed() -> Result<()> {
        let mut links = Links::new();
        let behind = links.proxy(1).await?.grpc;
        let _echo = echo(behind).await?;
        // The test process acts as node 0.
        links.register_process(0, std::process::id());

        let advertised = SocketAddr::from((HOST, behind.port()));
        let mut stream = TcpStream::connect(advertised).await?;
        let mut answer = [0; 1];
        stream.write_all(b"a").await?;
        stream.read_exact(&mut answer).await?;

        for direction in [(0, 1), (1, 0)] {
            links.cut([direction]);
            stream.write_all(b"b").await?;
            let silent = stream.read_exact(&mut answer);
            let silent = tokio::time::timeout(Duration::from_millis(200), silent).await;
            assert!(silent.is_err(), "cut at {direction:?}, {answer:?} came through");
            links.heal();
            stream.read_exact(&mut answer).await?;
            assert_eq!(&answer, b"b");
        }

        // Cutting other links does not affect this one.
        links.partition(&[2], &[0, 1]);
        stream.write_all(b"c").await?;
        stream.read_exact(&mut answer).await?;
        assert_eq!(&answer, b"c");
        Ok(())
    }
}
