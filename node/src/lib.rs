//! The Sojourn server, which combines the rules, replication and the network API.

pub mod access;
mod alerts;
pub mod api;
pub mod audit;
mod backup;
mod batches;
mod bootstrap;
pub mod catalogue;
pub mod cli;
mod coalescing;
pub mod config;
mod connections;
pub mod context;
mod dashboards;
pub mod errors;
pub mod folder;
pub mod forward;
mod grpc;
pub mod health;
pub mod http;
pub mod identity;
pub mod limits;
pub mod linking;
pub mod listeners;
pub mod membership;
pub mod metrics;
pub mod node;
mod node_error;
pub mod notify;
pub mod people;

pub mod privacy;
pub mod secrets;
mod service;
mod service_manager;
mod watchdogs;
mod workspaces;
