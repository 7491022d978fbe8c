# Alert rules for rast. Use one scrape job per cluster, with a name that starts with `rast` (see monitoring.md).
groups:
  - name: rast
    rules:
      # Also fires if the job has disappeared, because service discovery drops the targets of deleted pods.
      - alert: RastClusterDown
        expr: >
          (count by (job) (count_over_time(up{job=~"rast.*"}[1h])) unless count by (job) (up{job=~"rast.*"} == 1))
          or on () absent(up{job=~"rast.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape any node in {{ or $labels.job "rast" }}'
          action: "Start the nodes. If they are already running, check the scrape error on the Prometheus Targets page."

      # Relays the nodes' warnings with their original severity. The excluded codes have dedicated alerts below.
      - alert: RastTrouble
        expr: max by (job, code, member, severity) (rast_warning{severity!="notice", code!~"member_down|no_leader|other_cluster"})
        for: 1m
        annotations:
          summary: "{{ $labels.job }} reports {{ $labels.code }}{{ with $labels.member }} for node {{ . }}{{ end }}"
          action: "Run `rast status` for details and the suggested fix. See docs/operations/troubleshooting.md."

      # Two clusters that never contact each other both appear healthy, so compare their ids.
      - alert: RastTwoClusters
        expr: >
          count by (job) (count by (job, id) (rast_cluster_info)) > 1
          or max by (job) (rast_condition{condition="other_cluster"}) > 0
          or max by (job) (rast_warning{code="other_cluster"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The nodes in {{ $labels.job }} belong to different clusters (possible split brain)"
          action: "Run `rast status` with all endpoints and compare the cluster ids. See docs/operations/recovery.md."

      - alert: RastNoLeader
        expr: max by (job) (rast_raft_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader and cannot accept writes"
          action: "Run `rast status` with all endpoints to see the cause and the suggested fix."

      - alert: RastNodeDown
        expr: up{job=~"rast.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }} in {{ $labels.job }}"
          action: "Run `rast status`. If the node is healthy, check the scrape error on the Prometheus Targets page."

      - alert: RastMemberUnhealthy
        expr: min by (job, peer) (rast_member_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} in {{ $labels.job }} is not responding to the leader or is not replicating"
          action: "Run `rast status` with all endpoints to see the cause and the suggested fix."

      # The leader exports these metrics only for the other members. It can lose half of the other voters, rounded down.
      - alert: RastQuorumAtRisk
        expr: >
          count by (job) (rast_member_healthy == 0 unless rast_member_is_voter == 0)
          >= floor(count by (job) (rast_member_healthy unless rast_member_is_voter == 0) / 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} will lose quorum if one more node fails"
          action: "Run `rast status` with all endpoints and repair the failed nodes. Do not restart any healthy node."

      - alert: RastMemberLags
        expr: max by (job, peer) (rast_member_lag) > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} in {{ $labels.job }} is {{ $value | humanize }} log entries behind the leader"
          action: "Check that node's log for disk or network problems."

      - alert: RastFrequentElections
        expr: max by (job) (increase(rast_raft_leader_changes_total[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} had {{ $value | humanize }} leader changes in the last 10 minutes"
          action: "Check network and disk latency, or increase --election-timeout."

      - alert: RastDiskFillsUp
        expr: predict_linear(rast_disk_free_bytes[6h], 86400) < rast_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk on {{ $labels.instance }} in {{ $labels.job }} is predicted to fill up within 24 hours"
          action: "Free disk space or enlarge the volume."

      - alert: RastBusyEventLoop
        expr: histogram_quantile(0.999, sum by (job, instance, le) (rate(rast_loop_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A busy event loop on {{ $labels.instance }} in {{ $labels.job }} is delaying requests by {{ $value | humanizeDuration }}"
          action: "Check the node's log for the slow operation. Use smaller values and transactions, or allocate more CPU."

      # Tokens are replicated to every node, so aggregate to one alert per cluster.
      - alert: RastTokenExpires
        expr: min by (job) (rast_token_expiry_timestamp_seconds > 0) - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A token in {{ $labels.job }} expires within 7 days"
          action: "Run `rast token list` to identify the token, then rotate it. See docs/operations/security.md."

      # Only the node that sent a backup reports it, and a restart resets the metric to 0.
      # New clusters have a grace period of 26 hours.
      - alert: RastNoRecentBackup
        expr: >
          time() - max by (job) (max_over_time(rast_last_backup_timestamp_seconds[26h])) > 26 * 3600
          and count by (job) (count_over_time(rast_last_backup_timestamp_seconds[1d] offset 26h))
          and count by (job) (rast_last_backup_timestamp_seconds)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not been backed up in the last 26 hours"
          action: "Check the logs of the systemd service or CronJob that runs `rast backup`."

      - alert: RastScrubFailed
        expr: >
          increase(rast_scrub_bad_files_total[1d]) > 0
          or rast_scrub_bad_files_total > rast_scrub_repaired_files_total
        labels: {severity: warning}
        annotations:
          summary: "A scrub found a corrupted, missing or unreadable file on {{ $labels.instance }} in {{ $labels.job }}"
          action: "Check the node's log to confirm that the file was repaired. If this happens again, replace the disk."

      # 500 is a normal response in the etcd API, for example when an election has no leader.
      # Kubernetes receives 501 when it probes for newer methods.
      - alert: RastErrors
        expr: >
          sum by (job, instance, route, status)
          (rate(rast_http_requests_total{status=~"5..", status!~"500|501", route!="/readyz"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.job }} is returning {{ $labels.status }} for {{ $labels.route }}"
          action: "Check the `code` field of the error responses for the cause."

      # Nodes do not report client overload as a warning. In the etcd API, an exceeded quota also counts as 429.
      # Reads and writes share routes, so group by method as well.
      - alert: RastRefusesRequests
        expr: >
          sum by (job, method, route) (rate(rast_http_requests_total{status="429"}[2m]))
          / sum by (job, method, route) (rate(rast_http_requests_total[2m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is rejecting {{ $value | humanizePercentage }} of {{ $labels.method }} {{ $labels.route }} requests with 429"
          action: "Run `rast usage --clients` to find the busiest client, and `rast status` to check for exceeded quotas."
