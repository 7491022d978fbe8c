# Tests of the alert rules: promtool test rules prometheus-alerts-test.yaml
# Each test lists exactly the alerts that fire.
rule_files: [prometheus-alerts.yaml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster fires nothing, also when a node restarts and the leader changes
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'up{job="rast", instance="a"}', values: "1x20 0x2 1x40"}
      - {series: 'rast_raft_has_leader{job="rast", instance="a"}', values: "1x20 _x2 1x40"}
      - {series: 'rast_raft_has_leader{job="rast", instance="b"}', values: "1x20 0 1x41"}
      - {series: 'rast_raft_leader_changes_total{job="rast", instance="b"}', values: "1x20 2x42"}
      - {series: 'rast_member_healthy{job="rast", instance="b", peer="1"}', values: "_x20 0x2 1x40"}
      - {series: 'rast_member_healthy{job="rast", instance="b", peer="3"}', values: "_x20 1x42"}
      - {series: 'rast_member_lag{job="rast", instance="b", peer="1"}', values: "_x20 20000x2 0x40"}
      - {series: 'rast_condition{job="rast", instance="a", condition="whole"}', values: "1x62"}
      - {series: 'rast_disk_free_bytes{job="rast", instance="a"}', values: "50e9-1e4x62"}
      - {series: 'rast_disk_reserve_bytes{job="rast", instance="a"}', values: "67108864x62"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", route="/kv/{key}", status="503"}', values: "0x62"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", route="/readyz", status="503"}', values: "0+1x62"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", route="/v3/{call}", status="500"}', values: "0+1x62"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", route="none", status="501"}', values: "0+1x62"}
      - {series: 'rast_warning{job="rast", instance="a", code="slow_disk", severity="warning"}', values: "_x20 1 stale"}
      - {series: 'rast_warning{job="rast", instance="a", code="even_voters", severity="notice"}', values: "1x62"}
      - {series: 'rast_cluster_info{job="rast", instance="a", id="1f"}', values: "1x62"}
      - {series: 'rast_cluster_info{job="rast", instance="b", id="1f"}', values: "1x62"}
      - {series: 'rast_cluster_info{job="rast-test", instance="c", id="2e"}', values: "1x62"}
      - {series: 'rast_scrub_bad_files_total{job="rast", instance="a"}', values: "1x62"}
      - {series: 'rast_scrub_repaired_files_total{job="rast", instance="a"}', values: "1x62"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m15s}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 6m}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m}

  - name: one of three nodes is dead
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'up{job="rast", instance="c"}', values: "0x40"}
      - {series: 'rast_raft_has_leader{job="rast", instance="a"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="2"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="3"}', values: "0x40"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 45s}
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RastNodeDown"}', value: 1}
          - {labels: '{alertname="RastMemberUnhealthy", peer="3"}', value: 1}
          - {labels: '{alertname="RastQuorumAtRisk"}', value: 1}

  - name: five nodes can lose two, so the quorum is at risk from the second on
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="2"}', values: "0x80"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="3"}', values: "1x40 0x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="4"}', values: "1x80"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="5"}', values: "1x80"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing", alertname="RastQuorumAtRisk"}', eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="RastQuorumAtRisk"})
        eval_time: 18m
        exp_samples: [{labels: '{alertname="RastQuorumAtRisk"}', value: 1}]

  - name: lost quorum, and the first errors of clients
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_raft_has_leader{job="rast", instance="a"}', values: "1x20 0x20"}
      - {series: 'rast_raft_has_leader{job="rast", instance="b"}', values: "1x20 0x20"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", route="/kv/{key}", status="503"}', values: "0x20 3x20"}
      - {series: 'rast_raft_leader_changes_total{job="rast", instance="a"}', values: "1x10 2x3 3x3 4x3 6x21"}
    promql_expr_test:
      - expr: count by (alertname, status) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RastNoLeader"}', value: 1}
          - {labels: '{alertname="RastErrors", status="503"}', value: 1}
          - {labels: '{alertname="RastFrequentElections"}', value: 1}

  - name: nodes with all other problems
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_member_lag{job="rast", instance="a", peer="2"}', values: "50000x160"}
      - {series: 'rast_disk_free_bytes{job="rast", instance="a"}', values: "10e9-5e6x160"}
      - {series: 'rast_disk_reserve_bytes{job="rast", instance="a"}', values: "67108864x160"}
      - {series: 'rast_loop_seconds_bucket{job="rast", instance="a", le="0.1024"}', values: "0+50x160"}
      - {series: 'rast_loop_seconds_bucket{job="rast", instance="a", le="0.4096"}', values: "0+99x160"}
      - {series: 'rast_loop_seconds_bucket{job="rast", instance="a", le="+Inf"}', values: "0+99x160"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 38m
        exp_samples:
          - {labels: '{alertname="RastMemberLags"}', value: 1}
          - {labels: '{alertname="RastDiskFillsUp"}', value: 1}
          - {labels: '{alertname="RastBusyEventLoop"}', value: 1}

  - name: half of the writes get 429 beside many reads; in other clusters few do, or only for a minute
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", method="GET", route="/kv/{key}", status="200"}', values: "0+90000x40"}
      - {series: 'rast_http_requests_total{job="rast", instance="a", method="PUT", route="/kv/{key}", status="200"}', values: "0+100x40"}
      - {series: 'rast_http_requests_total{job="rast", instance="b", method="PUT", route="/kv/{key}", status="429"}', values: "0+100x40"}
      - {series: 'rast_http_requests_total{job="rast-few", instance="c", method="PUT", route="/kv/{key}", status="200"}', values: "0+100x40"}
      - {series: 'rast_http_requests_total{job="rast-few", instance="c", method="PUT", route="/kv/{key}", status="429"}', values: "0+1x40"}
      - {series: 'rast_http_requests_total{job="rast-burst", instance="d", method="PUT", route="/kv/{key}", status="200"}', values: "0+100x40"}
      - {series: 'rast_http_requests_total{job="rast-burst", instance="d", method="PUT", route="/kv/{key}", status="429"}', values: "0+900x4 3600x36"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m30s
        exp_samples:
          - {labels: '{alertname="RastRefusesRequests", job="rast"}', value: 1}
    alert_rule_test:
      - alertname: RastRefusesRequests
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: rast, method: PUT, route: "/kv/{key}", severity: warning}
            exp_annotations:
              summary: "rast is rejecting 50% of PUT /kv/{key} requests with 429"
              action: "Run `rast usage --clients` to find the busiest client, and `rast status` to check for exceeded quotas."

  - name: tokens that expire in 6 days, in 8 days, and never
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_token_expiry_timestamp_seconds{job="rast", instance="a"}', values: "518400x8"}
      - {series: 'rast_token_expiry_timestamp_seconds{job="later", instance="b"}', values: "691200x8"}
      - {series: 'rast_token_expiry_timestamp_seconds{job="never", instance="c"}', values: "0x8"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="RastTokenExpires", job="rast"}', value: 1}

  - name: no node answers, and then the targets vanish
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="a"}', values: "1x4 0x20 stale"}
      - {series: 'up{job="rast", instance="b"}', values: "1x4 0x20 stale"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m30s}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RastClusterDown", severity="critical"}', value: 1}
          - {labels: '{alertname="RastNodeDown", severity="warning"}', value: 2}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RastClusterDown", job="rast"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="RastClusterDown"}', value: 1}

  - name: one of two clusters vanishes
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'up{job="rast-test", instance="a"}', values: "1x4 stale"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RastClusterDown", job="rast-test"}', value: 1}

  - name: two healthy clusters in one job, and a node that has found another cluster
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_cluster_info{job="rast", instance="a", id="1f"}', values: "1x20"}
      - {series: 'rast_cluster_info{job="rast", instance="b", id="2e"}', values: "1x20"}
      - {series: 'rast_condition{job="rast-test", instance="c", condition="other_cluster"}', values: "1x20"}
      - {series: 'rast_warning{job="rast-old", instance="d", code="other_cluster", severity="critical"}', values: "1x20"}
    promql_expr_test:
      - expr: count by (alertname, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="RastTwoClusters", job="rast", severity="critical"}', value: 1}
          - {labels: '{alertname="RastTwoClusters", job="rast-test", severity="critical"}', value: 1}
          - {labels: '{alertname="RastTwoClusters", job="rast-old", severity="critical"}', value: 1}

  - name: learners do not count for the quorum, and four voters can lose only one
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="2"}', values: "1x40"}
      - {series: 'rast_member_is_voter{job="rast", instance="a", peer="2"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="3"}', values: "1x40"}
      - {series: 'rast_member_is_voter{job="rast", instance="a", peer="3"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="4"}', values: "0x40"}
      - {series: 'rast_member_is_voter{job="rast", instance="a", peer="4"}', values: "0x40"}
      - {series: 'rast_member_healthy{job="rast", instance="a", peer="5"}', values: "0x40"}
      - {series: 'rast_member_is_voter{job="rast", instance="a", peer="5"}', values: "0x40"}
      - {series: 'rast_member_healthy{job="rast-four", instance="a", peer="2"}', values: "0x40"}
      - {series: 'rast_member_is_voter{job="rast-four", instance="a", peer="2"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast-four", instance="a", peer="3"}', values: "1x40"}
      - {series: 'rast_member_is_voter{job="rast-four", instance="a", peer="3"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast-four", instance="a", peer="4"}', values: "1x40"}
      - {series: 'rast_member_is_voter{job="rast-four", instance="a", peer="4"}', values: "1x40"}
      - {series: 'rast_member_healthy{job="rast-four", instance="a", peer="5"}', values: "1x40"}
      - {series: 'rast_member_is_voter{job="rast-four", instance="a", peer="5"}', values: "0x40"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RastMemberUnhealthy", job="rast"}', value: 2}
          - {labels: '{alertname="RastMemberUnhealthy", job="rast-four"}', value: 1}
          - {labels: '{alertname="RastQuorumAtRisk", job="rast-four"}', value: 1}

  - name: a scrub has replaced a file, and another one could not
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_scrub_bad_files_total{job="rast", instance="a"}', values: "0x4 1x20"}
      - {series: 'rast_scrub_repaired_files_total{job="rast", instance="a"}', values: "0x4 1x20"}
      - {series: 'rast_scrub_bad_files_total{job="rast", instance="b"}', values: "1x24"}
      - {series: 'rast_scrub_repaired_files_total{job="rast", instance="b"}', values: "0x24"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RastScrubFailed", instance="a"}', value: 1}
          - {labels: '{alertname="RastScrubFailed", instance="b"}', value: 1}

  - name: each trouble fires once with its severity, though all nodes report it
    interval: 15s
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x200"}
      - {series: 'rast_warning{job="rast", instance="a", code="slow_disk", member="2", severity="warning"}', values: "1x9"}
      - {series: 'rast_warning{job="rast", instance="b", code="slow_disk", member="2", severity="warning"}', values: "1x9"}
      - {series: 'rast_warning{job="rast", instance="a", code="majority_lost", severity="critical"}', values: "1x9"}
    promql_expr_test:
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="RastTrouble", code="slow_disk", severity="warning"}', value: 1}
          - {labels: '{alertname="RastTrouble", code="majority_lost", severity="critical"}', value: 1}
