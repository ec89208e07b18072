//! Exposes metrics under conventional Prometheus names, with one quantity and unit each and `_total` for counters. The
//! `sojourn_node`, `sojourn_shard`, `sojourn_peer` and `sojourn_endpoint` families, with their `what` label, remain for
//! existing dashboards.

use prometheus::proto::{Metric, MetricFamily};
use std::collections::BTreeMap;
use std::fmt::Write;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Counter,
    Gauge,
}
use Kind::{Counter, Gauge};

/// The old family and its `what`, the name, the kind, what it is.
type Row = (&'static str, &'static str, &'static str, Kind, &'static str);

const NODE: &str = "sojourn_node";
const SHARD: &str = "sojourn_shard";
const PEER: &str = "sojourn_peer";
const ENDPOINT: &str = "sojourn_endpoint";

const NAMES: &[Row] = &[
    (
        NODE,
        "customers",
        "sojourn_customers",
        Gauge,
        "Customers in the replicas of this node",
    ),
    (
        NODE,
        "customers_awake",
        "sojourn_customers_active",
        Gauge,
        "Customers with an actor on this node",
    ),
    (
        NODE,
        "customers_away",
        "sojourn_customers_evicted",
        Gauge,
        "Customers that left memory because nothing of theirs was active",
    ),
    (
        NODE,
        "signals_in_flight",
        "sojourn_signals_in_flight",
        Gauge,
        "Inputs that are being decided or replicated",
    ),
    (
        NODE,
        "signals_in_lines",
        "sojourn_signals_forwarding",
        Gauge,
        "Signals that wait for the owner of their shard, or for its answer from another node",
    ),
    (
        NODE,
        "signals_without_match",
        "sojourn_signals_without_match_total",
        Counter,
        "Signals of unknown customers that started nothing",
    ),
    (
        NODE,
        "replicas",
        "sojourn_replicas",
        Gauge,
        "Replicas of shards on this node",
    ),
    (
        NODE,
        "replicas_closed",
        "sojourn_replicas_closed",
        Gauge,
        "Of them, closed by damage or an impossible state",
    ),
    (
        NODE,
        "shards_open",
        "sojourn_shards_owned",
        Gauge,
        "Shards that this node owns and decides for",
    ),
    (
        NODE,
        "shards_without_owner",
        "sojourn_shards_without_owner",
        Gauge,
        "Shards without an owner, as this node knows",
    ),
    (
        NODE,
        "owner_conflicts",
        "sojourn_owner_conflicts_total",
        Counter,
        "Entries decided by a node that did not own the shard: a bug",
    ),
    (
        NODE,
        "decisions_ignored",
        "sojourn_decisions_ignored_total",
        Counter,
        "Decisions that were made again because another came first",
    ),
    (
        NODE,
        "dedup_shortened",
        "sojourn_dedup_shortened",
        Gauge,
        "Days by which the index of receipts is shorter than the dedup window",
    ),
    (
        NODE,
        "history_waiting_bytes",
        "sojourn_history_waiting_bytes",
        Gauge,
        "History in memory that waits for a checkpoint",
    ),
    (
        NODE,
        "catalog_position",
        "sojourn_catalog_position",
        Gauge,
        "Position of the catalog on this node",
    ),
    (
        NODE,
        "catalog_owner",
        "sojourn_catalog_owner",
        Gauge,
        "1 if this node owns the catalog",
    ),
    (
        NODE,
        "may_own",
        "sojourn_may_own",
        Gauge,
        "0 while the clock of this node deviates too much for it to own anything",
    ),
    (
        NODE,
        "log_appends",
        "sojourn_log_appends_total",
        Counter,
        "Appends of groups to the log",
    ),
    (
        NODE,
        "log_entries",
        "sojourn_log_entries_total",
        Counter,
        "Entries written to the log",
    ),
    (
        NODE,
        "log_bytes_written",
        "sojourn_log_written_bytes_total",
        Counter,
        "Bytes written to the log",
    ),
    (
        NODE,
        "log_disk_bytes",
        "sojourn_log_disk_bytes",
        Gauge,
        "Disk that the log takes",
    ),
    (
        NODE,
        "checkpoint_disk_bytes",
        "sojourn_checkpoint_disk_bytes",
        Gauge,
        "Disk that the checkpoints take",
    ),
    (
        NODE,
        "checkpoints_failing",
        "sojourn_checkpoints_failing",
        Gauge,
        "Groups whose last checkpoint failed",
    ),
    (
        NODE,
        "open_files",
        "sojourn_open_files",
        Gauge,
        "Files and sockets that this node has open",
    ),
    (
        NODE,
        "open_files_limit",
        "sojourn_open_files_limit",
        Gauge,
        "Files and sockets that this node may have open",
    ),
    (
        NODE,
        "strangers",
        "sojourn_peer_connections_refused_total",
        Counter,
        "Connections to the peer port that were not from a node of this cluster",
    ),
    (
        NODE,
        "tls_reloads",
        "sojourn_tls_reloads_total",
        Counter,
        "Certificates that were read again after a change",
    ),
    (
        NODE,
        "tls_failing",
        "sojourn_tls_failing",
        Gauge,
        "1 if a changed certificate could not be read",
    ),
    (
        SHARD,
        "role",
        "sojourn_shard_role",
        Gauge,
        "0 closed, 1 follower, 2 leading, 3 owner",
    ),
    (
        SHARD,
        "term",
        "sojourn_shard_term",
        Gauge,
        "The owner's Raft term",
    ),
    (
        SHARD,
        "applied_index",
        "sojourn_shard_applied_index",
        Gauge,
        "Last entry applied",
    ),
    (
        SHARD,
        "apply_lag",
        "sojourn_shard_apply_lag_entries",
        Gauge,
        "Entries that are in the log and not applied",
    ),
    (
        SHARD,
        "customers",
        "sojourn_shard_customers",
        Gauge,
        "Customers",
    ),
    (
        SHARD,
        "catalog",
        "sojourn_shard_catalog_position",
        Gauge,
        "Position of the catalog that decisions are made with",
    ),
    (
        SHARD,
        "replay_bytes",
        "sojourn_shard_replay_bytes",
        Gauge,
        "Log that a restart would replay",
    ),
    (
        SHARD,
        "checkpoint_bytes",
        "sojourn_shard_checkpoint_bytes",
        Gauge,
        "Size of the last checkpoint",
    ),
    (
        SHARD,
        "log_entries",
        "sojourn_shard_log_entries",
        Gauge,
        "Entries kept in the log",
    ),
    (
        SHARD,
        "history_whole",
        "sojourn_shard_history_whole",
        Gauge,
        "0 while the replica lacks some of its history",
    ),
    (
        SHARD,
        "in_flight_limit",
        "sojourn_shard_in_flight_limit",
        Gauge,
        "Inputs that the shard admits at once",
    ),
    (
        PEER,
        "reachable",
        "sojourn_peer_reachable",
        Gauge,
        "1 if the node answers",
    ),
    (
        PEER,
        "clock_offset_microseconds",
        "sojourn_peer_clock_offset_microseconds",
        Gauge,
        "Its clock minus this node's",
    ),
    (
        PEER,
        "connected",
        "sojourn_peer_connected",
        Gauge,
        "1 if there is a stream to it",
    ),
    (
        PEER,
        "connects",
        "sojourn_peer_connects_total",
        Counter,
        "Streams that were opened to it",
    ),
    (
        PEER,
        "frames_sent",
        "sojourn_peer_frames_sent_total",
        Counter,
        "Frames sent to it",
    ),
    (
        PEER,
        "bytes_sent",
        "sojourn_peer_sent_bytes_total",
        Counter,
        "Bytes sent to it",
    ),
    (
        PEER,
        "frames_refused",
        "sojourn_peer_frames_refused_total",
        Counter,
        "Frames that found its queue full",
    ),
    (
        PEER,
        "queue_frames",
        "sojourn_peer_queue_frames",
        Gauge,
        "Frames that wait to be sent to it",
    ),
    (
        PEER,
        "queue_bytes",
        "sojourn_peer_queue_bytes",
        Gauge,
        "Bytes that wait to be sent to it",
    ),
    (
        PEER,
        "unanswered",
        "sojourn_peer_unanswered",
        Gauge,
        "Questions that it has not answered yet",
    ),
    (
        ENDPOINT,
        "breaker",
        "sojourn_webhook_breaker",
        Gauge,
        "0 closed, 1 half-open, 2 open",
    ),
    (
        ENDPOINT,
        "disabled",
        "sojourn_webhook_disabled",
        Gauge,
        "1 if the endpoint answered 410 Gone: nothing is sent there until it is put again",
    ),
    (
        ENDPOINT,
        "failures_in_a_row",
        "sojourn_webhook_failures_in_a_row",
        Gauge,
        "Attempts that failed since the last success",
    ),
    (
        ENDPOINT,
        "running",
        "sojourn_webhook_running",
        Gauge,
        "Attempts under way",
    ),
    (
        ENDPOINT,
        "waiting",
        "sojourn_webhook_waiting",
        Gauge,
        "Attempts that wait for their turn",
    ),
    (
        ENDPOINT,
        "attempts_done",
        "sojourn_webhook_attempts_done_total",
        Counter,
        "Attempts that succeeded",
    ),
    (
        ENDPOINT,
        "attempts_failed",
        "sojourn_webhook_attempts_failed_total",
        Counter,
        "Attempts that failed",
    ),
];

const _: () = {
    let mut rest: &[_] = NAMES;
    while let [(_, _, name, kind, _), others @ ..] = rest {
        let total = matches!(name.as_bytes().last_chunk(), Some(b"_total"));
        assert!(
            total == matches!(kind, Counter),
            "counters, and only they, end in _total"
        );
        rest = others;
    }
};

/// What the old families hold, in Prometheus' text format, one family for each quantity.
pub fn text(families: &[MetricFamily]) -> String {
    let mut found: BTreeMap<(&str, &str), Vec<&Metric>> = BTreeMap::new();
    for family in families {
        for metric in family.get_metric() {
            let what = metric.get_label().iter().find(|l| l.get_name() == "what");
            if let Some(what) = what {
                let key = (family.get_name(), what.get_value());
                found.entry(key).or_default().push(metric);
            }
        }
    }
    let mut text = String::new();
    for (family, what, name, kind, help) in NAMES {
        let Some(metrics) = found.get(&(*family, *what)) else {
            continue;
        };
        let kind = if *kind == Counter { "counter" } else { "gauge" };
        // writing to a String cannot fail
        let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for metric in metrics {
            let labels: Vec<String> = metric
                .get_label()
                .iter()
                .filter(|l| l.get_name() != "what")
                .map(|l| format!("{}=\"{}\"", label(l.get_name()), escaped(l.get_value())))
                .collect();
            let value = metric.get_gauge().get_value();
            let _ = match labels.len() {
                0 => writeln!(text, "{name} {value}"),
                _ => writeln!(text, "{name}{{{}}} {value}", labels.join(",")),
            };
        }
    }
    text
}

/// `endpoint` is a label that Prometheus' operator sets itself: ours would be renamed by it.
fn label(name: &str) -> &str {
    match name {
        "endpoint" => "webhook",
        name => name,
    }
}

fn escaped(value: &str) -> String {
    value
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

#[cfg(test)]
mod tests;
