//! The gRPC services. Each validates and converts a request, calls the engine, and converts the result.

mod access;
mod alerts;
mod audiences;
mod audit;
pub mod backups;
mod batches;
mod catalogue;
pub mod cluster;
pub mod common;
pub mod customers;
mod dashboards;
mod dispatch;
pub mod executions;
mod experiments;
mod exports;
pub mod hooks;
mod integrations;
pub mod journeys;
pub mod linking;
pub(crate) mod migrations;
pub mod paths;
mod people;
mod privacy;
mod setup;
pub mod signals;
pub mod suppressions;
mod table;
mod tasks;
mod templates;
mod views;
mod workers;
mod workspaces;

pub(crate) use access::state::enable as enable_access;
pub use common::key::{cluster_key, keep_cluster_key};
pub use journeys::endpoints::disable_gone;
pub use table::{RULES, routes as services};
