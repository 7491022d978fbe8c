# Alert rules for rast. The scrape job of each cluster has a name that begins with `rast`: see monitoring.md.
groups:
  - name: rast
    rules:
      # Service discovery drops the targets of deleted pods, so a job that has vanished counts too.
      - alert: RastClusterDown
        expr: >
          (count by (job) (count_over_time(up{job=~"rast.*"}[1h])) unless count by (job) (up{job=~"rast.*"} == 1))
          or on () absent(up{job=~"rast.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ or $labels.job "rast" }} answers Prometheus'
          action: "Start the nodes. If they run, read the error on Prometheus' page of targets."

      # The nodes' own warnings, with their severities. Three codes have alerts below of their own.
      - alert: RastTrouble
        expr: max by (job, code, member, severity) (rast_warning{severity!="notice", code!~"member_down|no_leader|other_cluster"})
        for: 1m
        annotations:
          summary: "{{ $labels.job }} reports {{ $labels.code }}{{ with $labels.member }} for node {{ . }}{{ end }}"
          action: "Run `rast status`. It has the measurement and the next step. See docs/operations/troubleshooting.md."

      # Two clusters that do not call each other both look healthy. Only their ids differ.
      - alert: RastTwoClusters
        expr: >
          count by (job) (count by (job, id) (rast_cluster_info)) > 1
          or max by (job) (rast_condition{condition="other_cluster"}) > 0
          or max by (job) (rast_warning{code="other_cluster"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes of {{ $labels.job }} belong to different clusters"
          action: "Run `rast status` with all endpoints, and see docs/operations/recovery.md."

      - alert: RastNoLeader
        expr: max by (job) (rast_raft_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader, so it accepts no writes"
          action: "Run `rast status` with all endpoints. It names the cause and the next step."

      - alert: RastNodeDown
        expr: up{job=~"rast.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer Prometheus"
          action: "Run `rast status`. If the node is healthy there, read the error on Prometheus' page of targets."

      - alert: RastMemberUnhealthy
        expr: min by (job, peer) (rast_member_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} does not answer the leader"
          action: "Run `rast status` with all endpoints. It names the cause and the next step."

      # The leader does not list itself. So half of the other voters, rounded down, is all that may be missing.
      - alert: RastQuorumAtRisk
        expr: >
          count by (job) (rast_member_healthy == 0 unless rast_member_is_voter == 0)
          >= floor(count by (job) (rast_member_healthy unless rast_member_is_voter == 0) / 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "If one more node of {{ $labels.job }} fails, it accepts no writes"
          action: "Run `rast status` with all endpoints. Restart no healthy node meanwhile."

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

      - alert: RastDiskFillsUp
        expr: predict_linear(rast_disk_free_bytes[6h], 86400) < rast_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} of {{ $labels.job }} is full within a day"
          action: "Enlarge the disk, or free some space."

      - alert: RastBusyEventLoop
        expr: histogram_quantile(0.999, sum by (job, instance, le) (rate(rast_loop_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} of {{ $labels.job }} wait {{ $value | humanizeDuration }}"
          action: "The node's log names the kind of work. Send smaller values and transactions, or add CPU time."

      # All nodes have the cluster's tokens, so it fires once for each cluster.
      - alert: RastTokenExpires
        expr: min by (job) (rast_token_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A token of {{ $labels.job }} expires within 7 days"
          action: "Find it with `rast token list`, and replace it: see docs/operations/security.md."

      # Only the node that sent a backup knows of it, until it restarts: 0 means none. A new cluster has 26 hours too.
      - alert: RastNoRecentBackup
        expr: >
          time() - max by (job) (max_over_time(rast_last_backup_timestamp_seconds[26h])) > 26 * 3600
          and count by (job) (count_over_time(rast_last_backup_timestamp_seconds[1d] offset 26h))
          and count by (job) (rast_last_backup_timestamp_seconds)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had no complete backup for 26 hours"
          action: "Read the log of the timer or CronJob that runs `rast backup`."

      - alert: RastScrubFailed
        expr: >
          increase(rast_scrub_bad_files_total[1d]) > 0
          or rast_scrub_bad_files_total > rast_scrub_repaired_files_total
        labels: {severity: warning}
        annotations:
          summary: "A scrub has found a bad file on {{ $labels.instance }} of {{ $labels.job }}"
          action: "The node's log says whether it has replaced the file. Replace a disk that does this twice."

      # In etcd's API, 500 is an ordinary answer, for example about an election that has no leader.
      # Kubernetes gets 501 when it probes for newer methods.
      - alert: RastErrors
        expr: >
          sum by (job, instance, route, status)
          (rate(rast_http_requests_total{status=~"5..", status!~"500|501", route!="/readyz"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} answers {{ $labels.route }} with {{ $labels.status }}"
          action: "The member `code` of the response names the reason."

      # Overload is no fault of a node, so no warning reports it. In etcd's API, a full quota counts as 429 too.
      # Reads have the routes of writes, but other methods.
      - alert: RastRefusesRequests
        expr: >
          sum by (job, method, route) (rate(rast_http_requests_total{status="429"}[2m]))
          / sum by (job, method, route) (rate(rast_http_requests_total[2m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses {{ $value | humanizePercentage }} of {{ $labels.method }} {{ $labels.route }} with 429"
          action: "Run `rast usage --clients` to find the client that sends too much. `rast status` names a full quota."
