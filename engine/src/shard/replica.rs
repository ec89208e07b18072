//! The state that every replica holds, and how it is applied, packed and checkpointed.

pub mod apply;
pub mod audiences;
pub mod awake;
pub mod batch_list;
pub mod buckets;
pub mod checkpoint;
pub mod consent_changes;
pub mod customer;
pub mod link_record;
pub mod machine;
pub mod mentions;
mod opened;
pub(crate) mod purge;
pub(crate) mod restoring;
pub mod results;
pub mod retention;
pub mod send_log;
pub mod state;
pub mod tombstone;
pub mod traces;
pub(crate) mod trim;
mod unmatched;
pub(super) mod verify_history;
