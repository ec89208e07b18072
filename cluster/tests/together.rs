//! Multi-node tests. They have their own binary, because competing with other tests for the CPU
//! would trigger elections.

mod common;
mod groups;
mod harness;
mod hostile;
mod lost_writes;
mod moves;
mod peers;
mod services;
mod snapshots;
mod tls;
