//! The Sojourn SDK. Applications use it through `sojourn-client`, which has an example.
//!
//! `client.rs` has the behaviour that all calls share, and `connection` reaches the nodes. Each
//! other module adds the methods for one subject to [`Client`].

#![warn(missing_docs)]

mod access;
mod audiences;
mod client;
mod cluster;
mod connection;
mod customers;
mod executions;
mod imports;
mod insight;
mod journeys;
mod messaging;
mod privacy;
mod signals;

pub use access::TokenLifetime;
pub use client::{Builder, Client, DEADLINE, DEADLINE_MAX, Pending};
pub use cluster::upgrade::{CheckResult, UpgradeCheck, UpgradeReport, feature_level};
pub use cluster::{ClusterChange, Control};
pub use connection::credentials;
pub use executions::batches::BatchSpec;
pub use executions::unmatched::UnmatchedFilter;
pub use executions::worker::Worker;
pub use executions::{Command, ExecutionRef, Filter, Read, Watched};
pub use insight::paths::Paths;
pub use journeys::Deactivation;
pub use journeys::secrets::SecretScope;
pub use messaging::sending::SendingScope;
pub use messaging::transactional::Message;
pub use privacy::EraseOptions;
/// The protobuf messages of the public services, which queries return.
pub use sojourn_proto::v1 as wire;
pub use sojourn_types::{
    Code, Error, FATES, Fate, History, Identifier, Outcome, Part, Position, Receipt, Signal,
    Violation,
};

/// The former name of [`ClusterChange`].
#[deprecated(note = "renamed to `ClusterChange`")]
pub type Wish = ClusterChange;

/// Items that the CLI and the server share with the SDK. They may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::cluster::upgrade::{format_id_list, outdated_cluster_advice};
    pub use crate::connection::nodes::Address;
    pub use crate::connection::topology::{place, slice};
    pub use crate::connection::transport::socket::SocketPath;
    pub use crate::connection::transport::{Authorizer, Channel, Transport, private_key_file};
    pub use crate::signals::ordering::identity_settings;
    pub use sojourn_types::internal::{kind_of, no_break_space, strongest};
}
