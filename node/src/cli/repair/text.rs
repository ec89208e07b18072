//! Writes the findings of `repair` for a person.

use super::findings::{Findings, LogFindings};
use super::peers::PeerCopies;
use super::stores::{CheckpointFindings, HistoryFindings};
use std::fmt::{Result, Write};

/// The whole report. `apply_command` is the command that performs the repair.
pub(super) fn format_report(findings: &Findings, apply_command: &str) -> String {
    let mut out = String::new();
    // Writing to a String cannot fail.
    let _ = write_report(findings, apply_command, &mut out);
    out
}

fn write_report(findings: &Findings, apply_command: &str, out: &mut String) -> Result {
    let is_alone = findings.peers.is_none();
    writeln!(out, "data directory {}, node {}", findings.folder.display(), findings.node)?;
    if let Some(what) = &findings.identity_damage {
        writeln!(out, "identity: damaged: {what}")?;
    } else if let Some(what) = &findings.stopped_by {
        writeln!(out, "the node last stopped with: {what}")?;
        writeln!(
            out,
            "  if you have corrected that since, start the node instead of repairing it"
        )?;
    }
    write_log_findings(&findings.log, findings.healthy_peers().is_none(), out)?;
    write_checkpoint_findings(&findings.checkpoints, is_alone, out)?;
    write_history_findings(&findings.history, is_alone, out)?;

    match &findings.peers {
        Some(copies) if copies.healthy => write_rebuild_advice(findings, apply_command, out),
        Some(copies) => write_advice_without_healthy_peers(findings, copies, apply_command, out),
        None => write_local_repair_advice(findings, apply_command, out),
    }
}

fn write_log_findings(log: &LogFindings, would_truncate: bool, out: &mut String) -> Result {
    writeln!(out, "log: {} files, {} bytes of valid records", log.files, log.good_bytes)?;
    for torn in &log.torn {
        writeln!(
            out,
            "  a torn record of {} bytes at the end of {}, offset {}: the next start truncates it, which is harmless after a \
             crash or in a cluster, but a single node may lose acknowledged signals if the disk damaged it",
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
    if !would_truncate {
        return Ok(());
    }
    if !damage.can_be_cut {
        return writeln!(
            out,
            "  the log cannot be truncated there: old entries that are still needed are damaged"
        );
    }

    writeln!(out, "  truncating the log there would lose:")?;
    for loss in damage.losses.iter().filter(|loss| !loss.is_empty()) {
        let from = loss.kept_to.map_or(0, |kept| kept + 1);
        writeln!(out, "    {}: at least entries {from} to {}", loss.group, loss.lost_to)?;
    }
    writeln!(out, "    and anything in the damaged record itself that no checkpoint covers")
}

fn write_checkpoint_findings(
    checkpoints: &CheckpointFindings,
    is_alone: bool,
    out: &mut String,
) -> Result {
    match (&checkpoints.unchecked, &checkpoints.damage) {
        (Some(why), _) => writeln!(out, "checkpoints: not checked: {why}")?,
        (_, Some(what)) => writeln!(out, "checkpoints: damaged: {what}")?,
        (None, None) => writeln!(out, "checkpoints: intact, {} groups", checkpoints.covered.len())?,
    }
    if !is_alone {
        return Ok(());
    }

    if checkpoints.damage.is_some() {
        writeln!(
            out,
            "  a repair sets them aside and rebuilds them from the history and log; nothing is lost"
        )?;
    }
    if !checkpoints.missing.is_empty() {
        writeln!(
            out,
            "  missing for {}, although the history refers to one; the next start rebuilds them",
            checkpoints.missing.join(", ")
        )?;
    }
    Ok(())
}

fn write_history_findings(history: &HistoryFindings, is_alone: bool, out: &mut String) -> Result {
    match (&history.unchecked, &history.damage) {
        (Some(why), _) => writeln!(out, "history: not checked: {why}")?,
        (_, Some(what)) => writeln!(out, "history: damaged: {what}")?,
        (None, None) => writeln!(
            out,
            "history: intact, {} decisions in {} shards",
            history.records,
            history.up_to.len()
        )?,
    }
    if is_alone && history.damage.is_some() {
        writeln!(
            out,
            "  timelines and receipts cannot be rebuilt on one node; restore the data directory from a copy"
        )?;
    }
    Ok(())
}

fn write_advice_without_healthy_peers(
    findings: &Findings,
    copies: &PeerCopies,
    apply_command: &str,
    out: &mut String,
) -> Result {
    writeln!(out, "peers: no healthy copy was found")?;
    for problem in &copies.problems {
        writeln!(out, "  {problem}")?;
    }
    for done in &findings.applied {
        writeln!(out, "{done}")?;
    }

    if !findings.applied.is_empty() {
        writeln!(
            out,
            "start this node and the others: it waits for them, and gets back the entries that they hold\n\
             if a shard had no other replica, resend its recent signals\n\
             once the cluster is healthy, delete the .damaged files, which would hold up erasures"
        )?;
    } else if findings.mendable {
        writeln!(
            out,
            "nothing was changed; to set the damaged part of the log aside and get it back when \
             the other nodes are running, run: {apply_command}"
        )?;
    } else {
        writeln!(
            out,
            "nothing was changed; start the other nodes and try again, so that this one can rejoin them\n\
             if they use TLS, add --config; if their addresses have changed, add --join"
        )?;
    }

    writeln!(
        out,
        "if too many nodes are lost for a majority, create a new cluster with `sojourn restore`, \
         from the surviving directories or a backup"
    )
}

fn write_rebuild_advice(findings: &Findings, apply_command: &str, out: &mut String) -> Result {
    writeln!(out, "peers: they hold a healthy copy of the catalog and of every shard")?;
    if findings.applied.is_empty() {
        return writeln!(
            out,
            "nothing was changed; to rebuild this node from its peers and let it rejoin, run: {apply_command}"
        );
    }
    for done in &findings.applied {
        writeln!(out, "{done}")?;
    }
    writeln!(
        out,
        "start the node again: it rejoins under a new ID, and its peers rebuild its replicas\n\
         if `sojourn cluster status` then still lists node {0}, run `sojourn cluster remove {0}`",
        findings.node
    )
}

fn write_local_repair_advice(findings: &Findings, apply_command: &str, out: &mut String) -> Result {
    for done in &findings.applied {
        writeln!(out, "{done}")?;
    }
    if !findings.applied.is_empty() {
        writeln!(out, "start the node again")
    } else if findings.whole {
        writeln!(out, "nothing is damaged, and nothing was changed")
    } else if findings.mendable {
        writeln!(
            out,
            "nothing was changed; make a copy of the directory, then repair it with: {apply_command}"
        )
    } else {
        writeln!(
            out,
            "nothing was changed: this damage cannot be repaired; restore the data directory from a copy"
        )
    }
}
