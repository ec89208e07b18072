//! What the tests that try to break Sojourn are made of: real processes that are really killed ([`process`]) and make up a
//! cluster ([`cluster`]) whose links can be cut ([`links`]), a model of the loan journey that shares no code with the rules
//! ([`oracle`]), a receiver of webhooks ([`hook`]) and one of e-mail ([`mail`]), load that keeps books ([`load`]), one checker per promise
//! ([`invariants`]), and an auditor of who owns what ([`owners`]).
//!
//! All this knows nothing of the node's insides: it sees a binary, its ports and its data folder, as an operator does. Only
//! the simulated worlds ([`simulation`]) use libraries: that of the layer below, whose disks and wires they replace, and the
//! node's, whose shards live in them.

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
pub mod upgrade;
pub mod wait;
pub mod whole;
