//! One shard on this node: its replicated [`state`], and the path of a decision from the
//! [`proposer`] to [`apply`].

// Three checks ensure that a decision is applied only to the state that it was made on. First, it
// names the customer's previous decision (`apply`). Second, it is valid only in a log entry from
// the leader and term in its ID (`machine`). Third, a customer is not reloaded while it has pending
// decisions (`pending`). The third check would hide the removal of the first in simulations, so
// `--bug sequence-number` disables both.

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
