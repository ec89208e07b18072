//! The rules for who can reach a node. A cluster requires credentials, and beyond loopback clients
//! and nodes need TLS, unless the configuration explicitly waives that.
//!
//! A guarded cluster's node does not start without TLS. An open cluster's only warns, because it has
//! no credentials to protect.

use crate::config::{Config, Listen};
use crate::folder::write_durably;
use sojourn_engine::catalog::Catalog;
use sojourn_journey::feature::Feature;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Marks the data directory of a guarded cluster, so that the rules can be checked before any port
/// opens.
const GUARD_MARKER_FILE: &str = "rules";

/// The choice that the operator of an open cluster must make.
const OPEN_CLUSTER_ADVICE: &str = "set access.enabled = true to require credentials, or \
    access.open = true to give full access to anyone who can reach the node";

fn is_exposed(address: SocketAddr) -> bool {
    !address.ip().to_canonical().is_loopback()
}

/// Returns an address at which other machines can reach the API.
pub(super) fn exposed_address(listen: &Listen) -> Option<SocketAddr> {
    [listen.grpc, listen.http].into_iter().find(|a| is_exposed(*a))
}

/// Lists what would keep this node from starting in a guarded cluster.
pub fn security_problems(config: &Config) -> Vec<String> {
    let listen = &config.listen;
    let mut found = Vec::new();

    if let Some(address) = exposed_address(listen)
        && listen.tls.is_none()
        && !listen.plain
    {
        found.push(format!(
            "clients can reach {address} without TLS (set listen.tls, or listen.plain = true if a proxy terminates TLS)"
        ));
    }

    if let Some(address) = listen.public.filter(|address| is_exposed(*address))
        && !listen.public_has_tls()
        && !listen.public_allows_plain()
    {
        found.push(format!(
            "the public port {address} has no TLS (set listen.public_tls, or listen.public_plain = true if a proxy \
             terminates TLS)"
        ));
    }

    if is_exposed(listen.peer) && listen.peer_tls.is_none() && !listen.peer_plain {
        found.push(format!(
            "the peer port {} has no TLS, so anyone who can reach it has full control (set listen.peer_tls, or \
             listen.peer_plain = true on a trusted network)",
            listen.peer
        ));
    }

    found
}

/// Checks that a node with these obstacles may belong to a guarded cluster.
///
/// # Errors
/// A message that lists them.
pub fn require_no_security_problems(obstacles: &[String]) -> Result<(), String> {
    if obstacles.is_empty() {
        return Ok(());
    }
    let obstacles = obstacles.join("; ");
    Err(format!("this node cannot run with access control: {obstacles}"))
}

fn has_data(config: &Config) -> bool {
    config.data.dir.join("FORMAT").exists()
}

/// Returns whether the cluster is known to be guarded without opening its catalog. A new node that
/// does not allow open access can create or join no other kind.
pub fn is_known_to_have_access_control(config: &Config) -> bool {
    config.access.enabled
        || has_seen_access_control_enabled(config)
        || (!config.allows_open_access() && !has_data(config))
}

/// Returns whether this node has seen access control enabled, which cannot be undone.
pub fn has_seen_access_control_enabled(config: &Config) -> bool {
    config.data.dir.join(GUARD_MARKER_FILE).exists()
}

/// Applies the rules, and returns the warnings for an open cluster.
///
/// # Errors
/// The node must not start.
pub fn check_listener_security(config: &Config, guarded: bool) -> Result<Vec<String>, String> {
    let found = security_problems(config);
    if !guarded {
        return Ok(found);
    }

    // A new node cannot know yet whether the cluster that it joins is open.
    let may_be_open = config.refuses_open_cluster() && !has_data(config);
    let advice =
        if may_be_open { "; for a cluster without a login, set access.open = true" } else { "" };
    require_no_security_problems(&found).map_err(|why| why + advice)?;
    Ok(Vec::new())
}

/// Checks that a node may serve an open cluster at this feature level, and returns any warning.
///
/// Guarding the cluster instead would lock its applications out, and could not be undone.
///
/// # Errors
/// The node must not start.
pub(crate) fn check_open_cluster(config: &Config, level: u32) -> Result<Option<String>, String> {
    if !config.refuses_open_cluster() {
        return Ok(None);
    }
    if Feature::GuardedByDefault.is_available_at(level) {
        return Err(format!("this cluster requires no login; {OPEN_CLUSTER_ADVICE}"));
    }
    Ok(Some(
        "this cluster requires no login; before you finish the upgrade, create tokens and run \
         `sojourn access enable`, or set access.open = true on every node"
            .to_owned(),
    ))
}

/// Keeps `dev` and `demo` on loopback, unless they are guarded or have `--open`.
///
/// # Errors
/// They must not start.
pub fn check_trial_addresses(config: &Config) -> Result<(), String> {
    let is_intended = config.access.open || is_known_to_have_access_control(config);
    match exposed_address(&config.listen) {
        Some(address) if !is_intended => Err(format!(
            "anyone who can reach {address} would have full access, without logging in; pass \
             --open if you intend this, or use `sojourn serve`"
        )),
        _ => Ok(()),
    }
}

/// Refuses a console URL with a path. Earlier releases accepted one, so a node that already has
/// data gets a warning.
///
/// # Errors
/// The node must not start.
pub fn check_console_url(config: &Config) -> Result<Option<String>, String> {
    match config.listen.console_prefix_problem() {
        Some(problem) if !has_data(config) => Err(problem),
        problem => Ok(problem),
    }
}

/// Keeps the marker in the data directory in step with the catalog.
pub(crate) async fn sync_marker(catalog: Arc<Catalog>, data: PathBuf) {
    let mut access = catalog.watch_access();
    let mut recorded = None;
    loop {
        let guarded = access.borrow_and_update().guarded;
        if recorded != Some(guarded) {
            let data = data.clone();
            match tokio::task::spawn_blocking(move || write_marker(&data, guarded)).await {
                Ok(Ok(())) => recorded = Some(guarded),
                Ok(Err(error)) => {
                    tracing::warn!(%error, "cannot update the file `{GUARD_MARKER_FILE}` in the data directory");
                }
                Err(_) => return,
            }
        }
        if access.changed().await.is_err() {
            return;
        }
    }
}

fn write_marker(data: &Path, guarded: bool) -> std::io::Result<()> {
    let path = data.join(GUARD_MARKER_FILE);
    match (guarded, path.exists()) {
        (true, false) => {
            write_durably(data, GUARD_MARKER_FILE, "This cluster uses access control.")
        }
        (false, true) => std::fs::remove_file(path),
        _ => Ok(()),
    }
}
