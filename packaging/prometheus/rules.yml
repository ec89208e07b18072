# Prometheus alert rules for Sojourn; see docs/production/monitor.md.
# They expect one job per cluster, with "sojourn" in its name, and a scrape at least every 30 seconds.
groups:
  - name: sojourn-availability
    rules:
      - alert: SojournNodeDown
        expr: up{job=~".*sojourn.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: "Read its log. Restore it before you stop another node."
      - alert: SojournClusterDown
        expr: max by (job) (up{job=~".*sojourn.*"}) == 0 or absent(up{job=~".*sojourn.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No node can be scraped."
          description: "Check the nodes, and the token and certificate that Prometheus uses."
      - alert: SojournUnavailable
        expr: max by (job) (sojourn_health) == 2
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Some signals cannot be accepted."
          description: "`sojourn cluster status` names the nodes to bring back."
      - alert: SojournNoCatalogOwner
        expr: max by (job) (sojourn_problems{kind="no_catalog_owner"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The catalog has no owner, so messages and changes wait."
          description: "Bring back a majority of the nodes."
      - alert: SojournDegraded
        expr: |
          max by (job, kind) (sojourn_problems
            unless sojourn_problems{kind=~"versions_differ|change_paused|near_limit|sending_paused"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The cluster has the problem {{ $labels.kind }}."
          description: "`sojourn cluster status` suggests a fix."
      - alert: SojournNeedsAttention
        expr: max by (job, kind) (sojourn_notices{kind=~"node_slow|paused_after_restore|expired_backups|token_expiring|backup_on_data_disk|earlier_backups"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has the notice {{ $labels.kind }}."
          description: "`sojourn cluster status` says what to do."
      - alert: SojournNodeCutOff
        expr: sojourn_cut_off == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is cut off from a majority of the nodes."
          description: "Check firewalls and DNS for the peer port, in both directions."
      - alert: SojournLinkDown
        expr: sojourn_peer_detours > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches a peer only through a third node."
          description: "`sojourn cluster status` names the link."
      - alert: SojournNodeRestarting
        expr: resets(sojourn_uptime_seconds[30m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted three times in 30 minutes."
          description: "Check its log and its memory. A crash can repeat the messages in flight."
      - alert: SojournOwnersUnstable
        expr: max by (job) (changes((max by (job, shard) (sojourn_shard_term))[15m:30s])) > 10
        labels: { severity: warning }
        annotations:
          summary: "A shard has changed owners more than ten times in 15 minutes."
          description: "Look for a slow disk, a slow network or too little CPU."
      - alert: SojournOwnerConflict
        expr: sojourn_owner_conflicts_total > 0
        labels: { severity: critical }
        annotations:
          summary: "A node decided for a shard that it did not own."
          description: "This is a bug. Report it with the logs."
      - alert: SojournActorPanicked
        expr: increase(sojourn_actor_panics_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} restarted at least one {{ $labels.actor }} after a panic."
          description: "Report the bug with the logs, and look for held executions with `sojourn execution list --incident`."

  - name: sojourn-latency
    rules:
      - alert: SojournSignalsSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(sojourn_signal_duration_seconds_bucket[2m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 1% of the signals at {{ $labels.instance }} take over a second."
          description: "Check the disks, the links between nodes and the load."
      - alert: SojournSignalsFailing
        expr: |
          sum by (job, instance) (rate(sojourn_refused_total{cause!~"invalid|refused|not_found|overloaded_(quota|workspace|customer)"}[2m]))
            / sum by (job, instance) (rate(sojourn_signal_duration_seconds_count[2m])) > 0.05
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "More than 5% of the signals at {{ $labels.instance }} fail."
          description: "`sojourn_refused_total` has the causes."
      - alert: SojournRequestsFailing
        expr: |
          sum by (job, method) (rate(sojourn_requests_total{code=~"Unavailable|DeadlineExceeded|Internal|DataLoss|5.."}[5m]))
            / sum by (job, method) (rate(sojourn_requests_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than 5% of the requests to {{ $labels.method }} fail."
          description: "Check `sojourn cluster status` and the logs."
      - alert: SojournTimersOverdue
        expr: sojourn_timer_overdue_seconds > 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A timer on {{ $labels.instance }} is over a minute late and has not fired."
          description: "After an outage or an import, the value should be falling. Otherwise, check `sojourn cluster status`."
      - alert: SojournTimersLate
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(sojourn_timer_lateness_seconds_bucket[5m]))) > 10
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "More than 1% of the timers on {{ $labels.instance }} fire over ten seconds late."
          description: "Add capacity, or spread the timers out."
      - alert: SojournQueueOld
        expr: max by (job, kind) (sojourn_action_queue_age_seconds) > 1800
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest {{ $labels.kind }} action has been queued for over 30 minutes."
          description: "Check the relay, endpoint or workers, and their rate limits."
      - alert: SojournSendingPaused
        expr: max by (job) (sojourn_problems{kind="sending_paused"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Sending is paused."
          description: "Resume sending once the incident is over."

  - name: sojourn-time
    rules:
      - alert: SojournClockWrong
        expr: abs(sojourn_clock_error_seconds) > 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by over two seconds."
          description: "Check NTP. Meanwhile, the node uses the confirmed time."
      - alert: SojournTimeUnconfirmed
        expr: sojourn_may_own == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot own shards, because its time is not confirmed."
          description: "Check NTP, and that the node reaches its peers."
      - alert: SojournTimeAhead
        expr: max by (job) (sojourn_problems{kind="time_ahead"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A shard's time is ahead, so its timers will be late."
          description: "Correct the clocks, then run `sojourn cluster repair-time`."

  - name: sojourn-resources
    rules:
      - alert: SojournDiskStalled
        expr: sojourn_disk_stalled_seconds > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "A write to the disk of {{ $labels.instance }} is not completing."
          description: "Check the disk or volume, and replace the node if it has failed."
      - alert: SojournDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(sojourn_log_sync_seconds_bucket[5m]))) > 0.05
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "More than 1% of the syncs on {{ $labels.instance }} take over 50 ms."
          description: "Use a faster disk."
      - alert: SojournDiskFilling
        expr: predict_linear(sojourn_disk_free_bytes[6h], 2 * 86400) < 2 ^ 30
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will have less than 1 GiB free within two days."
          description: "Enlarge the disk or configure retention."
      - alert: SojournMemoryHigh
        expr: process_resident_memory_bytes / sojourn_memory_limit_bytes > 0.85
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 85% of its memory."
          description: "Add memory or nodes."
      - alert: SojournManyOpenFiles
        expr: sojourn_open_files / sojourn_open_files_limit > 0.25
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over a quarter of its limit on open files."
          description: "Look for a client that leaks connections, or raise the limit."
      - alert: SojournNearLimit
        expr: max by (job, resource, workspace) (sojourn_capacity_used / sojourn_capacity_limit) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "At least 80% of the limit on {{ $labels.resource }} is in use."
          description: "`sojourn cluster status` says how to make room."
      - alert: SojournNearQuota
        expr: max by (job, workspace, quota) (sojourn_quota_warning) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.workspace }} has used 80% of its quota {{ $labels.quota }}."
          description: "Compare `sojourn_quota_used` with `sojourn_quota_limit`."

  - name: sojourn-safety
    rules:
      - alert: SojournBackupOld
        expr: time() - max by (job) (sojourn_last_backup_timestamp_seconds) > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "There is no backup from the last two days."
          description: "Set `backup.to`, or see the error in `sojourn cluster status`."
      - alert: SojournContinuousBackupBehind
        expr: max by (job) (sojourn_notices{kind="continuous_backup_behind"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Continuous backup is behind, so a restore would lose recent changes."
          description: "`sojourn cluster status` says up to when the data is protected, and why."
      - alert: SojournOptOutsNotBackedUp
        expr: max by (job) (sojourn_consent_log_behind) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A backup location lacks recent opt-outs, which a restore would lose."
          description: "Give every node access to the location."
      - alert: SojournOpenToAll
        expr: max by (job) (sojourn_open_to_all) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Other machines can use the API without credentials."
          description: "Run `sojourn access enable`."
      - alert: SojournAlertsUndelivered
        expr: max by (job, workspace) (sojourn_alert_notifications_failing) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A recipient of the alerts in {{ $labels.workspace }} cannot be reached."
          description: "`sojourn alert show` gives the error."
      - alert: SojournEventStreamBehind
        expr: max by (job, workspace, stream) (sojourn_event_stream_lag_seconds and sojourn_event_stream_paused == 0) > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The event stream {{ $labels.stream }} in {{ $labels.workspace }} is behind."
          description: "`sojourn stream show` gives the error."
      - alert: SojournEventStreamGap
        expr: max by (job, workspace, stream) (increase(sojourn_event_stream_gaps_total[1h])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Events may have expired before the stream {{ $labels.stream }} in {{ $labels.workspace }} delivered them."
          description: "Load the period that `sojourn stream show` gives from an export."
