//! The handshake between two processes. Either they admit each other, or one is a stale copy and
//! stops.
//!
//! Both sides reach the same verdict, whichever one called.

use super::env::Env;
use super::{address_of, fetch_identity, peers_file};
use crate::membership::{join, level};
use crate::node_error::NodeError;
use crate::serve;
use parking_lot::Mutex;
use sojourn_cluster::transport::admission::Admission;
use sojourn_cluster::{NodeId, REBUILD_ADVICE};
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_proto::cluster::{self as wire, Introduction, KnownNode, PeersFile, Start};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

/// One run of a node on its data folder.
pub struct NodeProcess {
    /// The id of its cluster.
    pub cluster: String,
    /// Its node.
    pub node: NodeId,
    /// The folder, for messages.
    pub dir: PathBuf,
    /// The id of this start.
    pub start: u64,
    /// The processes that its transport has admitted.
    pub admission: Arc<Admission>,
}

/// This process, and those that it has met.
pub struct Introductions {
    pub(super) env: Arc<dyn Env>,
    /// The processes that were admitted.
    pub admission: Arc<Admission>,
    /// The id of this process.
    pub start: u64,
    pub(super) me: NodeId,
    pub(super) cluster: String,
    dir: PathBuf,
    started: Instant,
    /// Changed only while `writing` is held.
    pub(super) file: Mutex<PeersFile>,
    writing: tokio::sync::Mutex<()>,
    pub(super) seen: Mutex<PeerFindings>,
    /// Wakes the search when there is a new node or address to try.
    pub(super) news: Notify,
    refusal: watch::Sender<Option<Refusal>>,
}

/// Why this process must stop.
#[derive(Clone)]
struct Refusal {
    why: String,
    /// If the folder is an older copy, the peer address of the node that has seen a later state.
    witness: Option<String>,
}

/// What this process has learnt since its start.
#[derive(Default)]
pub(super) struct PeerFindings {
    /// The addresses at which this process has met each node.
    pub met: BTreeMap<NodeId, String>,
    /// The addresses that peers have reported for each node.
    pub hints: BTreeMap<NodeId, String>,
    /// Nodes that have stopped answering since.
    pub lost: BTreeSet<NodeId>,
    pub removed: BTreeSet<NodeId>,
    /// A node of another cluster that expects one of its members at this address, and when it last
    /// called.
    pub claimed: Option<(Introduction, Instant)>,
    /// Addresses of `cluster.join` at which another cluster answers, with its id.
    pub foreign: BTreeMap<String, String>,
}

fn last_known_start(known: &[KnownNode], node: NodeId) -> Option<&Start> {
    known.iter().find(|known| known.node == node)?.start.as_ref()
}

fn already_running_message(node: NodeId, address: &str) -> String {
    format!(
        "node {node} is already running at {address}, and this directory is a copy of its data; to test a copy, restore \
         it as a separate cluster: `sojourn restore COPY --data NEW`"
    )
}

impl Introductions {
    /// For a process whose start is the last one in `file`.
    pub fn new(process: NodeProcess, file: PeersFile, env: Arc<dyn Env>) -> Arc<Introductions> {
        Arc::new(Introductions {
            env,
            admission: process.admission,
            start: process.start,
            me: process.node,
            cluster: process.cluster,
            dir: process.dir,
            started: Instant::now(),
            file: Mutex::new(file),
            writing: tokio::sync::Mutex::default(),
            seen: Mutex::default(),
            news: Notify::new(),
            refusal: watch::Sender::new(None),
        })
    }

    /// Waits until this process is refused, for example as a stale copy.
    pub async fn wait_for_refusal(&self) -> NodeError {
        let mut refusals = self.refusal.subscribe();
        let refusal = refusals.wait_for(Option::is_some).await;
        match refusal.ok().and_then(|refusal| refusal.clone()) {
            Some(Refusal { why, witness: Some(witness) }) => NodeError::OlderCopy { why, witness },
            Some(Refusal { why, witness: None }) => {
                NodeError::from_refusal(why, NodeError::Refused)
            }
            None => NodeError::Refused(String::new()),
        }
    }

    /// Records a node's address from the catalog. An address at which it was met takes precedence,
    /// because the catalog cannot be updated until a majority has reconnected.
    pub fn set_catalog_address(&self, node: NodeId, address: String) {
        let seen = self.seen.lock();
        let address = seen.met.get(&node).cloned().unwrap_or(address);
        self.env.set_address(node, Some(address));
    }

    /// Marks a node as unreachable, so that the search looks for it.
    pub fn mark_unreachable(&self, node: NodeId) {
        if self.seen.lock().lost.insert(node) {
            self.news.notify_one();
        }
    }

    /// This process's introduction.
    pub(super) fn own_introduction(&self) -> Introduction {
        let file = self.file.lock();
        Introduction {
            cluster: self.cluster.clone(),
            node: self.me,
            starts: file.starts.clone(),
            known: file.known.clone(),
            uptime_ms: self.started.elapsed().as_millis() as u64,
            level: NEWEST_LEVEL,
            ..Introduction::default()
        }
    }

    /// Checks a process of this cluster, and its record of this one. Returns why it must stop, if
    /// only this side can tell.
    pub(super) async fn check_peer(&self, other: &Introduction) -> Option<String> {
        let start = other.starts.last()?;
        if start.id == self.start {
            return None;
        }
        // Tell it now, because it may be unable to open its catalog without the other nodes.
        if self.seen.lock().removed.contains(&other.node) {
            return Some(join::removal_message(other.node));
        }

        let own = self.own_introduction();
        let is_elder = other.uptime_ms > own.uptime_ms;
        if other.node == self.me {
            if is_elder {
                self.refuse_own_process(already_running_message(self.me, &start.peer), false).await;
            }
            return None;
        }

        if let Err(why) = level::check_level_supported(other.level, self.env.required_level()) {
            // Until the cluster has risen, older nodes may still be serving it. They are not
            // admitted, but a refusal would stop them.
            if self.env.reached_level() < OLDEST_LEVEL {
                return None;
            }
            tracing::warn!(
                node = other.node,
                peer = start.peer,
                "refused a node that does not support the cluster's feature level"
            );
            return Some(why);
        }

        let seen = last_known_start(&own.known, other.node);
        let twin = match seen {
            Some(seen) if seen.id != start.id && seen.peer != start.peer => {
                self.detect_duplicate_at(&seen.peer, other.node, start.id).await
            }
            _ => None,
        };
        let is_sound = twin.is_none()
            && seen.is_none_or(|seen| peers_file::includes_process_start(&other.starts, seen));

        match self.predict_refusal_by_peer(other, &own) {
            // Copies that meet each other first disagree with the live nodes about their starts.
            // The live nodes have run for longer, so they win.
            Some(refusal) if is_sound || is_elder => self.stop(refusal, false).await,
            None if is_sound => self.admit(other, start).await,
            _ => tracing::warn!(
                node = other.node,
                peer = start.peer,
                "refused a node that was started from a copied data directory"
            ),
        }
        twin
    }

    /// Why another process would refuse this one.
    fn predict_refusal_by_peer(&self, other: &Introduction, own: &Introduction) -> Option<Refusal> {
        if !other.refusal.is_empty() {
            return Some(Refusal { why: other.refusal.clone(), witness: None });
        }
        let seen = last_known_start(&other.known, self.me)?;
        if peers_file::includes_process_start(&own.starts, seen) {
            return None;
        }

        let witness = address_of(other).to_owned();
        let why = format!(
            "it is an older copy: node {} at {witness} has seen a later state of node {}, at {}. If the cluster is still \
             running, {REBUILD_ADVICE}. If only copies are left, create a new cluster from the newest: \
             `sojourn restore COPY --data NEW`",
            other.node, self.me, seen.peer
        );
        Some(Refusal { why, witness: Some(witness) })
    }

    /// The refusal for a process of `node`, if another one answers at this address.
    pub(super) async fn detect_duplicate_at(
        &self,
        address: &str,
        node: NodeId,
        start: u64,
    ) -> Option<String> {
        let there = fetch_identity(&*self.env.connect(address)?).await.ok()?;
        let is_twin =
            there.cluster == self.cluster && there.node == node && there.starts.last()?.id != start;
        is_twin.then(|| already_running_message(node, address))
    }

    async fn admit(&self, other: &Introduction, start: &Start) {
        let _writing = self.writing.lock().await;
        let mut file = self.file.lock().clone();
        let before = last_known_start(&file.known, other.node).cloned();
        // Another process may have been admitted during the check.
        let is_overtaken = before
            .as_ref()
            .is_some_and(|seen| !peers_file::includes_process_start(&other.starts, seen));
        if is_overtaken || self.refusal.borrow().is_some() {
            return;
        }
        file.known.retain(|known| known.node != other.node);
        file.known.push(KnownNode { node: other.node, start: Some(start.clone()) });
        // A peer's beat count is saved with this node's next beat.
        if before.is_none_or(|before| before.id != start.id) {
            self.write_peers_file(file.clone()).await;
        }
        *self.file.lock() = file;
        let mut seen = self.seen.lock();
        seen.lost.remove(&other.node);
        seen.met.insert(other.node, start.peer.clone());
        let hints =
            other.known.iter().filter_map(|known| Some((known.node, known.start.clone()?.peer)));
        seen.hints.extend(hints);
        self.env.admit(other.node, start.id, start.peer.clone());
    }

    /// Stops this process. With `forever`, no other may start on its folder.
    pub(super) async fn refuse_own_process(&self, why: String, forever: bool) {
        self.stop(Refusal { why, witness: None }, forever).await;
    }

    /// Stops this process and discards its start. Otherwise, restarting a copy often enough would
    /// evict the starts that expose it.
    async fn stop(&self, refusal: Refusal, forever: bool) {
        let _writing = self.writing.lock().await;
        if self.refusal.borrow().is_some() {
            return;
        }
        let why = format!("data directory {}: {}", self.dir.display(), refusal.why);
        let mut file = self.file.lock().clone();
        file.starts.pop();
        if forever {
            file.refusal.clone_from(&why);
        }
        self.write_peers_file(file).await;
        self.refusal.send_replace(Some(Refusal { why, ..refusal }));
    }

    /// Increments the beat count, so that even a copy taken while this process ran can be told from
    /// the original.
    pub(super) async fn record_heartbeat(&self) {
        let _writing = self.writing.lock().await;
        let mut file = self.file.lock().clone();
        if file.known.is_empty() || self.refusal.borrow().is_some() {
            return;
        }
        file.known.retain(|known| !self.seen.lock().removed.contains(&known.node));
        if let Some(own) = file.starts.last_mut() {
            own.beats += 1;
        }
        if self.write_peers_file(file.clone()).await {
            *self.file.lock() = file;
        }
    }

    /// Returns whether the write succeeded. The log is responsible for reporting disk failures and
    /// stopping the node.
    async fn write_peers_file(&self, file: PeersFile) -> bool {
        let written = self.env.write(file).await;
        if let Err(error) = &written {
            tracing::warn!(%error, "cannot write the peers file");
        }
        written.is_ok()
    }
}

#[derive(Clone)]
pub struct IdentityService(pub Arc<Introductions>);

impl IdentityService {
    async fn introduce(
        &self,
        request: Request<Introduction>,
    ) -> Result<Response<Introduction>, Status> {
        let this = self.0.clone();
        let other = request.into_inner();
        let mut refusal = None;
        if other.cluster == this.cluster {
            // Spawned so that a disconnecting caller cannot interrupt the file write.
            refusal =
                tokio::spawn(async move { this.check_peer(&other).await }).await.ok().flatten();
        } else if other.expected != 0 {
            this.seen.lock().claimed = Some((other, Instant::now()));
            this.news.notify_one();
        }
        Ok(Response::new(Introduction {
            refusal: refusal.unwrap_or_default(),
            ..self.0.own_introduction()
        }))
    }
}

serve! {
    impl wire::identity_server::Identity for IdentityService {
        fn introduce(Introduction) -> Introduction;
    }
}
