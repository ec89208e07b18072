//! Tests transfers of a shard's history between replicas.

mod cluster;
mod fixtures;
mod joins;
mod refusals;
