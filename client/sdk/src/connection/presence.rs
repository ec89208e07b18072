//! Checks that a node is still alive during a long call, because a suspended process or a network
//! partition does not close the connection.
//!
//! The check is an RPC. HTTP/2 pings would be cheaper, but by default servers and proxies close a
//! connection that sends more than one every five minutes (gRFC A8, `too_many_pings`).

use crate::connection::transport::Channel;
use sojourn_proto::v1::{self, cluster_client::ClusterClient};
use sojourn_types::Error;
use sojourn_types::internal::root_cause;
use std::time::Duration;

/// The probe interval while a response is outstanding.
pub(crate) const CALL_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The probe interval during a watch.
pub(crate) const WATCH_PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout of a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Probes a node at this interval, and returns once it stops responding.
pub(crate) async fn wait_until_unresponsive(channel: Channel, every: Duration) {
    loop {
        tokio::time::sleep(every).await;
        match tokio::time::timeout(PROBE_TIMEOUT, probe_for_unavailable_status(channel.clone()))
            .await
        {
            Ok(None) => {}
            // The node has no cluster yet, and is creating one.
            Ok(Some(status)) if Error::of_status(&status).cause() == "waiting" => {}
            Ok(Some(_)) | Err(_) => return,
        }
    }
}

/// Checks that a node responds. Any response other than `Unavailable` counts, even an error.
///
/// # Errors
/// Returns the reason that the node is unavailable.
pub(crate) async fn check_node_responds(channel: Channel) -> Result<(), String> {
    probe_for_unavailable_status(channel).await.map_or(Ok(()), |status| Err(root_cause(&status)))
}

async fn probe_for_unavailable_status(channel: Channel) -> Option<tonic::Status> {
    let answer = ClusterClient::new(channel).watch_topology(v1::WatchTopologyRequest {}).await;
    answer.err().filter(|status| status.code() == tonic::Code::Unavailable)
}
