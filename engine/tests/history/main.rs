//! Tests transfers of a shard's history between replicas.

mod joins;
mod refusals;
mod several;
mod shops;
