//! Calls the nodes on their peer ports. The peer certificate is the job's credential, so the chart
//! needs no token that could expire or be revoked.

use sojourn_cluster::transport::dial::{Dialer, describe_error_chain};
use sojourn_cluster::transport::peers::PeerConfig;
use sojourn_cluster::transport::tls::PeerTls;
use sojourn_proto::v1::cluster_client::ClusterClient;
use sojourn_proto::v1::setup_client::SetupClient;
use sojourn_proto::v1::wish::Wish;
use sojourn_proto::v1::{self, ClusterStatus};
use std::path::PathBuf;
use std::time::Duration;
use tonic::transport::Channel;
use tonic::{Code, Request};

/// The author of the job's membership changes.
const MEMBERSHIP_CHANGE_ACTOR: &str = "helm";
/// The pods that exist at every size.
const SEED_POD_COUNT: u32 = 3;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// Converts between the pods' numbers and their peer addresses.
pub(super) struct PodAddresses {
    pub stateful_set: String,
    /// The domain of the pods, with the peer port.
    pub domain: String,
}

impl PodAddresses {
    pub(super) fn address_of(&self, pod: u32) -> String {
        format!("{}-{pod}.{}", self.stateful_set, self.domain)
    }

    /// Returns `None` for an address outside the StatefulSet.
    pub(super) fn pod_ordinal_of(&self, address: &str) -> Option<u32> {
        let name = address.strip_suffix(self.domain.as_str())?.strip_suffix('.')?;
        name.strip_prefix(self.stateful_set.as_str())?.strip_prefix('-')?.parse().ok()
    }
}

pub(super) struct NodesClient {
    pub addresses: PodAddresses,
    pub certificate_dir: PathBuf,
}

impl NodesClient {
    /// Returns the status as the catalog's owner sees it, or else as another node does.
    pub(super) async fn status(&self) -> Result<ClusterStatus, String> {
        let mut fallback = Err(String::new());
        for pod in 0..SEED_POD_COUNT {
            let seen = self.status_at(&self.addresses.address_of(pod)).await;
            if let Ok(seen) = &seen
                && let Ok(owner) = catalog_owner_address(seen)
                && let Ok(status) = self.status_at(owner).await
            {
                return Ok(status);
            }
            fallback = fallback.or(seen);
        }
        fallback
    }

    async fn status_at(&self, address: &str) -> Result<ClusterStatus, String> {
        let mut client = ClusterClient::new(self.connect(address)?);
        match client.get_status(with_timeout(v1::GetClusterStatusRequest {})).await {
            Ok(response) => Ok(response.into_inner()),
            Err(error) => Err(format!("cannot get the status from {address}: {}", error.message())),
        }
    }

    pub(super) async fn create_cluster(&self) -> Result<(), String> {
        let address = self.addresses.address_of(0);
        let mut client = SetupClient::new(self.connect(&address)?);
        let created = client.init(with_timeout(v1::InitRequest::default())).await;
        created.map(drop).map_err(|error| match error.code() {
            // Only a node without a cluster accepts this call on its peer port.
            Code::Unimplemented => format!("{address} has a cluster, and is still starting"),
            _ => format!("{address}: {}", error.message()),
        })
    }

    /// Returns the change's ID. Fails if the layout has changed since `status`.
    pub(super) async fn start_membership_change(
        &self,
        status: &ClusterStatus,
        wishes: Vec<Wish>,
        target: u32,
    ) -> Result<Option<String>, String> {
        let request = v1::ApplyRequest {
            wishes: wishes.into_iter().map(|wish| v1::Wish { wish: Some(wish) }).collect(),
            actor: MEMBERSHIP_CHANGE_ACTOR.to_owned(),
            reason: format!("scaling to {target} pods"),
            expected_layout: status.layout,
        };
        let mut client = ClusterClient::new(self.connect(catalog_owner_address(status)?)?);
        match client.apply(with_timeout(request)).await {
            Ok(response) => Ok(response.into_inner().change.map(|change| change.id)),
            Err(error) => Err(format!("cannot change the nodes: {}", error.message())),
        }
    }

    pub(super) async fn cancel_membership_change(
        &self,
        status: &ClusterStatus,
        id: String,
        target: u32,
    ) -> Result<(), String> {
        let request = v1::ControlRequest {
            id,
            kind: v1::ControlKind::Cancel.into(),
            actor: MEMBERSHIP_CHANGE_ACTOR.to_owned(),
            reason: format!("scaling to {target} pods instead"),
        };
        let mut client = ClusterClient::new(self.connect(catalog_owner_address(status)?)?);
        let cancelled = client.control(with_timeout(request)).await;
        cancelled.map(drop).map_err(|error| format!("cannot cancel the drain: {}", error.message()))
    }

    /// Reads the certificate for each call, because cert-manager may issue it after the job starts.
    fn connect(&self, address: &str) -> Result<Channel, String> {
        let tls = PeerTls {
            cert: self.certificate_dir.join("tls.crt"),
            key: self.certificate_dir.join("tls.key"),
            ca: self.certificate_dir.join("ca.crt"),
        };
        let config = PeerConfig { tls: Some(tls), allows_plain: false, ..PeerConfig::default() };
        let dialer = Dialer::new(&config).map_err(|error| describe_error_chain(&error))?;
        dialer.channel_to(address).map_err(|error| error.to_string())
    }
}

fn catalog_owner_address(status: &ClusterStatus) -> Result<&str, &'static str> {
    let mut nodes = status.nodes.iter().filter_map(|node| node.info.as_ref());
    let owner = nodes.find(|node| node.id == status.catalog_owner);
    owner.map(|node| node.peer.as_str()).ok_or("the catalog has no owner")
}

fn with_timeout<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(REQUEST_TIMEOUT);
    request
}
