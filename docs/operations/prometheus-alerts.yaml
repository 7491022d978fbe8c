# Alert rules for rast. The scrape job of each cluster has a name that begins with `rast`: see alerts.md.
groups:
  - name: rast
    rules:
      - alert: RastNoLeader
        expr: max by (job) (rast_raft_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader, so it accepts no writes"
          action: "Run `rast status`. Start the missing nodes with their data."

      - alert: RastNodeDown
        expr: up{job=~"rast.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer Prometheus"
          action: "Restart the node."

      - alert: RastMemberUnhealthy
        expr: min by (job, peer) (rast_member_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} does not answer the leader"
          action: "Restart the node, or repair the network between the nodes."

      # The series are those of the leader, which does not list itself. So half of them is all that may be missing.
      - alert: RastQuorumAtRisk
        expr: count by (job) (rast_member_healthy == 0) >= count by (job) (rast_member_healthy) / 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "If one more node of {{ $labels.job }} fails, it accepts no writes"
          action: "Restart the nodes that do not answer."

      - alert: RastMemberLags
        expr: max by (job, peer) (rast_member_lag) > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value | humanize }} entries behind"
          action: "Read the log of that node."

      - alert: RastFrequentElections
        expr: max by (job) (increase(rast_raft_leader_changes_total[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has changed its leader {{ $value | humanize }} times in 10 minutes"
          action: "Look for a slow network or disk, or raise --election-timeout."

      - alert: RastUnhealthyNode
        expr: max by (job, instance, condition) (rast_condition{condition!~"whole|disk_full"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has the condition {{ $labels.condition }}"
          action: "See docs/operations/recovery.md."

      - alert: RastStatesDiffer
        expr: max by (job) (rast_raft_states_differ) > 0
        labels: {severity: critical}
        annotations:
          summary: "No majority of {{ $labels.job }} has the same state, so it accepts no writes"
          action: "Compare backups: see docs/operations/recovery.md."

      - alert: RastSlowDisk
        expr: >
          histogram_quantile(0.99, sum by (job, instance, le) (rate(rast_disk_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} needs {{ $value | humanizeDuration }} for a disk sync"
          action: "Look for other users of the disk, or replace it. Each write waits for the disks of a majority."

      - alert: RastDiskFull
        expr: max by (job, instance) (rast_condition{condition="disk_full"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} of {{ $labels.job }} is full"
          action: "Free some space."

      - alert: RastDiskFillsUp
        expr: predict_linear(rast_disk_free_bytes[6h], 86400) < rast_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} of {{ $labels.job }} is full within a day"
          action: "Enlarge the disk, or free some space."

      - alert: RastStoreFillsUp
        expr: rast_store_memory_bytes > 0.8 * rast_store_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} of {{ $labels.job }} has used 80 % of its memory"
          action: "Delete keys, or add memory to all nodes. A full store refuses writes."

      - alert: RastBusyEventLoop
        expr: histogram_quantile(0.999, sum by (job, instance, le) (rate(rast_loop_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} of {{ $labels.job }} wait {{ $value | humanizeDuration }}"
          action: "The node's log names the kind of work. Send smaller values and transactions, or add CPU time."

      - alert: RastConnections
        expr: rast_http_connections > 9000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has {{ $value | humanize }} of 10,000 connections"
          action: "Distribute the clients, or raise --max-connections."

      # A node without certificates reports 0.
      - alert: RastCertificateExpires
        expr: (rast_certificate_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate or CA of {{ $labels.instance }} of {{ $labels.job }} ends within 7 days, or has ended"
          action: "Find it with `rast cert list`, and renew it: see docs/operations/security.md."

      # Members differ for a while when they are secured one at a time.
      - alert: RastMemberLessProtected
        expr: max by (job) (rast_members_less_protected) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} lacks a protection that another one has"
          action: "Run `rast status`. It names the member and the options to change."

      - alert: RastTokensFilesDiffer
        expr: max by (job) (rast_tokens_files_differ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The members of {{ $labels.job }} have different tokens files"
          action: "Run `rast status`. Copy one file to all members, or use `rast token import FILE`."

      - alert: RastTokensFileReloadFailed
        expr: max by (job, instance) (rast_tokens_file_reload_failed) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} cannot use its changed tokens file"
          action: "Correct the file: the node's log names the error. The old tokens stay valid until then."

      - alert: RastErrors
        expr: >
          sum by (job, instance, route, status)
          (rate(rast_http_requests_total{status=~"5..", route!="/readyz"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} answers {{ $labels.route }} with {{ $labels.status }}"
          action: "The member `code` of the response names the reason."
