# Tests of the alert about backups. They span more than a day, so they take larger steps.
rule_files: [prometheus-alerts.yaml]
evaluation_interval: 5m

tests:
  - name: no backup ever; one after an hour; one after ten hours, from a node that has restarted since
    interval: 5m
    input_series:
      - {series: 'up{job="rast", instance="z"}', values: "1x340"}
      - {series: 'rast_last_backup_timestamp_seconds{job="rast-never", instance="a"}', values: "0x340"}
      - {series: 'rast_last_backup_timestamp_seconds{job="rast-old", instance="a"}', values: "0x12 3600x328"}
      - {series: 'rast_last_backup_timestamp_seconds{job="rast", instance="a"}', values: "0x120 36000x20 0x200"}
      - {series: 'rast_last_backup_timestamp_seconds{job="rast", instance="b"}', values: "0x340"}
      - {series: 'rast_last_backup_timestamp_seconds{job="rast-new", instance="a"}', values: "_x300 0x40"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25h}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 26h30m
        exp_samples:
          - {labels: '{alertname="RastNoRecentBackup", job="rast-never"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 27h10m
        exp_samples:
          - {labels: '{alertname="RastNoRecentBackup", job="rast-never"}', value: 1}
          - {labels: '{alertname="RastNoRecentBackup", job="rast-old"}', value: 1}
