//! The Sojourn server: starts the runtime with every feature, and implements the server's commands.

pub mod cli;
mod console;
mod features;
pub mod node;
