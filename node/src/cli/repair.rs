//! `repair`: finds damage in a stopped node's data directory, reports what a repair would do, and
//! performs it.
//!
//! A node with healthy peers has its data set aside and rebuilt from theirs. Any other node can
//! only cut its log short. It gets the entries back when its peers return, whereas a single node
//! loses them, and cannot tell which customers they concerned.

pub(super) mod automatic;
mod findings;
mod peers;
mod stores;
mod text;

use super::run::{print_line, program_name};
use super::{RepairArgs, ServerExit, load_config};
use automatic::SelfRepair;
use findings::Findings;
use sojourn_cluster::{OpenError, repair};
use sojourn_node_runtime::config::{Config, Flags};
use sojourn_node_runtime::folder::damage::{self, DamageNote};
use sojourn_node_runtime::folder::{Folder, removed, truncation};
use sojourn_node_runtime::identity::peers_file;
use sojourn_node_runtime::logging::{print_status, print_warning};
use sojourn_node_runtime::node_error::NodeError;
use sojourn_proto::cluster::PeersFile;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Runs `repair`.
pub async fn repair(args: RepairArgs, json: bool) -> ServerExit {
    let flags = Flags { data: args.data.clone(), ..Flags::default() };
    let config = match load_config(args.config.as_deref(), &flags) {
        Ok(config) => config,
        Err(exit) => return exit,
    };

    let findings = match inspect_and_apply(&config, &args).await {
        Ok(findings) => findings,
        Err(error) => {
            eprintln!("error: {error}");
            return if error.is_data_error() { ServerExit::Data } else { ServerExit::Failed };
        }
    };

    if json {
        match serde_json::to_string_pretty(&findings) {
            Ok(text) => print_line(&text),
            Err(error) => {
                eprintln!("error: {error}");
                return ServerExit::Bug;
            }
        }
    } else {
        let command = repair_command_line(&config, &args.join, args.truncate);
        print_line(text::format_report(&findings, &command).trim_end());
    }
    exit_code_for(&findings)
}

async fn inspect_and_apply(config: &Config, args: &RepairArgs) -> Result<Findings, NodeError> {
    let dir = &config.data.dir;
    let peers_file = peers_file::read(dir);
    let note = DamageNote::read(dir);

    let addresses = peer_addresses(config, &peers_file, note.as_ref(), &args.join);
    let has_peers = !addresses.is_empty() && !args.truncate;

    let identity = findings::identify(dir, &peers_file, has_peers)?;
    let mut findings = findings::inspect(dir, &identity, note, has_peers)?;
    if has_peers && findings.has_damage_outside_checkpoints() {
        let copies = peers::fetch_peer_replica_health(config, &addresses, &identity).await?;
        findings.mendable = copies.healthy || findings.is_repairable_by_truncation();
        findings.peers = Some(copies);
    }
    if args.apply && args.truncate && findings.mendable && truncation::has_marker(dir) {
        truncation::remove_marker(dir)
            .map_err(|error| io_error("deleting the marker of a truncated log", dir, &error))?;
        findings.applied.push(
            "the node no longer waits for absent peers; signals that only they have will be lost"
                .to_owned(),
        );
    }
    if !args.apply || findings.whole || !findings.mendable {
        return Ok(findings);
    }

    let done = match &findings.peers {
        Some(copies) if copies.healthy => {
            vec![set_data_aside_for_rejoin(dir, identity.folder, &copies.answered)?]
        }
        Some(_) => truncate_until_peers_return(dir, &findings)?,
        None => repair_locally(dir, &findings)?,
    };
    findings.applied.extend(done);
    Ok(findings)
}

/// Where a stopped node's peers may be, including the addresses in `more`.
fn peer_addresses(
    config: &Config,
    peers_file: &PeersFile,
    note: Option<&DamageNote>,
    more: &[String],
) -> BTreeSet<String> {
    let mut addresses = peers_file::addresses(peers_file);
    addresses.extend(note.and_then(|note| note.witness.clone()));
    addresses.extend(more.iter().cloned());
    // A single node may list only itself in `cluster.join`, so that counts only if the file is
    // lost.
    if !addresses.is_empty() || peers_file.starts.is_empty() {
        addresses.extend(config.cluster.join.iter().cloned());
    }
    addresses
}

fn exit_code_for(findings: &Findings) -> ServerExit {
    let is_applied = !findings.applied.is_empty();
    let is_replaced = is_applied && findings.healthy_peers().is_some();
    if !findings.whole && !is_applied {
        ServerExit::Data
    } else if findings.is_partly_unchecked() && !is_replaced {
        ServerExit::Failed
    } else {
        ServerExit::Done
    }
}

/// Empties the directory, so that its next start joins `peers` as a new node. Under its old ID, a
/// node that had forgotten everything would count towards majorities as if it had not.
fn set_data_aside_for_rejoin(
    dir: &Path,
    folder: Option<Folder>,
    peers: &[String],
) -> Result<String, NodeError> {
    removed::request_rejoin(dir, peers)
        .map_err(|error| io_error("setting the data aside", dir, &error))?;
    drop(folder);

    // Opening the directory carries out the request.
    Folder::open(dir)?;
    Ok(format!(
        "the data was set aside in {}, where it is kept for a day after the next start",
        dir.join(removed::SET_ASIDE_DIR).display()
    ))
}

/// Repairs the directory in place, and makes the node wait for the peers that hold what it has
/// lost.
fn truncate_until_peers_return(dir: &Path, findings: &Findings) -> Result<Vec<String>, NodeError> {
    // The marker comes first, so that an interrupted repair cannot leave a short log without it.
    truncation::write_marker(dir)
        .map_err(|error| io_error("marking the log as truncated", dir, &error))?;
    let done = repair_locally(dir, findings)?;
    damage::remove_note(dir)
        .map_err(|error| io_error("deleting the note of damage", dir, &error))?;
    Ok(done)
}

/// Truncates the log and sets the checkpoints aside, as far as they are damaged.
fn repair_locally(dir: &Path, findings: &Findings) -> Result<Vec<String>, NodeError> {
    let mut done = Vec::new();

    if findings.log.damage.is_some() {
        let repaired = repair::apply(dir).map_err(NodeError::Open)?;
        let kept: Vec<_> = repaired.set_aside.iter().map(|path| path.to_string_lossy()).collect();
        done.push(format!(
            "the log was truncated; the removed or changed data is kept in {}",
            kept.join(", ")
        ));
    }

    if findings.checkpoints.damage.is_some() {
        let from = dir.join("checkpoints");
        let to = unused_set_aside_path(&from);
        std::fs::rename(&from, &to)
            .map_err(|error| io_error("setting the checkpoints aside", &from, &error))?;
        done.push(format!(
            "the checkpoints were set aside as {}; the next start rebuilds them",
            to.display()
        ));
    }
    Ok(done)
}

fn io_error(what: &str, path: &Path, error: &std::io::Error) -> NodeError {
    NodeError::Open(OpenError::Io {
        what: what.to_owned(),
        path: path.to_owned(),
        why: error.to_string(),
    })
}

fn unused_set_aside_path(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let named = |n: u32| path.with_file_name(format!("{name}.damaged-{n}"));
    // The range is unbounded, so a free name always exists.
    (1..).map(named).find(|to| !to.exists()).unwrap_or_else(|| named(0))
}

/// The note for `repair`, if `error` is damage and the node has peers that could rebuild it.
fn note_about(config: &Config, error: &NodeError) -> Option<DamageNote> {
    let witness = match error {
        NodeError::OlderCopy { witness, .. } => Some(witness.clone()),
        _ => None,
    };
    let has_peers = || witness.is_some() || !peers_file::read(&config.data.dir).known.is_empty();
    (error.is_damage() && has_peers()).then(|| DamageNote { what: error.to_string(), witness })
}

/// If damage has stopped a node with peers, leaves a note for `repair`. Then restarts the node so
/// that it repairs itself, if it may, and otherwise prints the command.
pub(super) fn respond_to_damage(config: &Config, error: &NodeError, self_repair: &SelfRepair) {
    let Some(note) = note_about(config, error) else {
        return;
    };
    match note.write(&config.data.dir) {
        Ok(()) => self_repair.restart_if_allowed(),
        Err(error) => print_warning(&format!("cannot leave a note for `sojourn repair`: {error}")),
    }
    print_status(&format!(
        "help: to rebuild this node from its peers and let it rejoin, run: {}",
        repair_command_line(config, &[], false)
    ));
}

/// The shell command that applies a repair with these options.
fn repair_command_line(config: &Config, join: &[String], truncate: bool) -> String {
    let mut words = vec![program_name(), "repair".to_owned()];
    if let Some(file) = &config.file {
        words.extend(["--config".to_owned(), file.display().to_string()]);
    }
    words.extend(["--data".to_owned(), config.data.dir.display().to_string()]);
    if !join.is_empty() {
        words.extend(["--join".to_owned(), join.join(",")]);
    }
    if truncate {
        words.push("--truncate".to_owned());
    }
    words.push("--apply".to_owned());

    let quoted: Vec<_> = words.iter().map(|word| shell_quote(word)).collect();
    quoted.join(" ")
}

fn shell_quote(word: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:,".contains(c);
    if word.chars().all(is_plain) {
        word.into()
    } else {
        format!("'{}'", word.replace('\'', r"'\''")).into()
    }
}
