# Prometheus alerting rules for a Graft cluster. The rules expect the nodes in a job named graft.
# docs/operations/monitoring.md shows the scrape configuration, and explains how to respond to each alert.
groups:
  - name: graft
    rules:
      - alert: GraftNobodyLeads
        expr: max by (job, graft_group) (graft_group_led) == 0
        for: 15s
        labels: { severity: page }
        annotations: { summary: "{{ $labels.graft_group }} has no leader, so writes are rejected" }

      - alert: GraftNodeDown
        expr: up{job="graft"} == 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is down" }

      # Only with authentication. A witness never serves users, and a halted node raises GraftApplyStopped.
      - alert: GraftNodeUnavailable
        expr: graft_accounts_unavailable{graft_state!~"witness|halted"} == 1
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is running but serves no users: {{ $labels.graft_state }}" }

      # Applies only to groups with witnesses.
      - alert: GraftSingleCopy
        expr: graft_group_missing_copies > 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "The latest writes of {{ $labels.graft_group }} are under-replicated: a witness is standing in for a member" }

      # Detects a node that passes its probes but is unreachable from other nodes.
      - alert: GraftLinkDown
        expr: graft_link_connected == 0
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} isn't connected to {{ $labels.graft_peer }}" }

      - alert: GraftApplyStopped
        expr: graft_log_commit - graft_log_applied > 1000 or graft_group_halted == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is applying committed entries too slowly, or has stopped applying them" }

      - alert: GraftMemoryShort
        expr: increase(graft_memory_refusals_total[10m]) > 0
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} keeps failing requests for lack of memory: raise --memory, or send smaller requests" }

      # The next three rules apply only to effects replication.
      - alert: GraftDataRepaired
        expr: increase(graft_group_repairs_total[1d]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has repaired damaged data: check its disk" }

      - alert: GraftDatabaseDamaged
        expr: max by (job) (graft_database_damaged) == 1
        labels: { severity: page }
        annotations: { summary: "The database is damaged on all nodes: restore a backup" }

      - alert: GraftExecutorFailing
        expr: graft_execution_failing == 1
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} can't execute writes as the leader: run graft doctor" }

      - alert: GraftCommandQuarantined
        expr: graft_execution_refusing == 1
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} refuses a write that has repeatedly crashed the node" }

      - alert: GraftWritesBlocked
        expr: graft_activity_blocking_seconds > 30
        labels: { severity: page }
        annotations: { summary: "A slow request on {{ $labels.instance }} keeps other writes waiting: run graft status" }

      - alert: GraftWriteStopped
        expr: increase(graft_activity_timeouts_total[15m]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has stopped a write at its time limit" }

      - alert: GraftWriteLockYields
        expr: increase(graft_write_lock_yields_total[15m]) > 3
        labels: { severity: ticket }
        annotations: { summary: "Transactions keep stalling while they hold the write lock: run graft status" }

      - alert: GraftWritesRefused
        expr: increase(graft_write_overloads_total[5m]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} is overloaded and is rejecting writes" }

      - alert: GraftLeadersChange
        expr: increase(graft_leader_changes_total[15m]) > 3
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.graft_group }} has changed leaders more than three times in 15 minutes" }

      - alert: GraftPreferredNodeNotLeader
        expr: graft_leader_priority_waiting == 1
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has a higher priority than the leader, but has not taken over" }

      - alert: GraftMemberBehind
        expr: graft_member_lag > 10000
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.graft_peer }} has high replication lag: its disk or network is slow" }

      - alert: GraftCertificateEnds
        expr: graft_certificate_remaining_seconds < 30 * 86400
        labels: { severity: ticket }
        annotations: { summary: "The certificate of {{ $labels.instance }}, or its CA certificate, expires within 30 days" }

      - alert: GraftDiskFull
        expr: max by (instance) (graft_disk_full) > 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has no disk space for new data: run graft doctor" }

      - alert: GraftSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(graft_log_flush_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "The p99 fsync latency of {{ $labels.instance }} exceeds 0.1 s" }

      - alert: GraftWebhookStuck
        expr: max by (job) (graft_webhooks_stuck) > 0
        labels: { severity: ticket }
        annotations: { summary: "A webhook has stopped, is lagging or keeps failing: run graft webhook list" }

      # The next six rules apply only to graft run. A repair or a restore counts as an outage only after 15 minutes.
      - alert: GraftApplicationDown
        expr: max by (job) (graft_program_up + graft_program_maintenance) == 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "The application isn't healthy on any machine: run graft doctor" }

      - alert: GraftApplicationStopped
        expr: max by (job) (graft_program_up) == 0
        for: 15m
        labels: { severity: page }
        annotations: { summary: "The application has been down for 15 minutes, possibly for maintenance: run graft status" }

      - alert: GraftApplicationCrashLoop
        expr: sum by (job) (increase(graft_program_restarts_total[15m])) > 2
        labels: { severity: ticket }
        annotations: { summary: "The application has failed repeatedly in the last 15 minutes: run graft status" }

      - alert: GraftApplicationFilesFailing
        expr: graft_program_files_failing == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} can't replicate the application's files: run graft doctor" }

      # A failover can discard the responses in progress. One such burst leaves the range before the rule fires.
      - alert: GraftApplicationResponsesDiscarded
        expr: increase(graft_program_response_failures_total[10m]) > 0
        for: 15m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} keeps discarding responses because it can't replicate the application's files: run graft doctor" }

      - alert: GraftApplicationFilesSetAside
        expr: graft_program_files_set_aside > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has files with data that the cluster may lack: graft doctor shows how to adopt them" }

      # The archive metrics exist only on nodes with --archive. Nodes apply a grace period, so this rule needs none.
      - alert: GraftArchiveFailing
        expr: graft_archive_failing > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} reports that the archive is failing: run graft doctor" }

      # A witness needs no archive. A node that can't authenticate the scrape exports no archive metrics.
      - alert: GraftArchiveNotConfigured
        expr: (up{job="graft"} == 1 unless on (instance) (graft_archive_failing or graft_group_witness == 1 or graft_accounts_unavailable)) and on (job) graft_archive_failing
        for: 30s
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has no archive configured, but other nodes do" }

      - alert: GraftArchiveUnverified
        expr: max by (job) (graft_archive_verified) == 0
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "No node has verified that the archive can be restored" }

      - alert: GraftArchiveLagging
        expr: graft_archive_restorable_lag_seconds > 120
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "The newest restore point that {{ $labels.instance }} has verified lags behind the writes" }

      - alert: GraftArchiveRepaired
        expr: increase(graft_archive_repairs_total[1h]) > 0
        labels: { severity: ticket }
        annotations: { summary: "Archived objects were lost or corrupt, so older restore points may be missing" }
