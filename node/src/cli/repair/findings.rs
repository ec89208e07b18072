//! Inspects a data directory without changing it.

use super::peers::PeerCopies;
use super::stores::{self, CheckpointFindings, HistoryFindings};
use serde::Serialize;
use sojourn_cluster::repair::{self, Report};
use sojourn_cluster::{FileTail, GroupId, ShardId};
use sojourn_node_runtime::folder::damage::DamageNote;
use sojourn_node_runtime::folder::{Folder, OpenedFolder};
use sojourn_node_runtime::identity::peers_file;
use sojourn_node_runtime::node_error::NodeError;
use sojourn_proto::cluster::PeersFile;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The findings, which are also the `--json` output. Add fields but never change them.
#[derive(Debug, Serialize)]
pub(super) struct Findings {
    pub folder: PathBuf,
    pub node: u64,
    pub cluster: String,
    /// Nothing is damaged.
    pub whole: bool,
    /// Everything that is damaged can be repaired, here or from the peers.
    pub mendable: bool,
    /// What is wrong with the files that identify the directory. Set only on a node with peers.
    pub identity_damage: Option<String>,
    /// The damage that stopped the node's last start. Set only on a node with peers.
    pub stopped_by: Option<String>,
    pub log: LogFindings,
    pub checkpoints: CheckpointFindings,
    pub history: HistoryFindings,
    /// Whether the peers can replace this node's data. Set only if they are needed.
    pub peers: Option<PeerCopies>,
    /// What was done, with `--apply`.
    pub applied: Vec<String>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct LogFindings {
    pub files: usize,
    pub good_bytes: u64,
    /// Incomplete last records, which the next start truncates. A crash and disk damage look the
    /// same here.
    pub torn: Vec<TornRecord>,
    pub damage: Option<LogDamage>,
}

#[derive(Debug, Serialize)]
pub(super) struct TornRecord {
    pub file: PathBuf,
    pub offset: u64,
    pub bytes: u64,
}

#[derive(Debug, Serialize)]
pub(super) struct LogDamage {
    pub file: PathBuf,
    pub offset: u64,
    pub what: String,
    pub can_be_cut: bool,
    pub losses: Vec<LostLogEntries>,
}

#[derive(Debug, Serialize)]
pub(super) struct LostLogEntries {
    pub group: String,
    /// The last entry that is kept, in the log or in a checkpoint.
    pub kept_to: Option<u64>,
    /// The last entry found after the damage.
    pub lost_to: u64,
}

impl LostLogEntries {
    pub(super) fn is_empty(&self) -> bool {
        self.kept_to >= Some(self.lost_to)
    }
}

impl Findings {
    pub(super) fn is_partly_unchecked(&self) -> bool {
        self.checkpoints.unchecked.is_some() || self.history.unchecked.is_some()
    }

    /// The peers, if they are needed and can replace this node's data now.
    pub(super) fn healthy_peers(&self) -> Option<&PeerCopies> {
        self.peers.as_ref().filter(|copies| copies.healthy)
    }

    /// Whether the log is damaged, and the node could start once it has been truncated.
    pub(super) fn is_repairable_by_truncation(&self) -> bool {
        self.log.damage.as_ref().is_some_and(|damage| damage.can_be_cut)
            && self.history.damage.is_none()
            && self.identity_damage.is_none()
    }

    /// Whether anything is damaged that the node cannot rebuild by itself without a loss.
    pub(super) fn has_damage_outside_checkpoints(&self) -> bool {
        self.log.damage.is_some()
            || self.history.damage.is_some()
            || self.identity_damage.is_some()
            || self.stopped_by.is_some()
    }
}

/// The node that a data directory belongs to.
pub(super) struct Identity {
    pub node: u64,
    pub cluster: String,
    /// Holds the directory's lock, unless the files that identify the directory are damaged.
    pub folder: Option<Folder>,
    /// What is wrong with those files.
    damage: Option<String>,
}

/// Opens the data directory, without reading its stores.
pub(super) fn identify(
    dir: &Path,
    peers: &PeersFile,
    has_peers: bool,
) -> Result<Identity, NodeError> {
    let (folder, damage) = match open_data_directory(dir, peers) {
        Ok(folder) => (Some(folder), None),
        // The peers file has its own copy of the identity.
        Err(error) if error.is_damage() && has_peers && peers.node != 0 => {
            (None, Some(error.to_string()))
        }
        Err(error) => return Err(error),
    };
    let (node, cluster) = match &folder {
        Some(folder) => (folder.node, folder.cluster.clone()),
        None => (peers.node, peers.cluster.clone()),
    };
    Ok(Identity { node, cluster, folder, damage })
}

/// Inspects the data directory.
pub(super) fn inspect(
    dir: &Path,
    identity: &Identity,
    note: Option<DamageNote>,
    has_peers: bool,
) -> Result<Findings, NodeError> {
    let (checkpoints, history) = inspect_checkpoints_and_history(dir);
    let had_log = identity.folder.as_ref().is_some_and(Folder::had_log);
    let log = inspect_log(dir, had_log, &checkpoints.covered)?;

    let can_cut_log = log.damage.as_ref().is_none_or(|damage| damage.can_be_cut);
    let mut findings = Findings {
        folder: dir.to_owned(),
        node: identity.node,
        cluster: identity.cluster.clone(),
        whole: false,
        mendable: can_cut_log && history.damage.is_none(),
        identity_damage: identity.damage.clone(),
        stopped_by: note.filter(|_| has_peers).map(|note| note.what),
        log,
        checkpoints,
        history,
        peers: None,
        applied: Vec::new(),
    };
    findings.whole =
        !findings.has_damage_outside_checkpoints() && findings.checkpoints.damage.is_none();
    Ok(findings)
}

fn open_data_directory(dir: &Path, peers: &PeersFile) -> Result<Folder, NodeError> {
    if !dir.join("FORMAT").exists() && peers.known.is_empty() {
        return Err(NodeError::Other(format!(
            "{} is not a Sojourn data directory: it has no FORMAT file; specify one with --data",
            dir.display()
        )));
    }
    let OpenedFolder::Node(folder) = Folder::open(dir)? else {
        return Err(NodeError::Other(format!(
            "{} is an empty data directory: no node has run there",
            dir.display()
        )));
    };
    peers_file::check_identity(peers, &folder)?;
    Ok(folder)
}

/// Reads the checkpoints and the history, and compares them with each other.
fn inspect_checkpoints_and_history(dir: &Path) -> (CheckpointFindings, HistoryFindings) {
    let mut checkpoints = stores::inspect_checkpoints(dir);
    let mut history = stores::inspect_history(dir);
    if checkpoints.damage.is_some() {
        checkpoints.covered.clear();
    }

    // History that ends before the checkpoint has lost entries, even if it is readable.
    for (group, covered) in &checkpoints.covered {
        let Some(shard) = stores::shard_of(*group) else {
            continue;
        };
        let up_to = history.up_to.get(&shard).copied().unwrap_or(0);
        if up_to < *covered && history.is_verified_intact() {
            history.damage = Some(format!(
                "it ends at entry {up_to} of shard {shard}, but was complete up to {covered}"
            ));
        }
    }

    if checkpoints.damage.is_none() && checkpoints.unchecked.is_none() {
        let missing = history
            .up_to
            .keys()
            .map(|n| GroupId::of_shard(ShardId(*n)))
            .filter(|group| !checkpoints.covered.contains_key(&group.0));
        checkpoints.missing = missing.map(|group| group.to_string()).collect();
    }
    (checkpoints, history)
}

/// Scans the log. `covered` has the last index in each group's checkpoint.
fn inspect_log(
    dir: &Path,
    had_log: bool,
    covered: &BTreeMap<u64, u64>,
) -> Result<LogFindings, NodeError> {
    let log_dir = dir.join("log");
    let report = log_dir.exists().then(|| repair::inspect(dir)).transpose();
    match report.map_err(NodeError::Open)? {
        Some(report) if !report.files.is_empty() => Ok(summarise_log_scan(&report, covered)),
        _ => Ok(LogFindings {
            damage: had_log.then(|| LogDamage {
                file: log_dir,
                offset: 0,
                what: "the log is missing".to_owned(),
                can_be_cut: false,
                losses: Vec::new(),
            }),
            ..LogFindings::default()
        }),
    }
}

fn summarise_log_scan(report: &Report, covered: &BTreeMap<u64, u64>) -> LogFindings {
    let torn = report.files.iter().filter_map(|file| match file.rest {
        FileTail::Torn { bytes } if report.damage.is_none() => {
            Some(TornRecord { file: file.path.clone(), offset: file.good_bytes, bytes })
        }
        _ => None,
    });
    let losses = report.losses.iter().map(|loss| LostLogEntries {
        group: loss.group.to_string(),
        // Entries that a checkpoint covers are not needed.
        kept_to: loss.kept_to.max(covered.get(&loss.group.0).copied()),
        lost_to: loss.lost_to,
    });

    LogFindings {
        files: report.files.len(),
        good_bytes: report.files.iter().map(|file| file.good_bytes).sum(),
        torn: torn.collect(),
        damage: report.damage.as_ref().map(|damage| LogDamage {
            file: damage.file.clone(),
            offset: damage.offset,
            what: damage.what.clone(),
            can_be_cut: damage.can_be_cut,
            losses: losses.collect(),
        }),
    }
}
