//! Finds running nodes of releases that this one cannot share a cluster with.
//!
//! A rolling upgrade works only from the previous release, once its own upgrade has been finished.
//! An older cluster must stop all of its nodes first. These checks only ask questions, so a node
//! that fails one leaves its data directory and its peers as they were.

use super::{INTRODUCTION_TIMEOUT, fetch_identity, peers_file};
use crate::bootstrap::{SeedChannels, peer_config};
use crate::config::Config;
use crate::folder::Folder;
use crate::node_error::NodeError;
use sojourn_cluster::transport::dial::Dialer;
use sojourn_journey::feature::{NEWEST_LEVEL, OLDEST_LEVEL};
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::cluster::{JoinResponse, StatusRequest, StatusResponse};
use tonic::Code;
use tonic::transport::Channel;

/// The release whose own level is [`OLDEST_LEVEL`].
const PREVIOUS_RELEASE: &str = "0.6.0";

/// A running node of an earlier release.
pub(crate) struct OlderPeer {
    pub address: String,
    /// The highest feature level that it supports.
    supported: u32,
    /// The level of its cluster; `None` while it is starting.
    cluster_level: Option<u32>,
}

impl OlderPeer {
    /// Whether it reports that its cluster has reached [`OLDEST_LEVEL`].
    pub fn has_risen(&self) -> bool {
        self.cluster_level.is_some_and(|level| level >= OLDEST_LEVEL)
    }

    /// Why this version cannot run beside it, if that is so.
    fn conflict(&self) -> Option<String> {
        let address = &self.address;
        if self.supported < OLDEST_LEVEL {
            return Some(format!(
                "the node at {address} runs a release of Sojourn before {PREVIOUS_RELEASE}"
            ));
        }
        let level = self.cluster_level.filter(|level| *level < OLDEST_LEVEL)?;
        Some(format!("the cluster of the node at {address} is still at feature level {level}"))
    }
}

/// Checks that no running node keeps a folder from rising to [`OLDEST_LEVEL`]. Call it before
/// anything is written to the folder.
///
/// # Errors
/// Such a node runs at one of the addresses that the folder or the configuration names.
pub(crate) async fn check_before_opening(
    config: &Config,
    folder: &Folder,
    seeds: &SeedChannels,
) -> Result<(), NodeError> {
    if folder.level.reached_level() >= OLDEST_LEVEL {
        return Ok(());
    }

    let dialer = Dialer::new(&peer_config(config)).map_err(NodeError::Open)?;
    let mut channels = seeds.clone();
    for address in peers_file::addresses(&peers_file::read(&folder.dir)) {
        channels.extend(dialer.channel_to(&address).ok().map(|channel| (address, channel)));
    }
    refuse_conflicts(&find(&channels, Some(&folder.cluster)).await)
}

/// Checks the cluster of the seeds before it is asked to add this node.
///
/// # Errors
/// This version cannot run in that cluster.
pub(super) async fn check_before_joining(seeds: &SeedChannels) -> Result<(), NodeError> {
    refuse_conflicts(&find(seeds, None).await)
}

/// Checks the cluster that has added this node, whose seeds may have been starting when
/// [`check_before_joining`] asked them.
///
/// # Errors
/// This version cannot run in that cluster.
pub(super) fn check_join_response(response: &JoinResponse) -> Result<(), NodeError> {
    match response.level {
        OLDEST_LEVEL.. => Ok(()),
        _ => Err(refusal(&format!("the cluster is below feature level {OLDEST_LEVEL}"))),
    }
}

fn refuse_conflicts(peers: &[OlderPeer]) -> Result<(), NodeError> {
    match peers.iter().find_map(OlderPeer::conflict) {
        Some(conflict) => Err(refusal(&conflict)),
        None => Ok(()),
    }
}

fn refusal(conflict: &str) -> NodeError {
    NodeError::Other(format!(
        "cannot start, because {conflict}; no data has been changed. Either upgrade every node to \
         {PREVIOUS_RELEASE} and run `sojourn cluster upgrade --finish` first, or stop all nodes and \
         then start them with this version; see \
         `sojourn docs production/upgrading#from-a-release-before-060`"
    ))
}

/// The nodes of earlier releases that answer on these channels. With a `cluster`, only its nodes
/// count.
pub(crate) async fn find(channels: &[(String, Channel)], cluster: Option<&str>) -> Vec<OlderPeer> {
    let asked = channels.iter().map(|(address, channel)| ask(address, channel, cluster));
    futures::future::join_all(asked).await.into_iter().flatten().collect()
}

async fn ask(address: &str, channel: &Channel, cluster: Option<&str>) -> Option<OlderPeer> {
    let (supported, status) = match fetch_identity(channel).await {
        Ok(other) => {
            let is_foreign = cluster.is_some_and(|cluster| cluster != other.cluster);
            // A node without a cluster would take a status request for a sign that one exists.
            if other.cluster.is_empty() || is_foreign || other.level >= NEWEST_LEVEL {
                return None;
            }
            (other.level, fetch_status(channel, &other.cluster).await)
        }
        // Releases before level 7 have no introductions.
        Err(status) if status.code() == Code::Unimplemented => {
            let status = fetch_status(channel, cluster?).await?;
            (status.events, Some(status))
        }
        Err(_) => return None,
    };
    let cluster_level = status.map(|status| status.cluster_level);
    Some(OlderPeer { address: address.to_owned(), supported, cluster_level })
}

async fn fetch_status(channel: &Channel, cluster: &str) -> Option<StatusResponse> {
    let request =
        StatusRequest { cluster: cluster.to_owned(), level: NEWEST_LEVEL, ..Default::default() };
    let mut client = NodesClient::new(channel.clone());
    let response = tokio::time::timeout(INTRODUCTION_TIMEOUT, client.status(request)).await;
    Some(response.ok()?.ok()?.into_inner())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conflict(supported: u32, cluster_level: Option<u32>) -> Option<String> {
        OlderPeer { address: "a:7412".to_owned(), supported, cluster_level }.conflict()
    }

    #[test]
    fn only_the_previous_release_with_a_finished_upgrade_may_run_beside_this_one() {
        let too_old = OLDEST_LEVEL - 1;
        assert_eq!(conflict(OLDEST_LEVEL, Some(OLDEST_LEVEL)), None);
        assert!(conflict(OLDEST_LEVEL, Some(too_old)).unwrap().contains("is still at"));
        assert!(conflict(too_old, Some(too_old)).unwrap().contains("runs a release"));
    }

    #[test]
    fn a_starting_peer_is_judged_by_its_release() {
        assert_eq!(conflict(OLDEST_LEVEL, None), None);
        assert!(conflict(0, None).unwrap().contains("runs a release"));
    }
}
