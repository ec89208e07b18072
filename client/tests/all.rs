//! Tests the SDK and the CLI against fault-injecting mock servers. The tests share one binary, so
//! the mocks are compiled once.

mod cluster_commands;
mod cluster_sending;
mod command_lines;
mod commands;
mod old_clusters;
mod sending;
mod world;
