//! The supervision tree: [`node`] → [`shard`] → [`customer`] → [`execution`].

pub mod active_customers;
pub mod customer;
pub mod execution;
pub mod node;
pub mod shard;
