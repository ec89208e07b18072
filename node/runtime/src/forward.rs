//! Forwards requests one hop to the owner, over [`connections`] to the other nodes. Signals wait in
//! a [`queue`] and travel on a `stream`. All other requests are unary calls ([`context`],
//! [`to_owner`]).
//!
//! Ownership information is only a hint. A node rejects requests for shards that it does not own,
//! and a forwarded request is never forwarded again.

pub mod connections;
pub mod context;
pub(crate) mod erased;
pub mod late_routes;
pub mod own_signals;
pub mod queue;
mod stream;
pub mod to_owner;
