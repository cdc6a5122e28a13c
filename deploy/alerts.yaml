# Prometheus alerting rules for Graft. The rules expect one job per cluster, with "graft" in its name.
# docs/operations/monitoring.md shows the scrape configuration. docs/reference/alerts.md is generated from the
# annotations "description" and "docs", which lists the relevant pages of the manual.
#
# The nodes evaluate the health conditions (docs/reference/conditions.md): 0 is ok, 1 warning, 2 unknown, 3 failing.
# The other rules cover what only Prometheus can see, such as failed scrapes and rates.
groups:
  - name: graft
    rules:
      # An isolated node sees no leader either, so all nodes must agree.
      - alert: GraftNobodyLeads
        expr: min by (job) (max by (job, instance) (graft_health_condition{graft_condition=~"no-quorum|no-leader"})) == 3 or max by (job) (graft_health_condition{graft_condition="group-no-leader"}) == 3
        for: 15s
        labels: { severity: page }
        annotations:
          summary: "A group has no leader, so writes are rejected"
          description: >-
            There has been no leader for 15 s. Start the nodes that `graft status` reports as missing. If their disks
            are lost, recover from quorum loss.
          docs: docs/operations/quorum-loss.md

      - alert: GraftNodeDown
        expr: up{job=~".*graft.*"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: >-
            Scrapes of a node have failed for a minute. Restart the node or replace it. Until then, a three-node cluster
            can't tolerate another failure.
          docs: docs/operations/replace-a-machine.md

      # A target that service discovery drops has no series, so no other rule fires for it. The first part names a job
      # for a day after it has disappeared, and the second keeps firing while there is no job at all.
      - alert: GraftTargetsMissing
        expr: (group by (job) (last_over_time(up{job=~".*graft.*"}[1d])) unless on (job) up{job=~".*graft.*"}) or on () absent(up{job=~".*graft.*"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'Prometheus has no targets for {{ or $labels.job "Graft" }}: check the nodes and service discovery'
          description: >-
            A cluster's job has had no targets for 2 minutes, so no other alert can fire. Check that the nodes exist and
            that service discovery finds them. If another cluster still has targets, the alert ends after a day; silence
            it for that long when you remove or rename a job.

      # Only with authentication. A witness never serves users, and a halted node raises GraftApplyStopped.
      - alert: GraftNodeUnavailable
        expr: graft_accounts_unavailable{graft_state!~"witness|halted"} == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is running but serves no users: {{ $labels.graft_state }}"
          description: >-
            With authentication on, a running node has been unable to authenticate users for 5 minutes, for example
            because it is still catching up. Run `graft doctor --secret-file FILE`.
          docs: docs/operations/security.md#when-a-node-cant-authenticate-users

      # Applies only to groups with witnesses.
      - alert: GraftSingleCopy
        expr: graft_health_node_condition{graft_condition="copies"} > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The latest writes on {{ $labels.instance }} are under-replicated: a witness is standing in for a member"
          description: >-
            A witness is needed for the quorum, because a member that stores data is missing. A witness stores no data,
            so too few nodes have a copy of new writes. Start the missing member, or add another. Don't stop the leader.
          docs: docs/concepts/failures.md#two-members-and-a-witness

      # Detects a node that passes its probes but is unreachable from other nodes.
      - alert: GraftLinkDown
        expr: graft_link_connected == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} isn't connected to {{ $labels.graft_peer }}"
          description: >-
            Two nodes have been disconnected for 5 minutes. Check for a network partition, and search their logs for
            "lost the connection to" or "rejected the connection from".

      # A halted node can't authenticate the scrape, and then exports graft_group_halted instead of its conditions.
      - alert: GraftApplyStopped
        expr: max by (job, instance, graft_node) (graft_health_node_condition{graft_condition=~"trouble|apply-lag"} > 0 or graft_group_halted == 1)
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is applying committed entries too slowly, or has stopped applying them"
          description: >-
            A node has halted (stopped applying writes), reports replica divergence, or keeps taking more than 5 seconds
            to apply committed entries. Its log shows which. If all nodes have halted, follow the crash loop runbook.
          docs: docs/operations/different-data.md docs/operations/crash-loop.md

      - alert: GraftMemoryShort
        expr: increase(graft_memory_refusals_total[10m]) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps failing requests for lack of memory: raise --memory, or send smaller requests"
          description: >-
            For 15 minutes, requests have repeatedly exceeded a node's memory budget.
          docs: docs/operations/memory.md

      - alert: GraftDataRepaired
        expr: graft_health_node_condition{graft_condition="repair"} > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has repaired damaged data: check its disk"
          description: >-
            A node has repaired its damaged copy of the data in the last day. Check its disk.
          docs: docs/operations/damage.md#a-corrupted-database-file

      - alert: GraftDatabaseDamaged
        expr: max by (job) (graft_health_condition{graft_condition="damage"}) > 0
        labels: { severity: page }
        annotations:
          summary: "The database is damaged on all nodes: restore a backup"
          description: >-
            The database has structural damage on all nodes. Restore a backup or the archive.
          docs: docs/operations/damage.md#the-database-is-damaged-on-all-nodes

      - alert: GraftExecutorFailing
        expr: graft_health_node_condition{graft_condition="executor"} > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} can't execute writes as the leader: run graft doctor"
          description: >-
            A node can't execute writes, or has failed to execute one in the last ten minutes.
          docs: docs/operations/damage.md#a-node-cant-execute-writes

      - alert: GraftCommandQuarantined
        expr: graft_health_node_condition{graft_condition="refused"} > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} refuses a write that has repeatedly crashed the node"
          description: >-
            A node refuses a write that has repeatedly crashed it. Look for the cause in its log.
          docs: docs/operations/damage.md#a-write-repeatedly-crashes-the-leader

      - alert: GraftWritesBlocked
        expr: graft_health_node_condition{graft_condition="blocked"} > 0
        for: 25s
        labels: { severity: page }
        annotations:
          summary: "A slow request on {{ $labels.instance }} keeps other writes waiting: run graft status"
          description: >-
            One request has kept other writes waiting for 30 seconds. Find it and cancel it, unless it is a planned
            migration.
          docs: docs/server/long-running-work.md

      - alert: GraftWriteStopped
        expr: increase(graft_activity_timeouts_total[15m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has stopped a write at its time limit"
          description: >-
            A write reached its time limit and was rolled back. Split the write, or add an index if it scans a table.
          docs: docs/server/long-running-work.md#the-write-time-limit

      - alert: GraftWriteLockYields
        expr: increase(graft_write_lock_yields_total[15m]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "Transactions keep stalling while they hold the write lock: run graft status"
          description: >-
            More than three transactions in 15 minutes lost the write lock because they stalled while others waited.
            `graft status` shows the current holder.
          docs: docs/server/transactions.md

      - alert: GraftWritesRefused
        expr: increase(graft_write_overloads_total[5m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is overloaded and is rejecting writes"
          description: >-
            The cluster is overloaded and rejects writes.
          docs: docs/operations/slow.md

      # With ?databases=summary, the group "named" is the sum of all named databases, so the rule uses their average.
      - alert: GraftLeadersChange
        expr: increase(graft_leader_changes_total{graft_group!="named"}[15m]) > 3 or increase(graft_leader_changes_total{graft_group="named"}[15m]) / on (job, instance) group_left () count by (job, instance) (graft_database_size_bytes{graft_database!=""}) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.graft_group }} has changed leaders more than three times in 15 minutes"
          description: >-
            The leader changed more than three times in 15 minutes; for the group `named`, in the average database.
          docs: docs/operations/slow.md#frequent-leader-changes

      - alert: GraftPreferredNodeNotLeader
        expr: graft_health_node_condition{graft_condition="priority"} > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has a higher priority than the leader, but has not taken over"
          description: >-
            A node has had a higher priority than the leader for 15 minutes. `graft status` shows why it hasn't taken
            over.
          docs: docs/operations/leader-priorities.md

      - alert: GraftMemberBehind
        expr: max by (job) (graft_health_condition{graft_condition="behind"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "A member hasn't caught up with the leader: run graft status"
          description: >-
            A member has lagged behind the leader for 5 minutes. Check its disk and network latency.
          docs: docs/operations/slow.md

      - alert: GraftCertificateEnds
        expr: graft_health_node_condition{graft_condition="certificate"} > 0
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or its CA certificate, expires within 30 days"
          description: >-
            A node's certificate or its CA expires within 30 days. Rotate the certificate. After it expires, new TLS
            connections to that node fail.
          docs: docs/operations/security.md#certificates

      - alert: GraftDiskFull
        expr: graft_health_node_condition{graft_condition="disk"} == 3
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no disk space for new data: run graft doctor"
          description: >-
            A node has had no disk space for new data for 1 minute.
          docs: docs/operations/disk-space.md#a-full-disk

      - alert: GraftSlowDisk
        expr: graft_health_node_condition{graft_condition="flush"} > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The p99 fsync latency of {{ $labels.instance }} exceeds 250 ms"
          description: >-
            The p99 fsync latency has exceeded 250 ms for 5 minutes.
          docs: docs/operations/slow.md#disk-latency

      - alert: GraftWebhookStuck
        expr: max by (job) (graft_health_condition{graft_condition="webhook"}) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A webhook has stopped, is lagging or keeps failing: run graft webhook list"
          description: >-
            A webhook has stopped, has lost changes, is lagging, or has been failing for 5 minutes. `graft webhook list`
            shows the reason. Fix the webhook before its undelivered changes expire and are deleted.
          docs: docs/server/row-changes.md#webhooks

      # The next six rules apply only to graft run. A repair or a restore counts as an outage only after 15 minutes.
      - alert: GraftApplicationDown
        expr: min by (job) (graft_health_condition{graft_condition="application"}) > 0 unless on (job) graft_program_maintenance == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The application isn't healthy on any machine: run graft doctor"
          description: >-
            Under `graft run`, the application hasn't been healthy on any machine for a minute.
          docs: docs/run/run-health.md#repair-an-application-that-doesnt-start

      - alert: GraftApplicationStopped
        expr: min by (job) (graft_health_condition{graft_condition="application"}) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: "The application has been down for 15 minutes, possibly for maintenance: run graft status"
          description: >-
            The application has been down for 15 minutes. Unlike `GraftApplicationDown`, this one also fires during
            maintenance, when Graft keeps the application stopped for a restore or a repair. Look for a forgotten `graft
            exec` shell on the machine that `graft status` names.

      - alert: GraftApplicationCrashLoop
        expr: sum by (job) (increase(graft_program_restarts_total[15m])) > 2
        labels: { severity: ticket }
        annotations:
          summary: "The application has failed repeatedly in the last 15 minutes: run graft status"
          description: >-
            The application has failed repeatedly, about three times or more in 15 minutes. `graft status` shows where
            and why. If another machine has taken over, fix the failing machine so that it is available for the next
            failover.
          docs: docs/run/run-health.md#what-counts-as-a-failure

      - alert: GraftApplicationFilesFailing
        expr: graft_health_node_condition{graft_condition="application-files"} > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} can't replicate the application's files: run graft doctor"
          description: >-
            A machine can't replicate the application's files, so commits may fail. `graft doctor` names the file and
            the remedy.

      # A failover can discard the responses in progress. One such burst leaves the range before the rule fires.
      - alert: GraftApplicationResponsesDiscarded
        expr: increase(graft_program_response_failures_total[10m]) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps discarding responses because it can't replicate the application's files: run graft doctor"
          description: >-
            A machine has repeatedly discarded HTTP responses in the last 15 minutes, because it couldn't replicate the
            application's files. The clients got status 502 or an aborted response, but their requests may have taken
            effect. Run `graft doctor`. If the problem has cleared, check that machine's log for file errors and
            repeated failovers. A single failover doesn't trigger this alert.
          docs: docs/run/run-files.md#when-a-file-is-replicated

      - alert: GraftApplicationFilesSetAside
        expr: graft_health_node_condition{graft_condition="application-aside"} > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has files with data that the cluster may lack: graft doctor shows how to adopt them"
          description: >-
            Graft has renamed or moved files that may contain unreplicated data, for example because a process outside
            Graft replaced a database. `graft doctor` lists the files. Either load them into the cluster or delete them.
          docs: docs/run/run-files.md#change-files-by-hand

      # Nodes apply a grace period, so this rule needs none.
      - alert: GraftArchiveFailing
        expr: max by (job) (graft_health_condition{graft_condition="archive"}) == 3
        labels: { severity: page }
        annotations:
          summary: "The archive is failing: run graft doctor"
          description: >-
            A node can't use the archive, or finds that the newest writes can't be restored.
          docs: docs/operations/continuous-backup.md docs/reference/archive.md#problems-and-remedies

      - alert: GraftArchiveNotConfigured
        expr: max by (job) (graft_health_condition{graft_condition="archives"}) == 3
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "A node has no archive configured, but other nodes do"
          description: >-
            A node other than a witness runs without `--archive` while other nodes have an archive. Writes aren't
            archived while that node is the leader. Restart it with the same `--archive` as the other nodes.

      - alert: GraftArchiveUnverified
        expr: min by (job) (graft_health_condition{graft_condition="archive-unverified"}) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "No node has verified that the archive can be restored"
          description: >-
            For 10 minutes, no node has read and verified the objects that another node uploaded to the archive. Check
            that at least two nodes other than witnesses are up, and that their `--archive` refers to the same storage.

      - alert: GraftArchiveLagging
        expr: max by (job) (graft_health_condition{graft_condition="archive"}) == 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The newest verified restore point lags behind the writes"
          description: >-
            For 10 minutes, verification of the archive has lagged more than a minute behind the committed writes. Check
            the bandwidth to the storage.

      - alert: GraftArchiveRepaired
        expr: increase(graft_archive_repairs_total[1h]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Archived objects were lost or corrupt, so older restore points may be missing"
          description: >-
            Archived objects were lost or corrupt, and the leader started a repair. Find the cause, and run `graft
            archive` to see which older restore points remain.

      # These rules cover every condition that has no rule of its own, including those that later releases add.
      - alert: GraftHealthFailing
        expr: max by (job, graft_condition) (graft_health_condition{graft_condition!~"copies|trouble|apply-lag|repair|damage|executor|refused|blocked|priority|behind|flush|webhook|application|application-files|application-aside|archive|archive-unverified|no-quorum|no-leader|group-no-leader|disk|archives"}) == 3
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "The health condition {{ $labels.graft_condition }} is failing: run graft doctor"
          description: >-
            A condition without an alert of its own has been failing for 2 minutes. The label `graft_condition` contains
            the condition's ID.
          docs: docs/reference/conditions.md

      - alert: GraftHealthUnknown
        expr: max by (job, graft_condition) (graft_health_condition{graft_condition!~"application|archive-unverified"}) == 2
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The health condition {{ $labels.graft_condition }} can't be verified: run graft doctor"
          description: >-
            For 5 minutes, Graft has lacked the information to evaluate a health condition, so a failure may go
            unnoticed.

      - alert: GraftHealthWarning
        expr: max by (job, graft_condition) (graft_health_condition{graft_condition!~"copies|trouble|apply-lag|repair|damage|executor|refused|blocked|priority|behind|flush|webhook|application|application-files|application-aside|archive|archive-unverified|certificate|single-voter"}) == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "The health condition {{ $labels.graft_condition }} needs attention: run graft doctor"
          description: >-
            A condition without an alert of its own has been a warning for 30 minutes, for example because of low disk
            space or an old backup.
