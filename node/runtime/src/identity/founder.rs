//! Decides whether a node with a new data directory may create a cluster. It may not if there is
//! any sign of an existing one.

use super::env::Connection;
use super::{address_of, describe_failure, fetch_identity};
use parking_lot::Mutex;
use sojourn_proto::cluster::{self as wire, Introduction};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::Instant;
use tonic::Code;

/// How long a node listens before it creates a cluster. An existing cluster calls a missing member
/// four times a second, with a one-second connection timeout.
const CLUSTER_DISCOVERY_PERIOD: Duration = Duration::from_millis(1_500);

/// A process without a cluster.
pub struct Founder {
    /// Lets the process recognise itself among the seed addresses.
    id: u64,
    is_creating_cluster: AtomicBool,
    /// When a cluster last looked for a member here, and the peer address of the caller if it gave
    /// one.
    last_member_call: Mutex<(Option<Instant>, Option<String>)>,
    /// The end of the listening period.
    listen_until: Instant,
}

/// The reason why a cluster cannot be created.
pub enum FoundingError {
    /// A cluster already exists.
    ClusterExists(String),
    /// A cluster may already exist.
    ClusterMayExist(String),
}

impl Founder {
    /// Starts the listening period.
    pub fn new(id: u64) -> Founder {
        Founder {
            id,
            is_creating_cluster: AtomicBool::new(false),
            last_member_call: Mutex::default(),
            listen_until: Instant::now() + CLUSTER_DISCOVERY_PERIOD,
        }
    }

    /// A cluster has asked for the status of a member at this address.
    pub fn note_member_call(&self) {
        self.last_member_call.lock().0 = Some(Instant::now());
    }

    /// Each node declares its intent before it asks the others, so at most one of two concurrent
    /// attempts creates a cluster.
    ///
    /// # Errors
    /// There is a cluster, or may be one.
    pub async fn check_may_create_cluster(
        &self,
        seeds: &[(String, impl Connection)],
    ) -> Result<(), FoundingError> {
        tokio::time::sleep_until(self.listen_until).await;
        self.is_creating_cluster.store(true, Ordering::SeqCst);
        let found = self.check_no_cluster_exists(seeds).await;
        self.is_creating_cluster.store(found.is_ok(), Ordering::SeqCst);
        found
    }

    async fn check_no_cluster_exists(
        &self,
        seeds: &[(String, impl Connection)],
    ) -> Result<(), FoundingError> {
        let answers =
            futures::future::join_all(seeds.iter().map(|(_, channel)| fetch_identity(channel)))
                .await;

        let mut found = Ok(());
        for ((address, _), answer) in seeds.iter().zip(answers) {
            let why = match answer {
                Ok(other) if other.starts.last().is_some_and(|start| start.id == self.id) => {
                    continue;
                }
                Ok(other) if other.beginning => format!("{address} is creating one"),
                Ok(other) if other.cluster.is_empty() => continue,
                Ok(other) => format!("{address} belongs to cluster {}", other.cluster),
                Err(status) if status.code() == Code::Unimplemented => {
                    format!("{address} runs an earlier version")
                }
                Err(status) => {
                    found = Err(FoundingError::ClusterMayExist(format!(
                        "{address} is not responding, and may belong to a cluster ({})",
                        describe_failure(&status)
                    )));
                    continue;
                }
            };
            return Err(FoundingError::ClusterExists(why));
        }

        match &*self.last_member_call.lock() {
            (Some(at), from) if at.elapsed() < CLUSTER_DISCOVERY_PERIOD * 2 => {
                Err(FoundingError::ClusterExists(format!(
                    "a running cluster expects one of its nodes at this address; if this node has lost its disk, start it \
                 with --join {}",
                    from.as_deref().unwrap_or("and the peer address of another node")
                )))
            }
            _ => found,
        }
    }

    /// Answers a process that introduces itself.
    pub fn answer_introduction(&self, other: &Introduction) -> Introduction {
        if other.expected != 0 {
            *self.last_member_call.lock() =
                (Some(Instant::now()), Some(address_of(other).to_owned()));
        }
        Introduction {
            starts: vec![wire::Start { id: self.id, ..Default::default() }],
            beginning: self.is_creating_cluster.load(Ordering::SeqCst),
            ..Introduction::default()
        }
    }
}
