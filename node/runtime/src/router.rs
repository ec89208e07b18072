//! Finds the customer of a request when identifiers are linked: routes [`signals`], follows
//! pointers for other calls ([`follow()`]), and carries the steps of merges between nodes
//! ([`peer`]). The protocol is in [`sojourn_engine::linking`].

mod follow;
pub mod peer;
pub mod signals;

pub use follow::{RecordLocation, follow, is_redirect, merging_status, moved_status};
