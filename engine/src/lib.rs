//! A node without its network API: it makes and applies decisions, stores them and runs actions.
//!
//! [`actors`] decide each [`request`], [`shard`] holds the replicated state, and [`actions`]
//! performs side effects. [`owner`] connects the three. [`history`] stores past decisions,
//! [`catalog`] stores journeys and cluster state, and [`convert`] translates between protobuf types
//! and those of the rules. The `sojourn-node` crate builds the server around this one.
//!
//! Each module imports only those below it, apart from the exceptions that its test lists.
//! `ARCHITECTURE.md` gives their order.

pub mod access;
pub mod accounts;
pub mod actions;
pub mod actors;
pub mod audience;
pub mod audit;
pub mod backup;
pub mod batch;
pub mod bugs;
pub mod catalog;
pub mod clock;
pub mod convert;
pub mod decision_id;
pub mod disk;
pub mod erasure;
pub mod event_stream;
pub mod expiry;
pub mod export;
pub mod hashing;
pub mod history;
pub mod journal;
pub mod limits;
pub mod linking;
pub mod messages;
pub mod owner;
pub mod panics;
pub mod past;
pub mod quota;
mod recently;
pub mod record_id;
pub mod request;
pub mod results;
pub mod secrets;
pub mod shard;
pub mod spans;
pub mod table;
mod wire;
