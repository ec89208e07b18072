//! Multi-node tests. They have their own binary, because competing with other tests for the CPU would trigger elections.

mod common;
mod groups;
mod hostile;
mod moves;
mod peers;
mod services;
mod several;
mod snapshots;
mod tls;
