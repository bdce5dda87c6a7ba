# Run with: promtool test rules alerts-test.yml
# Each alert fires only for the unhealthy series, and only after its delay.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="a",job="millrace"}', values: 0x30}
      - {series: 'up{instance="b",job="millrace"}', values: 1x30}
      - {series: 'millrace_ready{instance="c"}', values: 0x30}
    alert_rule_test: [{alertname: MillraceBrokerDown, eval_time: 1m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="MillraceBrokerDown",severity="critical",instance="a",job="millrace"}', value: 1}
          - {labels: '{alertname="MillraceBrokerDown",severity="critical",instance="c"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_broker_stalled{instance="a",stalled_broker="2",cause="disk"}', values: 1x30}
      - {series: 'millrace_broker_stalled{instance="c",stalled_broker="2",cause="disk"}', values: 1x30}
    alert_rule_test: [{alertname: MillraceBrokerStalled, eval_time: 0m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceBrokerStalled",severity="critical",stalled_broker="2",cause="disk"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_partitions_offline{job="millrace"}', values: 2x30}
      - {series: 'millrace_partitions_offline{job="healthy"}', values: 0x30}
    alert_rule_test: [{alertname: MillracePartitionsOffline, eval_time: 0m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillracePartitionsOffline",severity="critical",job="millrace"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_partitions_under_replicated{job="millrace"}', values: 2x30}
      - {series: 'millrace_partitions_under_replicated{job="healthy"}', values: 0x30}
    alert_rule_test: [{alertname: MillracePartitionsUnderReplicated, eval_time: 4m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillracePartitionsUnderReplicated",severity="warning",job="millrace"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_metadata_voters_up{job="millrace"}', values: 2x30}
      - {series: 'millrace_metadata_voters{job="millrace"}', values: 4x30}
      - {series: 'millrace_metadata_voters_up{instance="a",job="split"}', values: 1x30}
      - {series: 'millrace_metadata_voters_up{instance="b",job="split"}', values: 2x30}
      - {series: 'millrace_metadata_voters{instance="a",job="split"}', values: 3x30}
      - {series: 'millrace_metadata_voters{instance="b",job="split"}', values: 3x30}
    alert_rule_test: [{alertname: MillraceMetadataQuorumLost, eval_time: 0m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceMetadataQuorumLost",severity="critical",job="millrace"}', value: 1}

  # All releases of the Helm chart have the same job. A healthy one must not hide the problems of another.
  - interval: 1m
    input_series:
      - {series: 'millrace_metadata_voters_up{job="millrace",namespace="a",service="x"}', values: 1x30}
      - {series: 'millrace_metadata_voters_up{job="millrace",namespace="a",service="y"}', values: 3x30}
      - {series: 'millrace_metadata_voters_up{job="millrace",namespace="b",service="x"}', values: 3x30}
      - {series: 'millrace_metadata_voters{job="millrace",namespace="a",service="x"}', values: 3x30}
      - {series: 'millrace_metadata_voters{job="millrace",namespace="a",service="y"}', values: 3x30}
      - {series: 'millrace_metadata_voters{job="millrace",namespace="b",service="x"}', values: 3x30}
      - {series: 'millrace_standby_lag_seconds{job="millrace",namespace="a",service="y"}', values: 1x30}
      - {series: 'millrace_standby_lag_seconds{job="millrace",namespace="b",service="x"}', values: 90x30}
      - {series: 'up{job="millrace-west"}', values: 0x30}
    promql_expr_test:
      - expr: sum by (alertname, namespace, service) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceMetadataQuorumLost",namespace="a",service="x"}', value: 1}
          - {labels: '{alertname="MillraceStandbyLagging",namespace="b",service="x"}', value: 1}
          - {labels: '{alertname="MillraceBrokerDown"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_problems{problem="FAILED_REPLICA"}', values: 1x30}
      - {series: 'millrace_problems{problem="BROKER_DOWN"}', values: 1x30}
      - {series: 'millrace_problems{problem="CLOCK_SKEW"}', values: 0x30}
    alert_rule_test: [{alertname: MillraceHealthProblem, eval_time: 4m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceHealthProblem",severity="warning",problem="FAILED_REPLICA"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_disk_free_bytes{instance="a"}', values: 199x30}
      - {series: 'millrace_disk_free_bytes{instance="b"}', values: 200x30}
      - {series: 'millrace_disk_reserve_bytes{instance="a"}', values: 100x30}
      - {series: 'millrace_disk_reserve_bytes{instance="b"}', values: 100x30}
    alert_rule_test: [{alertname: MillraceDiskAlmostFull, eval_time: 0m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceDiskAlmostFull",severity="critical",instance="a"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_log_fsync_seconds_bucket{instance="a",le="0.1"}', values: 0+95x30}
      - {series: 'millrace_log_fsync_seconds_bucket{instance="b",le="0.1"}', values: 0+100x30}
      - {series: 'millrace_log_fsync_seconds_bucket{instance="a",le="0.5"}', values: 0+100x30}
      - {series: 'millrace_log_fsync_seconds_bucket{instance="b",le="0.5"}', values: 0+100x30}
      - {series: 'millrace_log_fsync_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x30}
      - {series: 'millrace_log_fsync_seconds_bucket{instance="b",le="+Inf"}', values: 0+100x30}
    alert_rule_test: [{alertname: MillraceSlowFsync, eval_time: 9m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="MillraceSlowFsync",severity="warning",instance="a"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_group_lag_records{group="stuck",topic="t"}', values: 20000x30}
      - {series: 'millrace_group_lag_records{group="recovering",topic="t"}', values: 90000-1000x30}
      - {series: 'millrace_group_lag_records{group="close",topic="t"}', values: 0+10x30}
    alert_rule_test: [{alertname: MillraceGroupFallingBehind, eval_time: 14m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="MillraceGroupFallingBehind",severity="warning",group="stuck",topic="t"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_transactions_oldest_age_seconds{instance="a"}', values: 301+60x30}
      - {series: 'millrace_transactions_oldest_age_seconds{instance="b"}', values: 5x30}
    alert_rule_test: [{alertname: MillraceTransactionOpenTooLong, eval_time: 1m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="MillraceTransactionOpenTooLong",severity="warning",instance="a"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_problems{instance="a",problem="CAPACITY_LOW"}', values: 1x30}
      - {series: 'millrace_problems{instance="healthy",problem="CAPACITY_LOW"}', values: 0x30}
    alert_rule_test: [{alertname: MillraceCapacityLow, eval_time: 4m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceCapacityLow",severity="warning",instance="a"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_share_messages_total{job="millrace",outcome="dead_lettered"}', values: 0 1x30}
      - {series: 'millrace_share_messages_total{job="healthy",outcome="dead_lettered"}', values: 7x30}
      - {series: 'millrace_share_messages_total{job="healthy",outcome="retried"}', values: 0+1x30}
    alert_rule_test: [{alertname: MillraceDeadLetters, eval_time: 0m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceDeadLetters",severity="warning",job="millrace"}', value: 1}

  # The coordinator of "moved" changes without a new dead letter. That of "failing" changes between two dead letters.
  - interval: 1m
    input_series:
      - {series: 'millrace_queue_dead_letters_total{job="millrace",instance="a",group="failing"}', values: 3 stale}
      - {series: 'millrace_queue_dead_letters_total{job="millrace",instance="b",group="failing"}', values: _ 4x30}
      - {series: 'millrace_queue_dead_letters_total{job="millrace",instance="a",group="moved"}', values: 9 stale}
      - {series: 'millrace_queue_dead_letters_total{job="millrace",instance="b",group="moved"}', values: _ 9x30}
      - {series: 'millrace_share_messages_total{job="millrace",outcome="dead_lettered"}', values: 0 1x30}
    alert_rule_test:
      - alertname: MillraceDeadLetters
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: millrace, group: failing}
            exp_annotations:
              summary: Queue failing has written dead letters in the last 15 minutes.
              description: Read the reasons with 'millrace dlq list', fix the cause, and run 'millrace dlq redrive'.
      - {alertname: MillraceDeadLetters, eval_time: 17m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'millrace_queue_visible_messages{group="slow"}', values: 5x30}
      - {series: 'millrace_queue_oldest_age_seconds{group="slow"}', values: 901+60x30}
      - {series: 'millrace_queue_workers{group="slow"}', values: 2x30}
      - {series: 'millrace_queue_visible_messages{group="busy"}', values: 5000x30}
      - {series: 'millrace_queue_oldest_age_seconds{group="busy"}', values: 20x30}
      - {series: 'millrace_queue_workers{group="busy"}', values: 2x30}
      - {series: 'millrace_queue_visible_messages{group="postponed"}', values: 0x30}
      - {series: 'millrace_queue_oldest_age_seconds{group="postponed"}', values: 901+60x30}
      - {series: 'millrace_queue_workers{group="postponed"}', values: 2x30}
      - {series: 'millrace_queue_visible_messages{group="abandoned"}', values: 5x30}
      - {series: 'millrace_queue_oldest_age_seconds{group="abandoned"}', values: 901+60x30}
      - {series: 'millrace_queue_workers{group="abandoned"}', values: 0x30}
      - {series: 'millrace_queue_visible_messages{instance="a",group="failed"}', values: 4x30}
      - {series: 'millrace_queue_oldest_age_seconds{instance="a",group="failed"}', values: 901+60x30}
      - {series: 'millrace_queue_workers{instance="a",group="failed"}', values: 0x30}
      - {series: 'millrace_queue_dead_letter_topic{instance="b",group="busy",topic="failed"}', values: 1x30}
      - {series: 'millrace_queue_dead_letter_topic{instance="b",group="slow",topic="failed"}', values: 1x30}
      - {series: 'millrace_queue_open_dead_letters{group="rejecting"}', values: 2x30}
      - {series: 'millrace_queue_open_dead_letters{group="redriven"}', values: 2x9 0x20}
    alert_rule_test:
      - {alertname: MillraceQueueFallingBehind, eval_time: 4m, exp_alerts: []}
      - {alertname: MillraceQueueWithoutWorkers, eval_time: 9m, exp_alerts: []}
      - {alertname: MillraceDeadLettersWaiting, eval_time: 14m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="MillraceQueueFallingBehind",severity="warning",group="slow"}', value: 1}
          - {labels: '{alertname="MillraceQueueWithoutWorkers",severity="warning",group="abandoned"}', value: 1}
          - {labels: '{alertname="MillraceDeadLettersWaiting",severity="warning",group="failed"}', value: 1}
          - {labels: '{alertname="MillraceDeadLettersWaiting",severity="warning",group="rejecting"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_queue_messages_total{group="expiring",outcome="lost"}', values: 0 1x30}
      - {series: 'millrace_queue_messages_total{group="healthy",outcome="lost"}', values: 7x30}
      - {series: 'millrace_queue_messages_total{group="healthy",outcome="retried"}', values: 0+1x30}
    alert_rule_test: [{alertname: MillraceQueueLosingMessages, eval_time: 1m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceQueueLosingMessages",severity="warning",group="expiring"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_routes_failing{job="millrace"}', values: 2x30}
      - {series: 'millrace_routes_failing{job="healthy"}', values: 0x30}
    alert_rule_test: [{alertname: MillraceRouteFailing, eval_time: 4m, exp_alerts: []}]
    promql_expr_test:
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceRouteFailing",severity="warning",job="millrace"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_problems{job="a",problem="REMOTE_UPLOAD_STALLED"}', values: 1x30}
      - {series: 'millrace_problems{job="b",problem="REMOTE_OBJECT_DAMAGED"}', values: 1x30}
      - {series: 'millrace_problems{job="healthy",problem="REMOTE_STORAGE_FAILING"}', values: 1 1 0x30}
    alert_rule_test:
      - {alertname: MillraceTieredStorageFailing, eval_time: 4m, exp_alerts: []}
      - {alertname: MillraceRemoteObjectDamaged, eval_time: 0m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertstate, problem) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceTieredStorageFailing",severity="warning",job="a"}', value: 1}
          - {labels: '{alertname="MillraceRemoteObjectDamaged",severity="critical",job="b"}', value: 1}

  - interval: 1m
    input_series:
      - {series: 'millrace_standby_lag_seconds{job="a",instance="1"}', values: 90x30}
      - {series: 'millrace_standby_lag_seconds{job="a",instance="restarted"}', values: NaN NaN NaN NaN NaN NaN NaN}
      - {series: 'millrace_standby_state_age_seconds{job="b"}', values: 90x30}
      - {series: 'millrace_standby_lag_seconds{job="healthy",instance="1"}', values: 1x30}
      - {series: 'millrace_standby_lag_seconds{job="healthy",instance="cut-off"}', values: 90x30}
      - {series: 'millrace_standby_lag_seconds{job="primary"}', values: NaN NaN NaN NaN NaN NaN NaN}
      - {series: 'millrace_problems{job="c",problem="STANDBY_COPIER_STOPPED"}', values: 1x30}
      - {series: 'millrace_problems{job="healthy",problem="STANDBY_SWITCH_UNFINISHED"}', values: 1 0x30}
    alert_rule_test:
      - {alertname: MillraceStandbyLagging, eval_time: 4m, exp_alerts: []}
      - {alertname: MillraceStandbyNotCopying, eval_time: 1m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertstate, problem) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MillraceStandbyLagging",severity="warning",job="a"}', value: 1}
          - {labels: '{alertname="MillraceStandbyLagging",severity="warning",job="b"}', value: 1}
          - {labels: '{alertname="MillraceStandbyNotCopying",severity="warning",job="c"}', value: 1}
