//! Erases customers. `docs/decisions/0015-erasure.md` explains the design.
//!
//! One decision replaces a record with a [tombstone]. That decision names the record by its
//! [record ID] and is stored in history like any other, so lagging replicas and backups learn of
//! it. Each replica deletes the history before it. [`matcher`] decides which records and other data
//! are the person's, [`inspect`] follows their links, and [`addresses`] finds where their messages
//! went. [`mentions`] removes the customer from other customers' conflicts, and [`offline`] erases
//! them from a restore.
//!
//! [`mentions`]: crate::shard::replica::mentions
//! [tombstone]: crate::shard::replica::tombstone
//! [record ID]: crate::record_id::RecordId

pub mod addresses;
mod fields;
pub mod hook_events;
pub mod inactivity;
pub mod inspect;
pub mod late;
pub mod matcher;
pub mod offline;
pub mod old_rows;
pub mod quotes;
pub(crate) mod unconfirmed;
