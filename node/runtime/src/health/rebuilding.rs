//! Reports the nodes whose disks have lost entries that they had acknowledged.

use super::problems::{Kind, Problems, format_node_label};
use sojourn_proto::v1::HealthLevel::{Degraded, Notice};
use sojourn_proto::v1::NodeStatus;

pub(super) fn add_rebuild_problems(node: &NodeStatus, problems: &mut Problems) {
    if !node.reachable {
        return;
    }
    let lost =
        format!("the disk of {} lost entries that it had acknowledged", format_node_label(node));

    if node.replicas_rebuilding > 0 {
        problems.add(
            Kind::ReplicaRebuilding,
            Degraded,
            format!(
                "{lost}; its peers are rebuilding {} of its replicas",
                node.replicas_rebuilding
            ),
            "keep the other nodes running until this clears, then check its disk",
        );
    } else if node.replicas_rebuilt > 0 {
        problems.add(
            Kind::ReplicaRebuilt,
            Notice,
            format!("{lost}; its peers have rebuilt {} of its replicas", node.replicas_rebuilt),
            "check its disk; this notice ends when the node restarts",
        );
    }
}
