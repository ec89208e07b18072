//! Reaches a cluster: credentials, connections, and the nodes that own each shard.

pub mod credentials;
pub(crate) mod nodes;
pub(crate) mod presence;
pub(crate) mod topology;
pub(crate) mod transport;
