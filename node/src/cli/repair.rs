//! `repair`: finds damage in a stopped node's data directory, reports what a repair would lose, and performs it.
//!
//! It works with log positions and cannot tell which customers a lost entry concerned.

mod stores;

use super::run::say;
use super::{RepairArgs, ServerExit, load};
use serde::Serialize;
use sojourn_cluster::repair::{self, Report};
use sojourn_cluster::{GroupId, OpenError, Rest, ShardId};
use sojourn_node_runtime::config::Flags;
use sojourn_node_runtime::folder::{Folder, Found};
use sojourn_node_runtime::node_error::NodeError;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use stores::{Checkpoints, History};

/// The findings, which are also the `--json` output. Add fields but never change them.
#[derive(Debug, Serialize)]
struct Findings {
    folder: PathBuf,
    node: u64,
    /// Nothing is damaged.
    whole: bool,
    /// Everything that is damaged can be repaired here.
    mendable: bool,
    log: Log,
    checkpoints: Checkpoints,
    history: History,
    /// What was done, with `--apply`.
    applied: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Log {
    files: usize,
    good_bytes: u64,
    /// Incomplete last records, which the next start truncates. A crash and disk damage look the same here.
    torn: Vec<Torn>,
    damage: Option<LogDamage>,
}

#[derive(Debug, Serialize)]
struct Torn {
    file: PathBuf,
    offset: u64,
    bytes: u64,
}

#[derive(Debug, Serialize)]
struct LogDamage {
    file: PathBuf,
    offset: u64,
    what: String,
    can_be_cut: bool,
    losses: Vec<Loss>,
}

#[derive(Debug, Serialize)]
struct Loss {
    group: String,
    /// The last entry that is kept, in the log or in a checkpoint.
    kept_to: Option<u64>,
    /// The last entry found after the damage.
    lost_to: u64,
}

impl Loss {
    fn nothing(&self) -> bool {
        self.kept_to >= Some(self.lost_to)
    }
}

/// Runs `repair`.
pub fn repair(args: RepairArgs, json: bool) -> ServerExit {
    let flags = Flags {
        data: args.data.clone(),
        ..Flags::default()
    };
    let config = match load(args.config.as_deref(), &flags) {
        Ok(config) => config,
        Err(exit) => return exit,
    };
    let found = look(&config.data.dir).and_then(|(folder, mut findings)| {
        if args.apply && !findings.whole {
            apply(&folder, &mut findings)?;
        }
        Ok(findings)
    });
    let findings = match found {
        Ok(findings) => findings,
        Err(error) => {
            eprintln!("error: {error}");
            return if error.is_data() {
                ServerExit::Data
            } else {
                ServerExit::No
            };
        }
    };
    if json {
        match serde_json::to_string_pretty(&findings) {
            Ok(text) => say(&text),
            Err(error) => {
                eprintln!("error: {error}");
                return ServerExit::Bug;
            }
        }
    } else {
        say(text(&findings).trim_end());
    }
    if findings.whole || !findings.applied.is_empty() {
        if findings.unchecked() {
            return ServerExit::No;
        }
        return ServerExit::Done;
    }
    ServerExit::Data
}

impl Findings {
    fn unchecked(&self) -> bool {
        self.checkpoints.unchecked.is_some() || self.history.unchecked.is_some()
    }
}

/// Locks and inspects the data directory, without changing it.
fn look(dir: &Path) -> Result<(Folder, Findings), NodeError> {
    if !dir.join("FORMAT").exists() {
        return Err(NodeError::Other(format!(
            "{} is not a Sojourn data directory: it has no FORMAT file; specify one with --data",
            dir.display()
        )));
    }
    let Found::Node(folder) = Folder::open(dir)? else {
        return Err(NodeError::Other(format!(
            "{} is an empty data directory: no node has run there",
            dir.display()
        )));
    };
    let report = repair::inspect(dir).map_err(NodeError::Open)?;
    let mut checkpoints = stores::checkpoints(dir);
    let mut history = stores::history(dir);
    // History that ends before the checkpoint has lost entries, even if it is readable.
    for (group, covered) in &checkpoints.covered {
        let Some(shard) = stores::shard_of(*group) else {
            continue;
        };
        let up_to = history.up_to.get(&shard).copied().unwrap_or(0);
        if up_to < *covered && history.checked() && checkpoints.damage.is_none() {
            history.damage.get_or_insert(format!(
                "it ends at entry {up_to} of shard {shard}, but was complete up to {covered}"
            ));
        }
    }
    if checkpoints.damage.is_none() && checkpoints.unchecked.is_none() {
        let known = history.up_to.keys().map(|n| GroupId::of_shard(ShardId(*n)));
        let missing = known.filter(|group| !checkpoints.covered.contains_key(&group.0));
        checkpoints.missing = missing.map(|group| group.to_string()).collect();
    }
    if checkpoints.damage.is_some() {
        checkpoints.covered.clear();
    }
    let log = log(&report, &checkpoints.covered);
    let whole = log.damage.is_none() && checkpoints.damage.is_none() && history.damage.is_none();
    let mendable = log.damage.as_ref().is_none_or(|d| d.can_be_cut) && history.damage.is_none();
    let findings = Findings {
        folder: dir.to_owned(),
        node: folder.node,
        whole,
        mendable,
        log,
        checkpoints,
        history,
        applied: Vec::new(),
    };
    Ok((folder, findings))
}

fn log(report: &Report, covered: &BTreeMap<u64, u64>) -> Log {
    let torn = report.files.iter().filter_map(|file| match file.rest {
        Rest::Torn { bytes } => Some(Torn {
            file: file.path.clone(),
            offset: file.good_bytes,
            bytes,
        }),
        _ => None,
    });
    let losses = report.losses.iter().map(|loss| Loss {
        group: loss.group.to_string(),
        // Entries that a checkpoint covers are not needed.
        kept_to: loss.kept_to.max(covered.get(&loss.group.0).copied()),
        lost_to: loss.lost_to,
    });
    Log {
        files: report.files.len(),
        good_bytes: report.files.iter().map(|f| f.good_bytes).sum(),
        torn: if report.damage.is_none() {
            torn.collect()
        } else {
            Vec::new()
        },
        damage: report.damage.as_ref().map(|damage| LogDamage {
            file: damage.file.clone(),
            offset: damage.offset,
            what: damage.what.clone(),
            can_be_cut: damage.can_be_cut,
            losses: losses.collect(),
        }),
    }
}

/// Repairs everything, or nothing.
fn apply(folder: &Folder, findings: &mut Findings) -> Result<(), NodeError> {
    if !findings.mendable {
        return Ok(());
    }
    if findings.log.damage.is_some() {
        let repaired = repair::apply(&folder.dir).map_err(NodeError::Open)?;
        findings.applied.push(format!(
            "the log was truncated; the removed or changed data is kept in {}",
            shown(&repaired.set_aside)
        ));
    }
    if findings.checkpoints.damage.is_some() {
        let from = folder.dir.join("checkpoints");
        let to = free_name(&from);
        std::fs::rename(&from, &to).map_err(|e| {
            NodeError::Open(OpenError::Io {
                what: "setting the checkpoints aside".into(),
                path: from.clone(),
                why: e.to_string(),
            })
        })?;
        findings.applied.push(format!(
            "the checkpoints were set aside as {}; the next start rebuilds them",
            to.display()
        ));
    }
    Ok(())
}

fn free_name(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let named = |n: u32| path.with_file_name(format!("{name}.damaged-{n}"));
    // The range is unbounded, so a free name always exists.
    (1..)
        .map(named)
        .find(|to| !to.exists())
        .unwrap_or_else(|| named(0))
}

fn shown(paths: &[PathBuf]) -> String {
    let shown: Vec<String> = paths.iter().map(|p| p.display().to_string()).collect();
    shown.join(", ")
}

fn text(found: &Findings) -> String {
    let mut out = String::new();
    // writing into a String cannot fail
    let _ = write(found, &mut out);
    out
}

fn write(found: &Findings, out: &mut String) -> std::fmt::Result {
    writeln!(
        out,
        "data directory {}, node {}",
        found.folder.display(),
        found.node
    )?;
    write_log(&found.log, out)?;
    let checkpoints = &found.checkpoints;
    write!(out, "checkpoints: ")?;
    match (&checkpoints.unchecked, &checkpoints.damage) {
        (Some(why), _) => writeln!(out, "not checked: {why}")?,
        (_, Some(what)) => writeln!(
            out,
            "damaged: {what}\n  a repair sets them aside and rebuilds them from the history and log; nothing is lost"
        )?,
        (None, None) => writeln!(out, "intact, {} groups", checkpoints.covered.len())?,
    }
    if !checkpoints.missing.is_empty() {
        writeln!(
            out,
            "  missing for {}, although the history refers to one; the next start rebuilds them",
            checkpoints.missing.join(", ")
        )?;
    }
    let history = &found.history;
    write!(out, "history: ")?;
    match (&history.unchecked, &history.damage) {
        (Some(why), _) => writeln!(out, "not checked: {why}")?,
        (_, Some(what)) => writeln!(
            out,
            "damaged: {what}\n  timelines and receipts cannot be rebuilt on one node; restore the data directory from a copy"
        )?,
        (None, None) => writeln!(
            out,
            "intact, {} decisions in {} shards",
            history.records,
            history.up_to.len()
        )?,
    }
    for done in &found.applied {
        writeln!(out, "{done}")?;
    }
    if found.whole {
        writeln!(out, "nothing is damaged, and nothing was changed")
    } else if !found.applied.is_empty() {
        writeln!(out, "start the node again")
    } else if found.mendable {
        writeln!(
            out,
            "nothing was changed; make a copy of the directory, then repair it with: sojourn repair --data {} --apply",
            found.folder.display()
        )
    } else {
        writeln!(
            out,
            "nothing was changed: this damage cannot be repaired; restore the data directory from a copy"
        )
    }
}

fn write_log(log: &Log, out: &mut String) -> std::fmt::Result {
    writeln!(
        out,
        "log: {} files, {} bytes of valid records",
        log.files, log.good_bytes
    )?;
    for torn in &log.torn {
        writeln!(
            out,
            "  a torn record of {} bytes at the end of {}, offset {}: the next start truncates it, which is harmless after a crash but may lose acknowledged signals if the disk damaged it",
            torn.bytes,
            torn.file.display(),
            torn.offset
        )?;
    }
    let Some(damage) = &log.damage else {
        return Ok(());
    };
    writeln!(
        out,
        "  damage in {}, offset {}: {}",
        damage.file.display(),
        damage.offset,
        damage.what
    )?;
    if !damage.can_be_cut {
        return writeln!(
            out,
            "  the log cannot be truncated there: old entries that are still needed are damaged"
        );
    }
    writeln!(out, "  truncating the log there would lose:")?;
    for loss in damage.losses.iter().filter(|loss| !loss.nothing()) {
        let from = loss.kept_to.map_or(0, |kept| kept + 1);
        writeln!(
            out,
            "    {}: at least entries {from} to {}",
            loss.group, loss.lost_to
        )?;
    }
    writeln!(
        out,
        "    and anything in the damaged record itself that no checkpoint covers"
    )
}
