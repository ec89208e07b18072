//! Simulated processes: the node's own founder, introductions and search, on a simulated network
//! and disk.

use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_cluster::NodeId;
use sojourn_cluster::sim::Dice;
use sojourn_node_runtime::identity::env::{Connection, Env, Roster};
use sojourn_node_runtime::identity::founder::{Founder, FoundingError};
use sojourn_node_runtime::identity::introductions::{self, IdentityService, Introductions};
use sojourn_node_runtime::identity::peers_file::record_process_start;
use sojourn_node_runtime::identity::search::PeerSearch;
use sojourn_proto::cluster::identity_server::Identity;
use sojourn_proto::cluster::{Introduction, PeersFile};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Status};

/// A data folder.
#[derive(Clone, Default)]
pub struct Folder {
    pub cluster: String,
    pub node: NodeId,
    pub peers: PeersFile,
    /// The nodes of its catalog.
    pub listed: BTreeMap<NodeId, Option<String>>,
}

#[derive(Clone)]
enum Listener {
    New(Arc<Founder>),
    Member(Arc<Process>, Arc<Introductions>),
}

/// Delays every message and write, and loses some calls.
pub struct Net {
    dice: Mutex<Dice>,
    slowest_ms: u64,
    /// One in this many calls fails.
    fail_one_in: u64,
    listeners: Mutex<BTreeMap<String, Listener>>,
    /// Every admission, as the admitting and the admitted process.
    pub admissions: Mutex<Vec<(u64, u64)>>,
}

impl Net {
    pub fn new(seed: u64) -> Arc<Net> {
        let mut dice = Dice::new(seed);
        Arc::new(Net {
            slowest_ms: [2, 30, 200][dice.below(3) as usize],
            fail_one_in: [u64::MAX, 10][dice.below(2) as usize],
            dice: Mutex::new(dice),
            listeners: Mutex::default(),
            admissions: Mutex::default(),
        })
    }

    pub fn random_below(&self, bound: u64) -> u64 {
        self.dice.lock().below(bound)
    }

    pub async fn wait_up_to(&self, millis: u64) {
        tokio::time::sleep(Duration::from_millis(self.random_below(millis))).await;
    }

    fn listener(&self, address: &str) -> Option<Listener> {
        let listener = self.listeners.lock().get(address).cloned();
        listener
            .filter(|found| !matches!(found, Listener::Member(process, _) if !process.is_running()))
    }

    /// Starts a process on an empty folder, and asks it to create a cluster within the given number
    /// of milliseconds.
    pub async fn try_create_cluster(
        self: &Arc<Net>,
        address: &str,
        seeds: &[String],
        within: u64,
    ) -> Result<(), FoundingError> {
        let founder = Arc::new(Founder::new(self.random_below(u64::MAX)));
        self.listeners.lock().insert(address.to_owned(), Listener::New(founder.clone()));
        let seeds: Vec<_> =
            seeds.iter().map(|seed| (seed.clone(), Link(self.clone(), seed.clone()))).collect();
        self.wait_up_to(within).await;
        founder.check_may_create_cluster(&seeds).await
    }

    /// Starts a process with `--bootstrap`, and `seeds` for `--join`.
    pub fn start(
        self: &Arc<Net>,
        mut folder: Folder,
        address: &str,
        seeds: Vec<String>,
    ) -> Arc<Process> {
        let start = 1 + self.random_below(u64::MAX - 1);
        record_process_start(&mut folder.peers.starts, start, address.to_owned());
        let process = Arc::new(Process {
            net: self.clone(),
            start,
            address: address.to_owned(),
            folder: Mutex::new(folder.clone()),
            admitted: Mutex::default(),
            address_book: Mutex::default(),
            refusal: Mutex::default(),
            ended: CancellationToken::new(),
        });

        let own = introductions::NodeProcess {
            cluster: folder.cluster,
            node: folder.node,
            dir: "data".into(),
            start,
            admission: Arc::default(),
        };
        let introductions = Introductions::new(own, folder.peers, process.clone());
        self.listeners
            .lock()
            .insert(address.to_owned(), Listener::Member(process.clone(), introductions.clone()));

        let search =
            PeerSearch { introductions, seeds, bootstraps: true, catalog: Default::default() };
        tokio::spawn(process.clone().run(Arc::new(search)));
        process
    }
}

struct Link(Arc<Net>, String);

impl Connection for Link {
    fn introduce(&self, own: Introduction) -> BoxFuture<'_, Result<Introduction, Status>> {
        let Link(net, address) = self;
        let call = async move {
            net.wait_up_to(net.slowest_ms).await;
            let answer =
                match net.listener(address).filter(|_| net.random_below(net.fail_one_in) > 0)? {
                    Listener::New(founder) => founder.answer_introduction(&own),
                    Listener::Member(process, introductions) => {
                        let answer =
                            Identity::introduce(&IdentityService(introductions), Request::new(own))
                                .await;
                        answer.ok().filter(|_| process.is_running())?.into_inner()
                    }
                };
            net.wait_up_to(net.slowest_ms).await;
            (net.random_below(net.fail_one_in) > 0).then_some(answer)
        };
        Box::pin(async { call.await.ok_or_else(|| Status::unavailable("no connection")) })
    }
}

pub struct Process {
    net: Arc<Net>,
    pub start: u64,
    pub address: String,
    pub folder: Mutex<Folder>,
    pub refusal: Mutex<Option<String>>,
    admitted: Mutex<BTreeMap<NodeId, u64>>,
    address_book: Mutex<BTreeMap<NodeId, String>>,
    ended: CancellationToken,
}

impl Process {
    pub fn is_running(&self) -> bool {
        !self.ended.is_cancelled()
    }

    /// Returns what it leaves on its disk.
    pub fn kill(&self) -> Folder {
        self.ended.cancel();
        self.folder.lock().clone()
    }

    /// Whether its frames would reach `other`.
    pub fn can_reach(&self, other: &Process) -> bool {
        let node = other.folder.lock().node;
        self.admitted.lock().get(&node) == Some(&other.start)
            && self.address_book.lock().get(&node) == Some(&other.address)
    }

    /// In the order of `Node::start`.
    async fn run(self: Arc<Self>, search: Arc<PeerSearch>) {
        let work = async {
            search.probe_all_once().await;
            tokio::join!(search.clone().run(), async {
                self.net.wait_up_to(500).await;
                if search.set_catalog(self.clone()).await.is_ok() {
                    self.watch_peers(&search.introductions).await;
                }
            })
        };
        tokio::select! {
            biased;
            () = self.ended.cancelled() => {}
            refusal = search.introductions.wait_for_refusal() => *self.refusal.lock() = Some(refusal.to_string()),
            _ = work => {}
        }
        self.ended.cancel();
    }

    /// As `membership::peer_status` does.
    async fn watch_peers(&self, introductions: &Introductions) {
        loop {
            let Folder { cluster, node: me, .. } = self.folder.lock().clone();
            for (node, listed) in self.nodes() {
                let Some(listed) = listed.filter(|_| node != me) else {
                    continue;
                };
                introductions.set_catalog_address(node, listed);
                match self.net.listener(&self.address_book.lock()[&node]) {
                    Some(Listener::Member(other, _)) if other.has_identity(&cluster, node) => {
                        continue;
                    }
                    Some(Listener::New(founder)) => founder.note_member_call(),
                    _ => {}
                }
                introductions.mark_unreachable(node);
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    fn has_identity(&self, cluster: &str, node: NodeId) -> bool {
        let folder = self.folder.lock();
        folder.cluster == cluster && folder.node == node
    }
}

impl Env for Process {
    fn required_level(&self) -> u32 {
        sojourn_journey::feature::NEWEST_LEVEL
    }

    fn reached_level(&self) -> u32 {
        sojourn_journey::feature::NEWEST_LEVEL
    }

    fn connect(&self, address: &str) -> Option<Arc<dyn Connection>> {
        Some(Arc::new(Link(self.net.clone(), address.to_owned())))
    }

    fn write(&self, file: PeersFile) -> BoxFuture<'_, std::io::Result<()>> {
        Box::pin(async {
            self.net.wait_up_to(self.net.slowest_ms).await;
            if self.is_running() {
                self.folder.lock().peers = file;
            }
            Ok(())
        })
    }

    fn addresses(&self) -> BTreeMap<NodeId, String> {
        self.address_book.lock().clone()
    }

    fn set_address(&self, node: NodeId, address: Option<String>) {
        let mut book = self.address_book.lock();
        match address {
            Some(address) => book.insert(node, address),
            None => book.remove(&node),
        };
    }

    fn admit(&self, node: NodeId, start: u64, address: String) {
        self.admitted.lock().insert(node, start);
        self.set_address(node, Some(address));
        self.net.admissions.lock().push((self.start, start));
    }
}

impl Roster for Process {
    fn nodes(&self) -> BTreeMap<NodeId, Option<String>> {
        self.folder.lock().listed.clone()
    }

    fn is_unused(&self) -> bool {
        true
    }
}
