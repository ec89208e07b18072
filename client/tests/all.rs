//! The SDK and the commands against servers that fail on purpose. One binary, so that those servers are compiled once.

mod cluster_commands;
mod cluster_sending;
mod command_lines;
mod commands;
mod sending;
mod world;
