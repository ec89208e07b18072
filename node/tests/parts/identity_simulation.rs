//! Seeded simulations of node identity: nodes restart, change addresses and lose disks, and copies
//! of their folders are started. There must be one cluster, whose nodes find each other and never
//! admit a copy.
//!
//! `SOJOURN_SEEDS=1..2001` runs other seeds. The simulations change the catalog directly, without
//! Raft.

mod process;

use process::{Folder, Net, Process};
use sojourn_node_runtime::identity::founder::FoundingError;
use std::sync::Arc;
use std::time::Duration;

/// The time allowed for recovering from a fault. It spans several beats, so that an earlier copy is
/// recognised.
const RECOVERY_TIME: Duration = Duration::from_secs(25);

struct Simulation {
    net: Arc<Net>,
    nodes: Vec<Arc<Process>>,
    /// Their `--join`.
    seeds: Vec<String>,
    /// The folders of all nodes at earlier times.
    copies: Vec<Vec<Folder>>,
    /// The seed, and the faults so far.
    description: String,
}

impl Simulation {
    /// Every node is asked to begin the cluster.
    async fn create_cluster(seed: u64) -> Simulation {
        let net = Net::new(seed);
        let seeds: Vec<String> =
            (1..=3 + net.random_below(3)).map(|n| format!("first-{n}")).collect();
        let answers = futures::future::join_all(
            seeds.iter().map(|address| net.try_create_cluster(address, &seeds, 2_000)),
        )
        .await;
        assert!(answers.iter().flatten().count() <= 1, "seed {seed}: two clusters were created");
        let folder = Folder {
            cluster: "first".into(),
            listed: (1..).zip(seeds.iter().cloned().map(Some)).collect(),
            ..Folder::default()
        };
        let nodes = (1..)
            .zip(&seeds)
            .map(|(node, address)| {
                net.start(Folder { node, ..folder.clone() }, address, seeds.clone())
            })
            .collect();
        Simulation { net, nodes, seeds, copies: Vec::new(), description: format!("seed {seed}") }
    }

    fn random_below(&self, bound: usize) -> usize {
        self.net.random_below(bound as u64) as usize
    }

    fn new_address(&self) -> String {
        format!("host-{}", self.net.random_below(u64::MAX))
    }

    fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.address.clone()).collect()
    }

    async fn restart(&mut self, place: usize, address: String) {
        let folder = self.nodes[place].kill();
        self.net.wait_up_to(1_500).await;
        self.nodes[place] = self.net.start(folder, &address, self.seeds.clone());
    }

    async fn wait_and_assert_recovered(&mut self) {
        let before = self.nodes.iter().map(|node| node.folder.lock().clone());
        self.copies.push(before.collect());
        tokio::time::sleep(RECOVERY_TIME).await;
        for node in &self.nodes {
            assert!(
                node.is_running(),
                "{}: a sound node has stopped: {:?}",
                self.description,
                node.refusal.lock()
            );
        }
        for node in &self.nodes {
            for other in self.nodes.iter().filter(|other| other.start != node.start) {
                assert!(
                    node.can_reach(other),
                    "{}: {} has not found {}",
                    self.description,
                    node.address,
                    other.address
                );
                let id = other.folder.lock().node;
                node.folder.lock().listed.insert(id, Some(other.address.clone()));
            }
        }
    }

    async fn restart_random_nodes(&mut self) {
        self.description += ", restarts";
        let moves = self.random_below(self.nodes.len());
        for _ in 0..=self.random_below(6) {
            let place = self.random_below(self.nodes.len());
            let address =
                if place == moves { self.new_address() } else { self.nodes[place].address.clone() };
            self.restart(place, address).await;
            self.net.wait_up_to(500).await;
        }
    }

    /// Restarts all nodes at new addresses, some of which others had. `--join` names one of them.
    async fn change_addresses(&mut self) {
        self.description += ", new addresses";
        let mut free = self.addresses();
        for node in &self.nodes {
            node.kill();
            free.push(self.new_address());
        }
        let new: Vec<String> =
            self.nodes.iter().map(|_| free.swap_remove(self.random_below(free.len()))).collect();
        self.seeds = vec![new[self.random_below(new.len())].clone()];
        for (place, address) in new.into_iter().enumerate() {
            self.restart(place, address).await;
        }
    }

    /// Copies of some folders are started beside the cluster, or one in the place of its node.
    async fn start_nodes_from_copied_folders(&mut self) {
        let in_place = self.random_below(2) == 0;
        self.description += if in_place { ", a copy in place" } else { ", copies" };
        let folders = &self.copies[self.random_below(self.copies.len())];
        let place = self.random_below(self.nodes.len());
        let addresses: Vec<String> = if in_place {
            self.nodes[place].kill();
            vec![self.nodes[place].address.clone()]
        } else {
            (place..folders.len()).map(|_| self.new_address()).collect()
        };

        let seeds = [self.addresses(), addresses.clone()].concat();
        let copies: Vec<_> = folders[place..]
            .iter()
            .zip(&addresses)
            .map(|(folder, address)| self.net.start(folder.clone(), address, seeds.clone()))
            .collect();
        tokio::time::sleep(RECOVERY_TIME).await;

        for copy in copies {
            let admissions = self.net.admissions.lock();
            let admitted =
                self.nodes.iter().any(|node| admissions.contains(&(node.start, copy.start)));
            assert!(!admitted, "{}: a copy was admitted", self.description);
            assert!(!copy.is_running(), "{}: a copy still runs", self.description);
        }
        if in_place {
            self.restart(place, addresses[0].clone()).await;
        }
    }

    /// A node starts with `--bootstrap` on an empty folder, while the others run or before they do.
    /// Then it joins as a new node.
    async fn lose_disk(&mut self) {
        let alone = self.random_below(2) == 0;
        self.description += if alone { ", a disk lost in an outage" } else { ", a disk lost" };
        let lost = self.nodes.remove(self.random_below(self.nodes.len()));
        let old = lost.kill();
        if alone {
            self.nodes.iter().for_each(|node| drop(node.kill()));
        }

        let seeds = &self.seeds.clone()[..self.random_below(2)];
        let begins = !matches!(
            self.net.try_create_cluster(&lost.address, seeds, 1).await,
            Err(FoundingError::ClusterExists(_))
        );
        assert!(alone || !begins, "{}: a second cluster was created", self.description);

        if alone {
            let folder = Folder {
                cluster: "second".into(),
                node: 1,
                listed: [(1, Some(lost.address.clone()))].into(),
                ..Folder::default()
            };
            let second = self.net.start(folder, &lost.address, seeds.to_vec());
            for (place, address) in self.addresses().into_iter().enumerate() {
                self.restart(place, address).await;
            }
            tokio::time::sleep(RECOVERY_TIME).await;
            assert!(!second.is_running(), "{}: a second cluster still runs", self.description);
        }

        let node = old.listed.len() as u64 + 1;
        let change = [(old.node, None), (node, Some(lost.address.clone()))];
        let folder = Folder { node, peers: Default::default(), ..old };
        self.nodes.push(self.net.start(folder, &lost.address, self.seeds.clone()));
        for node in &self.nodes {
            node.folder.lock().listed.extend(change.clone());
        }
        // A node learns of its removal through the status RPC, which is not simulated.
        self.copies.clear();
    }
}

#[test]
fn after_faults_nodes_reconnect_as_one_cluster_and_reject_copied_data_directories() {
    let seeds = std::env::var("SOJOURN_SEEDS")
        .unwrap_or_else(|_| "1..13".into())
        .split_once("..")
        .and_then(|(from, to)| Some(from.parse::<u64>().ok()?..to.parse().ok()?));
    for seed in seeds.expect("SOJOURN_SEEDS is a range such as 1..2001") {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        #[cfg(tokio_unstable)]
        runtime.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
        let runtime = runtime.enable_time().start_paused(true).build();
        runtime.expect("a runtime").block_on(async {
            let mut world = Simulation::create_cluster(seed).await;
            world.wait_and_assert_recovered().await;
            for _ in 0..4 {
                match world.random_below(4) {
                    0 => world.restart_random_nodes().await,
                    1 => world.change_addresses().await,
                    2 => world.start_nodes_from_copied_folders().await,
                    _ => world.lose_disk().await,
                }
                world.wait_and_assert_recovered().await;
            }
        });
    }
}
