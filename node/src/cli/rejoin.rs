//! Restarts a node that the cluster has removed, so that it joins under a new ID.

use sojourn_node_runtime::config::Config;
use sojourn_node_runtime::folder::removed;
use sojourn_node_runtime::logging::print_error;
use sojourn_node_runtime::node_error::NodeError;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

/// Replaces the process if `error` is a removal and `cluster.rejoin` is set, and otherwise returns.
pub(super) fn restart_if_removed(config: &Config, error: &NodeError) {
    if !config.cluster.rejoin || !error.is_removal() {
        return;
    }
    if config.cluster.join.is_empty() {
        return print_error("cluster.rejoin needs the address of another node in cluster.join");
    }
    if let Err(error) = removed::request_rejoin(&config.data.dir, &[]) {
        return print_error(&format!("cannot set the removed node's data aside: {error}"));
    }
    tracing::warn!("the cluster has removed this node; restarting to rejoin under a new ID");
    restart();
}

/// Replaces the process with a new start of the same command. Returns only if that fails.
///
/// A new program image guarantees that nothing of the old node still writes to the directory. The
/// process ID stays the same, so a service manager sees no failure.
pub(super) fn restart() {
    let mut args = std::env::args_os();
    let called_as = PathBuf::from(args.next().unwrap_or_default());
    // An upgrade may have replaced the file that this process was started from.
    let program = std::env::current_exe().ok().filter(|path| path.exists());
    let error = Command::new(program.unwrap_or(called_as)).args(args).exec();
    print_error(&format!("cannot restart: {error}; start the node again to rejoin"));
}
