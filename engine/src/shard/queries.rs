//! Reads of a shard's committed state and history, with their indexes and caches.

pub mod census;
pub mod filter;
pub mod indexes;
pub mod journal;
pub(crate) mod old_ids;
pub mod read;
pub mod read_backfill;
pub mod read_links;
pub(crate) mod read_pages;
pub mod read_stages;
pub mod read_visits;
pub(crate) mod remembered;
pub mod scan;
pub mod subscribers;
