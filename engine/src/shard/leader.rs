//! What only a shard's owner does: proposing decisions, answering their callers and pacing its work.

pub mod confirm;
pub mod context;
pub mod lag;
pub mod outlet;
pub mod pace;
pub mod pending;
pub mod proposer;
pub(crate) mod transition_counts;
