//! One shard on this node: its replicated [`state`], and the path of a decision from the [`proposer`] to [`apply`].

// Three guards ensure that a decision is applied only to the state that it was made on. It names its predecessor (`apply`). Its ID
// names the leader and term whose entries may carry it (`machine`). And a customer that wakes waits for its earlier decisions
// (`pending`). The last guard masks the loss of the first in simulations, so `--bug sequence-number` removes both.

pub mod decision;
pub mod env;
mod leader;
mod queries;
pub mod receipt;
mod replica;

pub(crate) use leader::transition_counts;
pub use leader::{confirm, context, lag, outlet, pace, pending, proposer};
pub use queries::{
    census, filter, indexes, journal, read, read_backfill, read_links, read_stages, read_visits,
    scan,
};
pub(crate) use queries::{read_pages, remembered};
use replica::verify_history;
pub use replica::{
    apply, audiences, awake, buckets, checkpoint, customer, machine, retention, send_log, state,
    traces,
};
