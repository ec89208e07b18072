//! The harness for end-to-end tests, chaos runs and simulations.
//!
//! It runs real servers ([`process`]) and clusters ([`cluster`]) with network [`links`] that can be
//! cut. It also provides a [`load`] generator, receivers for webhooks ([`hook`]) and [`mail`], an
//! independent model of the loan journey ([`oracle`]), checkers of [`invariants`], and an auditor
//! of shard [`owners`].
//!
//! These treat a node as an operator does: as a binary with ports and a data directory. Only the
//! [`simulation`] runs the cluster and engine crates in process, with simulated disks and a
//! simulated network.

pub mod binary;
pub mod chance;
pub mod chaos;
pub mod cli;
pub mod cluster;
pub mod data;
pub mod faults;
pub mod history;
pub mod hook;
pub mod http;
pub mod incident;
pub mod invariants;
pub mod links;
pub mod load;
pub mod loan;
pub mod mail;
pub mod migration;
pub mod oracle;
pub mod owners;
pub mod process;
pub mod raw;
pub mod restore;
pub mod scale;
pub mod simulation;
pub mod skip;
pub mod upgrade;
pub mod wait;
pub mod whole;
