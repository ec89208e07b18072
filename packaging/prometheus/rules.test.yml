# Each test describes a fault, with one sample a minute, and lists every alert that fires. Run it with `.ci/run rules`.
rule_files: [rules.yml]
evaluation_interval: 15s
tests:
  - name: a busy cluster with invalid signals and an unfinished upgrade is quiet
    interval: 1m
    input_series:
      - &up { series: 'up{job="sojourn", instance="a"}', values: 1x90 }
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="0.05"}', values: "0+598x30" }
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="5"}', values: "0+600x30" }
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="+Inf"}', values: "0+600x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="0.05"}', values: "0+598x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="60"}', values: "0+600x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="+Inf"}', values: "0+600x30" }
      - { series: 'sojourn_signal_duration_seconds_count{job="sojourn", instance="a"}', values: "0+600x30" }
      - { series: 'sojourn_refused_total{job="sojourn", instance="a", cause="invalid"}', values: "0+200x30" }
      - { series: 'sojourn_refused_total{job="sojourn", instance="a", cause="overloaded_quota"}', values: "0+200x30" }
      - { series: 'sojourn_requests_total{job="sojourn", instance="a", method="Journeys/Get", code="NotFound"}', values: "0+9x30" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="versions_differ"}', values: "1x30" }
      - { series: 'process_resident_memory_bytes{job="sojourn", instance="a"}', values: "1000x30" }
      - { series: 'sojourn_memory_limit_bytes{job="sojourn", instance="a"}', values: "2000x30" }
      - { series: 'sojourn_action_queue_age_seconds{job="sojourn", instance="a", kind="email"}', values: "0+60x30" }
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: an orderly restart is quiet
    interval: 1m
    input_series:
      - *up
      - { series: 'up{job="sojourn", instance="b"}', values: "1 0 0 1x20" }
      - { series: 'sojourn_uptime_seconds{job="sojourn", instance="b"}', values: "9000 _ _ 10+60x20" }
      - { series: 'sojourn_health{job="sojourn", instance="a"}', values: "0 1 1 1 0+0x20" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="node_away"}', values: "0 1 1 0+0x20" }
      - { series: 'sojourn_signal_duration_seconds_count{job="sojourn", instance="a"}', values: "0+600x30" }
      - { series: 'sojourn_refused_total{job="sojourn", instance="a", cause="not_owner"}', values: "0 50x30" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m45s
        exp_samples: []
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: one clock jumps 30 days ahead, and a shard keeps that time
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_clock_error_seconds{job="sojourn", instance="a"}', values: "0 2592000x3 0+0x20" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="time_ahead"}', values: "0 1x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="SojournClockWrong"}', value: 1 }
          - { labels: '{alertname="SojournTimeAhead"}', value: 1 }
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="SojournTimeAhead"}', value: 1 }

  - name: one clock is set back
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_clock_error_seconds{job="sojourn", instance="a"}', values: "0 -3600x5" }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="SojournClockWrong"}', value: 1 }

  - name: a node starts with a time that no majority confirms
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_may_own{job="sojourn", instance="a"}', values: "0+0x5" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="SojournTimeUnconfirmed"}', value: 1 }

  - name: opt-outs do not reach the backup location
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_consent_log_behind{job="sojourn", instance="a"}', values: "0 1x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="SojournOptOutsNotBackedUp"}', value: 1 }

  - name: a node cannot be called, and gives up its shards
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_cut_off{job="sojourn", instance="a"}', values: "0 1x20" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="node_cut_off"}', values: "0 1x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="SojournNodeCutOff"}', value: 1 }
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="SojournNodeCutOff"}', value: 1 }
          - { labels: '{alertname="SojournDegraded"}', value: 1 }

  - name: a third of the signals time out while the status reports nothing
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="0.05"}', values: "0+400x30" }
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="5"}', values: "0+600x30" }
      - { series: 'sojourn_signal_duration_seconds_bucket{job="sojourn", instance="a", le="+Inf"}', values: "0+600x30" }
      - { series: 'sojourn_signal_duration_seconds_count{job="sojourn", instance="a"}', values: "0+600x30" }
      - { series: 'sojourn_health{job="sojourn", instance="a"}', values: "0+0x30" }
      - { series: 'sojourn_refused_total{job="sojourn", instance="a", cause="unknown"}', values: "0+200x30" }
      - { series: 'sojourn_requests_total{job="sojourn", instance="a", method="/events", code="504"}', values: "0+200x30" }
      - { series: 'sojourn_requests_total{job="sojourn", instance="a", method="/events", code="200"}', values: "0+400x30" }
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="SojournSignalsSlow"}', value: 1 }
          - { labels: '{alertname="SojournSignalsFailing"}', value: 1 }
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="SojournSignalsSlow"}', value: 1 }
          - { labels: '{alertname="SojournSignalsFailing"}', value: 1 }
          - { labels: '{alertname="SojournRequestsFailing"}', value: 1 }

  - name: one link is cut
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_peer_detours{job="sojourn", instance="a"}', values: "0 1x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="SojournLinkDown"}', value: 1 }

  - name: the suppression list and a quota fill up
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_capacity_used{job="sojourn", instance="a", resource="suppressions"}', values: "3900000 4000000x10" }
      - { series: 'sojourn_capacity_limit{job="sojourn", instance="a", resource="suppressions"}', values: "5000000x10" }
      - { series: 'sojourn_quota_warning{job="sojourn", instance="a", workspace="shop", quota="actions"}', values: "0 1x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="SojournNearLimit"}', value: 1 }
          - { labels: '{alertname="SojournNearQuota"}', value: 1 }

  - name: an upload exhausts the memory, and its retries crash the node again
    interval: 1m
    input_series:
      - *up
      - { series: 'process_resident_memory_bytes{job="sojourn", instance="a"}', values: "400 1800 1900 400x10" }
      - { series: 'sojourn_memory_limit_bytes{job="sojourn", instance="a"}', values: "2000x13" }
      - { series: 'sojourn_uptime_seconds{job="sojourn", instance="a"}', values: "900 960 1020 5 65 5 65 5 65" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m30s
        exp_samples:
          - { labels: '{alertname="SojournMemoryHigh"}', value: 1 }
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="SojournNodeRestarting"}', value: 1 }

  - name: the log cannot be shipped for an hour
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_notices{job="sojourn", instance="a", kind="continuous_backup_behind"}', values: "0 1x59 0x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="SojournContinuousBackupBehind"}', value: 1 }
      - expr: *firing
        eval_time: 65m
        exp_samples: []

  - name: daily backups stop
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_last_backup_timestamp_seconds{job="sojourn", instance="a"}', values: "-172000x90" }
    promql_expr_test:
      - expr: *firing
        eval_time: 65m
        exp_samples: []
      - expr: *firing
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="SojournBackupOld"}', value: 1 }

  - name: a pod loses its volume and gets no replicas
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="under_replicated"}', values: "0 1x15" }
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="SojournDegraded"}', value: 1 }

  - name: a disk hangs
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_disk_stalled_seconds{job="sojourn", instance="a"}', values: "0 30+60x10" }
      - { series: 'sojourn_timer_overdue_seconds{job="sojourn", instance="a"}', values: "0 30+60x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="SojournDiskStalled"}', value: 1 }
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="SojournDiskStalled"}', value: 1 }
          - { labels: '{alertname="SojournTimersOverdue"}', value: 1 }

  - name: scaling down without draining costs the majority
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_health{job="sojourn", instance="a"}', values: "0 2x5" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="no_catalog_owner"}', values: "0 1x5" }
      - { series: 'up{job="sojourn", instance="b"}', values: "1 stale" }
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="SojournUnavailable"}', value: 1 }
          - { labels: '{alertname="SojournNoCatalogOwner"}', value: 1 }

  - name: a slow disk delays timers and causes elections
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_log_sync_seconds_bucket{job="sojourn", instance="a", le="0.01"}', values: "0+300x30" }
      - { series: 'sojourn_log_sync_seconds_bucket{job="sojourn", instance="a", le="1"}', values: "0+600x30" }
      - { series: 'sojourn_log_sync_seconds_bucket{job="sojourn", instance="a", le="+Inf"}', values: "0+600x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="1"}', values: "0+300x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="60"}', values: "0+600x30" }
      - { series: 'sojourn_timer_lateness_seconds_bucket{job="sojourn", instance="a", le="+Inf"}', values: "0+600x30" }
      - { series: 'sojourn_shard_term{job="sojourn", instance="a", shard="0"}', values: "1+1x30" }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="SojournDiskSlow"}', value: 1 }
          - { labels: '{alertname="SojournTimersLate"}', value: 1 }
          - { labels: '{alertname="SojournOwnersUnstable"}', value: 1 }

  - name: a disk fills up
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_disk_free_bytes{job="sojourn", instance="a"}', values: "20000000000-10000000x90" }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="SojournDiskFilling"}', value: 1 }

  - name: no worker takes the calls, and a pause is forgotten
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_action_queue_age_seconds{job="sojourn", instance="a", kind="call"}', values: "0+60x70" }
      - { series: 'sojourn_problems{job="sojourn", instance="a", kind="sending_paused"}', values: "1x70" }
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="SojournQueueOld"}', value: 1 }
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="SojournQueueOld"}', value: 1 }
          - { labels: '{alertname="SojournSendingPaused"}', value: 1 }

  - name: a token is about to expire
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_notices{job="sojourn", instance="a", kind="token_expiring"}', values: "1x70" }
    promql_expr_test:
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="SojournNeedsAttention"}', value: 1 }

  - name: one node is down
    interval: 1m
    input_series:
      - *up
      - { series: 'up{job="sojourn", instance="b"}', values: "1 0+0x10" }
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="SojournNodeDown"}', value: 1 }

  - name: every node is down, and then leaves service discovery
    interval: 1m
    input_series:
      - { series: 'up{job="sojourn", instance="a"}', values: "1 0+0x4 stale" }
    promql_expr_test:
      - expr: *firing
        eval_time: 3m30s
        exp_samples:
          - { labels: '{alertname="SojournClusterDown"}', value: 1 }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="SojournClusterDown"}', value: 1 }

  - name: a node reports other faults
    interval: 1m
    input_series:
      - *up
      - { series: 'sojourn_owner_conflicts_total{job="sojourn", instance="a"}', values: "1x20" }
      - { series: 'sojourn_actor_panics_total{job="sojourn", instance="a", actor="execution"}', values: "0x5 3x15" }
      - { series: 'sojourn_open_to_all{job="sojourn", instance="a"}', values: "1x20" }
      - { series: 'sojourn_open_files{job="sojourn", instance="a"}', values: "300x20" }
      - { series: 'sojourn_open_files_limit{job="sojourn", instance="a"}', values: "1024x20" }
      - { series: 'sojourn_alert_notifications_failing{job="sojourn", instance="a", workspace="shop"}', values: "1x20" }
      - { series: 'sojourn_event_stream_lag_seconds{job="sojourn", instance="a", workspace="shop", stream="s"}', values: "1000x20" }
      - { series: 'sojourn_event_stream_paused{job="sojourn", instance="a", workspace="shop", stream="s"}', values: "0x20" }
      - { series: 'sojourn_event_stream_gaps_total{job="sojourn", instance="a", workspace="shop", stream="s"}', values: "0x5 1x15" }
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="SojournOwnerConflict"}', value: 1 }
          - { labels: '{alertname="SojournActorPanicked"}', value: 1 }
          - { labels: '{alertname="SojournOpenToAll"}', value: 1 }
          - { labels: '{alertname="SojournManyOpenFiles"}', value: 1 }
          - { labels: '{alertname="SojournAlertsUndelivered"}', value: 1 }
          - { labels: '{alertname="SojournEventStreamBehind"}', value: 1 }
          - { labels: '{alertname="SojournEventStreamGap"}', value: 1 }
