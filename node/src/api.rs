//! The paths at which earlier releases had the gRPC services. New code uses the crates that hold
//! them.

pub use sojourn_node_admin::backups::service as backups;
pub use sojourn_node_admin::cluster;
pub use sojourn_node_insight::paths;
pub use sojourn_node_intake::{hooks, signals};
pub use sojourn_node_journeys::{customers, executions, journeys, linking};
pub use sojourn_node_messaging::suppressions;
pub use sojourn_node_runtime::cluster_key::{create_key_when_supported, ensure_cluster_key};

/// Helpers that several services use.
pub mod common {
    pub use sojourn_node_runtime::fields;
}
