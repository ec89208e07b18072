//! Derives the deprecated families, which have a `what` label and remain for existing dashboards.
//! New metrics are not added here.

use super::scrape::Scrape;
use sojourn_cluster::HostStats;

const HELP: &str = "Deprecated: use the metric that is named after each quantity";

/// Each family, with its values of `what` and the metrics that replace them.
#[rustfmt::skip]
const FAMILIES: [(&str, &[(&str, &str)]); 4] = [
    ("sojourn_node", &[
        ("customers", "sojourn_customers"),
        ("customers_awake", "sojourn_customers_active"),
        ("customers_away", "sojourn_customers_evicted"),
        ("signals_in_flight", "sojourn_signals_in_flight"),
        ("signals_in_lines", "sojourn_signals_forwarding"),
        ("signals_without_match", "sojourn_signals_without_match_total"),
        ("replicas", "sojourn_replicas"),
        ("replicas_closed", "sojourn_replicas_closed"),
        ("shards_open", "sojourn_shards_owned"),
        ("shards_without_owner", "sojourn_shards_without_owner"),
        ("owner_conflicts", "sojourn_owner_conflicts_total"),
        ("decisions_ignored", "sojourn_decisions_ignored_total"),
        ("dedup_shortened", "sojourn_dedup_shortened"),
        ("history_waiting_bytes", "sojourn_history_waiting_bytes"),
        ("catalog_position", "sojourn_catalog_position"),
        ("catalog_owner", "sojourn_catalog_owner"),
        ("may_own", "sojourn_may_own"),
        ("log_appends", "sojourn_log_appends_total"),
        ("log_entries", "sojourn_log_entries_total"),
        ("log_bytes_written", "sojourn_log_written_bytes_total"),
        ("log_disk_bytes", "sojourn_log_disk_bytes"),
        ("checkpoint_disk_bytes", "sojourn_checkpoint_disk_bytes"),
        ("checkpoints_failing", "sojourn_checkpoints_failing"),
        ("open_files", "sojourn_open_files"),
        ("open_files_limit", "sojourn_open_files_limit"),
        ("strangers", "sojourn_peer_connections_refused_total"),
        ("open_to_all", "sojourn_open_to_all"),
        ("tls_reloads", "sojourn_tls_reloads_total"),
        ("tls_failing", "sojourn_tls_failing"),
    ]),
    ("sojourn_shard", &[
        ("role", "sojourn_shard_role"),
        ("term", "sojourn_shard_term"),
        ("applied_index", "sojourn_shard_applied_index"),
        ("apply_lag", "sojourn_shard_apply_lag_entries"),
        ("customers", "sojourn_shard_customers"),
        ("catalog", "sojourn_shard_catalog_position"),
        ("replay_bytes", "sojourn_shard_replay_bytes"),
        ("checkpoint_bytes", "sojourn_shard_checkpoint_bytes"),
        ("log_entries", "sojourn_shard_log_entries"),
        ("history_whole", "sojourn_shard_history_whole"),
        ("in_flight_limit", "sojourn_shard_in_flight_limit"),
    ]),
    ("sojourn_peer", &[
        ("reachable", "sojourn_peer_reachable"),
        ("clock_offset_microseconds", "sojourn_peer_clock_offset_microseconds"),
        ("connected", "sojourn_peer_connected"),
        ("connects", "sojourn_peer_connects_total"),
        ("frames_sent", "sojourn_peer_frames_sent_total"),
        ("bytes_sent", "sojourn_peer_sent_bytes_total"),
        ("frames_refused", "sojourn_peer_frames_refused_total"),
        ("queue_frames", "sojourn_peer_queue_frames"),
        ("queue_bytes", "sojourn_peer_queue_bytes"),
        ("unanswered", "sojourn_peer_unanswered"),
    ]),
    ("sojourn_endpoint", &[
        ("breaker", "sojourn_webhook_breaker"),
        ("disabled", "sojourn_webhook_disabled"),
        ("failures_in_a_row", "sojourn_webhook_failures_in_a_row"),
        ("running", "sojourn_webhook_running"),
        ("waiting", "sojourn_webhook_waiting"),
        ("attempts_done", "sojourn_webhook_attempts_done_total"),
        ("attempts_failed", "sojourn_webhook_attempts_failed_total"),
    ]),
];

/// Returns the deprecated form of the metrics in `current`.
pub fn to_deprecated_metrics(current: &Scrape) -> Scrape {
    let mut old = Scrape::default();
    for (family, quantities) in FAMILIES {
        for &(what, name) in quantities {
            for metric in current.0.get(name).iter().flat_map(|f| f.get_metric()) {
                let mut labels = vec![("what", what)];
                labels.extend(metric.get_label().iter().map(|label| match label.name() {
                    "webhook" => ("endpoint", label.value()),
                    name => (name, label.value()),
                }));
                let value = if name.ends_with("_total") {
                    metric.get_counter().get_value()
                } else {
                    metric.get_gauge().get_value()
                };
                old.add_one(family, HELP, &labels, value);
            }
        }
    }
    old
}

/// Adds the two quantities that a histogram has replaced.
pub fn add_log_syncs(old: &mut Scrape, stats: &HostStats) {
    let log = &stats.log;
    for (what, value) in [("log_syncs", log.syncs), ("log_sync_microseconds", log.sync_us)] {
        old.add(&[("what", what)], &[("sojourn_node", HELP, value)]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_metric_is_exported_under_both_its_new_and_its_deprecated_name() {
        let mut scrape = Scrape::default();
        let done = ("sojourn_webhook_attempts_done_total", "x", 7);
        let breaker = ("sojourn_webhook_breaker", "x", 2);
        scrape.add(&[("workspace", "w"), ("webhook", "c\"rm")], &[done, breaker]);
        let old = to_deprecated_metrics(&scrape);
        let families: Vec<_> = scrape.0.into_values().chain(old.0.into_values()).collect();
        let text =
            prometheus::TextEncoder::new().encode_to_string(&families).expect("valid families");
        for line in [
            "# TYPE sojourn_webhook_attempts_done_total counter",
            r#"sojourn_webhook_attempts_done_total{webhook="c\"rm",workspace="w"} 7"#,
            r#"sojourn_webhook_breaker{webhook="c\"rm",workspace="w"} 2"#,
            r#"sojourn_endpoint{endpoint="c\"rm",what="attempts_done",workspace="w"} 7"#,
            r#"sojourn_endpoint{endpoint="c\"rm",what="breaker",workspace="w"} 2"#,
        ] {
            assert!(text.lines().any(|l| l == line), "{line} is not in {text}");
        }
    }
}
