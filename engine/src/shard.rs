//! One shard on this node: its replicated [`state`], and the path of a decision from the [`proposer`] to [`apply`].

// Three things keep a decision from being applied to another state than the one it was made on: it names the decision before
// it (`apply`); its id names the leadership, term and node, in whose entries alone it counts (`machine`); and a customer that wakes
// waits for its earlier decisions (`pending`). With the last, simulations do not notice when only the first is missing, so
// `--bug sequence-number` removes both.

pub mod apply;
pub mod audiences;
pub mod awake;
pub mod buckets;
pub mod census;
pub mod checkpoint;
pub mod confirm;
pub mod context;
pub mod customer;
pub mod decision;
pub mod env;
pub mod filter;
pub mod indexes;
pub mod journal;
pub mod lag;
pub mod machine;
pub mod outlet;
pub mod pace;
pub mod pending;
pub mod proposer;
pub mod read;
pub mod read_backfill;
pub mod read_links;
mod read_marked;
pub(crate) mod read_pages;
pub mod read_stages;
pub mod read_traces;
pub mod read_visits;
pub mod receipt;
pub(crate) mod remembered;
pub mod retention;
pub mod send_log;
pub(crate) mod settle_ways;
pub mod state;
pub mod traces;
mod verify_history;
