//! One shard on this node: its replicated [`replica::state`], and the path of a decision from the
//! [`leader::proposer`] to [`replica::apply`].

// Three checks ensure that a decision is applied only to the state that it was made on. First, it
// names the customer's previous decision (`apply`). Second, it is valid only in a log entry from
// the leader and term in its ID (`machine`). Third, a customer is not reloaded while it has pending
// decisions (`pending`). The third check would hide the removal of the first in simulations, so
// `--bug sequence-number` disables both.

pub(crate) mod audit;
pub mod decision;
pub mod env;
pub mod leader;
pub mod queries;
pub mod receipt;
pub mod replica;
