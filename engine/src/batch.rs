//! Applies one operation to many executions, at most once each. `docs/decisions/0018-batches.md`
//! explains the design.
//!
//! 1. The catalog records the batch ([`crate::catalog::batches`]).
//! 2. The [`coordinator`] has each shard's [`owner`] commit a [`list`] of the executions in the
//!    batch's [`selection`].
//! 3. Each owner's `runner` sends a command to each listed execution, which the customer decides
//!    and [`mark`]s.
//! 4. The runner commits the results, and the coordinator ends the batch once every list has all of
//!    them.
//!
//! [`owner`]: crate::owner::batches
//! [`list`]: crate::shard::replica::batch_list

pub mod coordinator;
pub mod mark;
pub mod members;
pub mod once;
pub mod recipients;
pub mod restore;
pub mod selection;
pub(crate) mod withdrawal;
