//! The Sojourn SDK. Applications use it through `sojourn-client`, which has an example.

#![warn(missing_docs)]

mod access;
mod alerts;
mod audience_definitions;
mod audiences;
mod audit;
mod backups;
mod batches;
mod broadcasts;
mod client;
mod cluster;
pub mod credentials;
mod customers;
mod dashboards;
mod days;
mod downloads;
mod email_setup;
mod endpoint_trials;
mod erasure_lists;
mod event_logs;
mod event_streams;
mod executions;
mod experiments;
mod exports;
mod history;
mod hook_events;
mod hooks;
mod integrations;
mod journeys;
mod linking;
mod login_tests;
mod logins;
mod members;
mod migrations;
mod nodes;
mod ordering;
mod paths;
mod people;
mod pictures;
mod presence;
mod privacy;
mod prove;
mod retention;
mod secrets;
mod sender;
mod sending;
mod signal_types;
mod suppressions;
mod tasks;
mod templates;
mod titles;
mod topology;
mod transport;
mod unmatched;
mod upgrade;
mod views;
mod weeks;
mod worker;
mod workspaces;

pub use access::TokenLifetime;
pub use batches::BatchSpec;
pub use client::{Builder, Client, DEADLINE, DEADLINE_MAX, Pending};
pub use cluster::{ClusterChange, Control};
pub use executions::{Command, ExecutionRef, Filter, Read, Watched};
pub use journeys::Deactivation;
pub use paths::Paths;
pub use privacy::EraseOptions;
pub use secrets::SecretScope;
pub use sending::SendingScope;
/// The protobuf messages of the public services, which queries return.
pub use sojourn_proto::v1 as wire;
pub use sojourn_types::{
    Code, Error, FATES, Fate, History, Identifier, Outcome, Part, Position, Receipt, Signal,
    Violation,
};
pub use unmatched::UnmatchedFilter;
pub use upgrade::{CheckResult, UpgradeCheck, UpgradeReport, feature_level};
pub use worker::Worker;

/// The former name of [`ClusterChange`].
#[deprecated(note = "renamed to `ClusterChange`")]
pub type Wish = ClusterChange;

/// Items that the CLI and the server share with the SDK. They may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::nodes::Address;
    pub use crate::ordering::identity_settings;
    pub use crate::topology::{place, slice};
    pub use crate::transport::socket::SocketPath;
    pub use crate::transport::{Authorizer, Channel, Transport, private_key_file};
    pub use crate::upgrade::listed;
    pub use sojourn_types::internal::{kind_of, no_break_space, strongest};
}
