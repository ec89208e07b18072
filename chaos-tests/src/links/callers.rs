//! Finds the node that opened a connection, through `/proc`.
//!
//! Reading `/proc/net/tcp` takes tens of milliseconds, so all the connections that are waiting share
//! one reading. With one each, a busy machine would fall behind for good: nodes would time out and
//! reconnect faster than their connections could be identified.

use anyhow::Result;
use std::collections::{BTreeMap, HashMap};
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;
use tokio::net::TcpStream;

/// A reading can skip rows while other sockets close, and an unidentified connection cannot be cut.
const MAX_READINGS: u32 = 3;

/// Each node's process ID, by the node's index.
type Processes = BTreeMap<usize, u32>;

/// A socket's local and remote addresses.
type Endpoints = (SocketAddr, SocketAddr);

#[derive(Default)]
pub(super) struct Callers {
    processes: Mutex<Processes>,
    latest: tokio::sync::Mutex<Reading>,
}

/// The machine's TCP sockets, and the nodes that own them.
#[derive(Default)]
struct Reading {
    started: Option<Instant>,
    inodes: HashMap<Endpoints, u64>,
    nodes_by_inode: HashMap<u64, usize>,
}

impl Callers {
    pub fn register(&self, place: usize, process: u32) {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner).insert(place, process);
    }

    /// The index of the node that opened an accepted connection; `None` for any other process.
    pub async fn identify(&self, stream: &TcpStream) -> Result<Option<usize>> {
        let endpoints = (stream.peer_addr()?, stream.local_addr()?);
        for _ in 0..MAX_READINGS {
            let asked = Instant::now();
            let mut latest = self.latest.lock().await;
            if latest.started.is_none_or(|started| started <= asked) {
                *latest = self.read().await?;
            }
            if let Some(inode) = latest.inodes.get(&endpoints) {
                return Ok(latest.nodes_by_inode.get(inode).copied());
            }
        }
        Ok(None)
    }

    async fn read(&self) -> Result<Reading> {
        let started = Some(Instant::now());
        let processes = self.processes.lock().unwrap_or_else(PoisonError::into_inner).clone();

        tokio::task::spawn_blocking(move || {
            let table = std::fs::read_to_string("/proc/net/tcp")?;
            let inodes = table.lines().filter_map(parse_socket).collect();

            let mut nodes_by_inode = HashMap::new();
            for (place, process) in processes {
                nodes_by_inode.extend(socket_inodes(process).map(|inode| (inode, place)));
            }
            Ok(Reading { started, inodes, nodes_by_inode })
        })
        .await?
    }
}

/// Reads the addresses and the inode in a row of `/proc/net/tcp`.
fn parse_socket(row: &str) -> Option<(Endpoints, u64)> {
    let mut fields = row.split_whitespace().skip(1);
    let local = parse_address(fields.next()?)?;
    let remote = parse_address(fields.next()?)?;
    let inode = fields.nth(6)?.parse().ok()?;
    Some(((local, remote), inode))
}

fn parse_address(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.split_once(':')?;
    // The kernel prints the host as a native-endian integer.
    let host = u32::from_str_radix(host, 16).ok()?.to_ne_bytes();
    let port = u16::from_str_radix(port, 16).ok()?;
    Some(SocketAddrV4::new(host.into(), port).into())
}

/// The inodes of a process's sockets. The process may have exited, or may close some meanwhile.
fn socket_inodes(process: u32) -> impl Iterator<Item = u64> {
    let descriptors = std::fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten();
    descriptors.filter_map(|entry| {
        let target = std::fs::read_link(entry.ok()?.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
    })
}
