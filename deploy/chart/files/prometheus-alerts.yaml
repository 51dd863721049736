# Alert rules for Prometheus. docs/operating/alerts.md says what to do when each one fires.
#
# They expect one scrape job for each cluster, with a name that begins with "binraft". Every node
# reports its own view of the cluster, so the rules combine the views: a node that is cut off from
# the others sees no writes, although the cluster accepts them.
groups:
  - name: binraft
    rules:
      - alert: BinraftWritesDown
        expr: max by (job) (binraft_cluster_writes_possible) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} accepts no writes"
          manual: docs/operating/alerts.md#binraftwritesdown

      - alert: BinraftClusterUnreachable
        expr: max by (job) (up{job=~"binraft.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus reaches no node of {{ $labels.job }}"
          manual: docs/operating/alerts.md#binraftclusterunreachable

      - alert: BinraftSplitBrain
        expr: max by (job) (binraft_cluster_problems{code="two-leaders"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "More than one node of {{ $labels.job }} claims to lead"
          manual: docs/operating/alerts.md#binraftsplitbrain

      - alert: BinraftDataDiffers
        expr: max by (job) (binraft_cluster_problems{code="nodes-differ"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The nodes of {{ $labels.job }} have different data"
          manual: docs/operating/alerts.md#binraftdatadiffers

      - alert: BinraftNoFailureToSpare
        expr: |
          max by (job) (binraft_cluster_failures_survived) == 0
          and max by (job) (binraft_cluster_writes_possible) == 1
          and count by (job) (up{job=~"binraft.*"}) >= 3
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "One more failure would stop the writes of {{ $labels.job }}"
          manual: docs/operating/alerts.md#binraftnofailuretospare

      - alert: BinraftNodeDown
        expr: up{job=~"binraft.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} does not answer"
          manual: docs/operating/alerts.md#binraftnodedown

      - alert: BinraftMySQLDown
        expr: binraft_mysql_is_healthy == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The MySQL of the node at {{ $labels.instance }} is down or does not replicate"
          manual: docs/operating/alerts.md#binraftmysqldown

      # The node restarts its MySQL within seconds, so no other rule notices a crash.
      - alert: BinraftMySQLCrashed
        expr: increase(binraft_mysql_crashes_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The MySQL of the node at {{ $labels.instance }} crashed or hung"
          manual: docs/operating/alerts.md#binraftmysqlcrashed

      # A rolling restart changes the leader a few times. The highest term is used because a node
      # with an empty data directory starts at term 0.
      - alert: BinraftFrequentElections
        expr: |
          max by (job) (binraft_raft_term)
          - min_over_time((max by (job) (binraft_raft_term) > 0)[15m:15s]) > 10
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} had {{ $value }} elections in 15 minutes"
          manual: docs/operating/alerts.md#binraftfrequentelections

      - alert: BinraftCommitsSlow
        expr: |
          histogram_quantile(0.9, sum by (job, le) (
            rate(binraft_commit_stage_seconds_bucket{stage="propose-to-quorum"}[2m])
          )) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A tenth of the commits of {{ $labels.job }} wait {{ $value | humanizeDuration }} or more for a majority"
          manual: docs/operating/alerts.md#binraftcommitsslow

      - alert: BinraftLogDiskSlow
        expr: rate(binraft_log_write_seconds_sum[2m]) / rate(binraft_log_write_seconds_count[2m]) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A write to the Raft log takes {{ $value | humanizeDuration }} at {{ $labels.instance }}"
          manual: docs/operating/alerts.md#binraftlogdiskslow

      - alert: BinraftReplicaLag
        expr: binraft_mysql_lag_seconds > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The replica at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          manual: docs/operating/alerts.md#binraftreplicalag

      - alert: BinraftZoneLag
        expr: max by (job, zone) (binraft_cluster_zone_lag_seconds) > 30
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Zone {{ $labels.zone }} of {{ $labels.job }} lacks the commits of the last {{ $value | humanizeDuration }}"
          manual: docs/operating/alerts.md#binraftzonelag

      - alert: BinraftFlowControl
        expr: avg_over_time(binraft_flow_control_is_slowing[5m]) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The primary at {{ $labels.instance }} slows its commits, because no replica can keep up"
          manual: docs/operating/alerts.md#binraftflowcontrol

      # A disk of 1.5 times the tables stays well above this.
      - alert: BinraftDiskSpaceLow
        expr: binraft_disk_free_bytes < binraft_disk_mysql_bytes / 10 + 256 * 1024 ^ 2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"
          manual: docs/operating/alerts.md#binraftdiskspacelow

      # The first line is for continuous backups, the second for backups that run once a day.
      - alert: BinraftBackupLate
        expr: |
          max by (job) (binraft_cluster_problems{code="backup-late"}) > 0
          or max by (job) (min by (job, target) (binraft_backup_lag_seconds)) > 26 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The backup of {{ $labels.job }} is not up to date"
          manual: docs/operating/alerts.md#binraftbackuplate

      - alert: BinraftAuditRecordsLost
        expr: increase(binraft_audit_records_lost_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} has lost records of its audit log"
          manual: docs/operating/alerts.md#binraftauditrecordslost

      # A destination that hangs loses nothing until the queue is full, which can take days.
      - alert: BinraftAuditLogStalled
        expr: binraft_audit_records_queued > 0 and increase(binraft_audit_records_written_total[5m]) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} cannot write its audit log"
          manual: docs/operating/alerts.md#binraftauditlogstalled

      # Every node reports its term, also one of a version that has no audit log.
      - alert: BinraftAuditLogOff
        expr: |
          (binraft_raft_term unless binraft_audit_is_on == 1)
          and on (job) binraft_audit_is_on == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} keeps no audit log, but other nodes of {{ $labels.job }} do"
          manual: docs/operating/alerts.md#binraftauditlogoff

      - alert: BinraftProblem
        expr: |
          max by (job, node, code) (
            binraft_cluster_node_problem{code!~"two-leaders|nodes-differ|backup-late"}
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.job }} has the problem {{ $labels.code }}"
          manual: docs/operating/alerts.md#binraftproblem
