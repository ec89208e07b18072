//! A node without its network API: it decides, applies, keeps and acts.
//!
//! [`actors`] decide, [`shard`] is the replicated state and its owner, [`history`] what happened, [`catalog`] the journeys
//! and the cluster's own state, [`actions`] what is done in the world, [`convert`] the only place that sees stored or sent
//! types beside those of the rules. It does not know who calls it: the server around it is the crate `sojourn-node`.

pub mod actions;
pub mod actors;
pub mod backup;
pub mod bugs;
pub mod catalog;
pub mod clock;
pub mod convert;
pub mod disk;
pub mod history;
pub mod level;
pub mod limits;
pub mod shard;
