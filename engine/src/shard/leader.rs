//! The parts of a shard that run only on its owner: proposing decisions, replying to callers and
//! limiting load.

pub mod confirm;
pub mod context;
pub mod lag;
pub mod listings;
pub mod merges;
pub mod outlet;
pub mod pace;
pub mod pending;
pub mod proposer;
pub(crate) mod transition_counts;
