//! Exposes the results of `cluster status` as metrics.

use crate::health::problems;
use sojourn_proto::v1::{ClusterStatus, HealthLevel, RelayState};

/// In Prometheus' text format.
pub fn text(status: &ClusterStatus, history_bytes: u64) -> String {
    let mut text = String::new();
    let mut gauge = |name: &str, help: &str, values: &[(String, i64)]| {
        text += &format!("# HELP {name} {help}\n# TYPE {name} gauge\n");
        text.extend(
            values
                .iter()
                .map(|(labels, value)| format!("{name}{labels} {value}\n")),
        );
    };
    let one = |value: i64| [(String::new(), value)];
    let level = match status.problems.first().map(|worst| worst.level()) {
        Some(HealthLevel::Unavailable) => 2,
        Some(HealthLevel::Degraded) => 1,
        _ => 0,
    };
    gauge(
        "sojourn_health",
        "0 well, 1 degraded, 2 unavailable",
        &one(level),
    );
    let count = |kind| {
        status
            .problems
            .iter()
            .filter(|problem| problem.kind == kind)
            .count() as i64
    };
    gauge(
        "sojourn_problems",
        "Problems that cluster status shows",
        &problems::KINDS
            .iter()
            .map(|&kind| (format!("{{kind=\"{kind}\"}}"), count(kind)))
            .collect::<Vec<_>>(),
    );
    gauge(
        "sojourn_feature_level",
        "The feature level of the cluster",
        &one(status.feature_level.into()),
    );
    gauge(
        "sojourn_upgrade_pending",
        "1 while the nodes are upgraded but `sojourn cluster upgrade --finish` has not been run",
        &one(status.upgrade_pending.into()),
    );
    let under = problems::under_replicated(status).count() as i64;
    gauge(
        "sojourn_shards_under_replicated",
        "Shards with too few sound replicas",
        &one(under),
    );
    let backup = status
        .last_backup
        .as_ref()
        .map_or(0, |backup| backup.at / 1_000_000);
    gauge(
        "sojourn_last_backup_timestamp_seconds",
        "Time of the last backup; 0: none",
        &one(backup),
    );
    gauge(
        "sojourn_history_disk_bytes",
        "Disk that history takes",
        &one(history_bytes.cast_signed()),
    );
    let mut relay = None;
    if let Some(own) = status.nodes.iter().find(|node| {
        node.info
            .as_ref()
            .is_some_and(|info| info.id == status.node)
    }) {
        gauge(
            "sojourn_build_info",
            "The version of the program",
            &[(format!("{{version=\"{}\"}}", own.program), 1)],
        );
        gauge(
            "sojourn_disk_free_bytes",
            "Room on the disk of the data folder",
            &one(own.disk_free.cast_signed()),
        );
        relay = own.relay.as_ref();
        if own.certificate_until != 0 {
            gauge(
                "sojourn_tls_expiry_timestamp_seconds",
                "When the peer certificate expires",
                &one(own.certificate_until / 1_000_000),
            );
        }
    }
    text.extend(relay.map(relay_text));
    text
}

fn relay_text(relay: &RelayState) -> String {
    let failing = u64::from(relay.failing_since.is_some());
    let metrics = [
        (
            "sojourn_email_relay_failing",
            "gauge",
            "1 while the email relay is failing",
            failing,
        ),
        (
            "sojourn_email_waiting",
            "gauge",
            "Emails that wait for their turn",
            relay.waiting,
        ),
        (
            "sojourn_email_sending",
            "gauge",
            "Emails being transferred",
            relay.sending,
        ),
        (
            "sojourn_email_sent_total",
            "counter",
            "Emails that the relay accepted",
            relay.sent,
        ),
        (
            "sojourn_email_bounced_total",
            "counter",
            "Emails refused because of their recipient",
            relay.bounced,
        ),
        (
            "sojourn_email_relay_errors_total",
            "counter",
            "Attempts that failed because of the relay",
            relay.errors,
        ),
    ];
    let lines = metrics.map(|(name, kind, help, value)| {
        format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n")
    });
    lines.concat()
}
