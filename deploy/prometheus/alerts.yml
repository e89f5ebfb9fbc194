# Alert rules for a cluster of Quorate. The metrics carry etcd's names, so that rules written for etcd work as well; these
# ask the same questions in our own words. Load them with `rule_files` and scrape /metrics of every member.
groups:
  - name: quorate
    rules:
      - alert: QuorateNoQuorum
        expr: sum by (job) (up{job=~".*(etcd|quorate).*"}) < (count by (job) (up{job=~".*(etcd|quorate).*"}) / 2 + 0.5)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Cluster {{ $labels.job }} has lost its quorum: {{ $value }} members answer"
      - alert: QuorateMemberDown
        expr: up{job=~".*(etcd|quorate).*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Member {{ $labels.instance }} does not answer"
      - alert: QuorateNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Member {{ $labels.instance }} knows no leader"
      - alert: QuorateManyLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[15m]) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} leader changes in 15 minutes, says {{ $labels.instance }}"
      - alert: QuorateFailedProposals
        expr: increase(etcd_server_proposals_failed_total[15m]) > 5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} proposals of {{ $labels.instance }} failed in 15 minutes"
      - alert: QuorateSlowLog
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A log sync of {{ $labels.instance }} takes {{ $value }} s (p99)"
      - alert: QuorateVerySlowLog
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "A log sync of {{ $labels.instance }} takes {{ $value }} s (p99)"
      - alert: QuorateSlowState
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Writing a table of the state takes {{ $value }} s on {{ $labels.instance }} (p99)"
      - alert: QuorateSlowPeers
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The way from {{ $labels.instance }} to {{ $labels.To }} takes {{ $value }} s (p99)"
      - alert: QuorateSlowRequests
        expr: histogram_quantile(0.99, sum by (job, instance, type, le) (rate(etcd_server_request_duration_seconds_bucket{type!="Compaction"}[5m]))) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.type }} takes {{ $value }} s on {{ $labels.instance }} (p99)"
      - alert: QuorateFailedCalls
        expr: >-
          100 * sum by (job, instance, grpc_method) (rate(grpc_server_handled_total{grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (job, instance, grpc_method) (rate(grpc_server_handled_total[5m])) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }}% of the {{ $labels.grpc_method }} calls of {{ $labels.instance }} fail"
      - alert: QuorateNearQuota
        expr: 100 * etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 95
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} has {{ $value }}% of its quota: compact, or raise it"
      - alert: QuorateFewOpenFilesLeft
        expr: 100 * process_open_fds / process_max_fds > 80
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }}% of its files open"
      - alert: QuorateFlooded
        expr: rate(quorate_client_connections_pushed_out_total[5m]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} silent connections a second are pushed out of {{ $labels.instance }}"
      - alert: QuorateLedgerReplicaSilent
        expr: max by (job, keyspace, origin) (quorate_ledger_replicas - quorate_ledger_replicas_heard) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A replica of ledger {{ $labels.keyspace }} does not hear {{ $value }} of the others: see quorate ledger status"
      - alert: QuorateLedgerNoQuorum
        expr: max by (job, keyspace, origin) (quorate_ledger_replicas_heard - quorate_ledger_quorum) < 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No replica of ledger {{ $labels.keyspace }} hears a quorum, so nothing can be appended"
      - alert: QuorateLedgerReplicaStopped
        expr: quorate_ledger_stopped == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The replica of ledger {{ $labels.keyspace }} on {{ $labels.instance }} is damaged or lacks its key: replace it"
      # The view begins again at 0 in each epoch, and a replica that restarts may show 0. `changes` counts each of these once.
      - alert: QuorateLedgerManyPrimaryChanges
        expr: max by (job, keyspace, origin) (changes(quorate_ledger_view[15m])) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The primary of ledger {{ $labels.keyspace }} has changed at least {{ $value }} times in 15 minutes"
