//! Makes decisions on a shard's owner. The supervision tree is [`node`] → [`shard`] →
//! [`execution`]. The [`decision_loop`] takes each request to its customer, which asks the actors
//! of the affected executions.

pub mod active_customers;
mod arrivals;
mod customer;
pub mod decision_loop;
pub mod execution;
pub mod node;
mod reloads;
pub mod session;
pub mod shard;
