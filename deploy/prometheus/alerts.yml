# Prometheus alert rules for Millrace. List this file under rule_files, and adapt the thresholds to your workload.
#
# The labels job, namespace and service together identify a cluster. The Prometheus Operator sets the last two for each
# release of the Helm chart. Elsewhere, use one scrape job per cluster, with a name that starts with "millrace".
groups:
  - name: millrace
    rules:
      - alert: MillraceBrokerDown
        expr: up{job=~"millrace.*"} == 0 or millrace_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} is down or not ready."
          description: Check its /ready endpoint and its log. Restart it if it has exited.

      - alert: MillraceBrokerStalled
        expr: max by (job, namespace, service, stalled_broker, cause) (millrace_broker_stalled) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.stalled_broker }} makes no progress, because {{ $labels.cause }}."
          description: Check its disk and its kernel log. It returns by itself when it makes progress again.

      - alert: MillracePartitionsOffline
        expr: max by (job, namespace, service) (millrace_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader."
          description: Run 'millrace cluster status', and start a majority of each partition's replicas.

      - alert: MillracePartitionsUnderReplicated
        expr: sum by (job, namespace, service) (millrace_partitions_under_replicated) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica that is unreachable or behind."
          description: Find its broker with 'millrace cluster status'. Do not restart other brokers meanwhile.

      - alert: MillraceMetadataQuorumLost
        expr: max by (job, namespace, service) (millrace_metadata_voters_up / millrace_metadata_voters) <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No broker reaches a majority of the metadata voters, so topics cannot be changed."
          description: Start the voters that are down, or repair the network between them.

      - alert: MillraceHealthProblem
        expr: >
          max by (job, namespace, service, problem)
          (millrace_problems{problem!~"BROKER_.*|CAPACITY_LOW|NO_LEADER|REMOTE_.*|STANDBY_.*|UNDER_REPLICATED"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster reports {{ $labels.problem }}."
          description: Run 'millrace cluster status', and look up the problem in docs/guides/troubleshooting.md.

      - alert: MillraceDiskAlmostFull
        expr: millrace_disk_free_bytes < 2 * millrace_disk_reserve_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} is close to its disk reserve, at which it rejects writes."
          description: Enlarge the disk, shorten retention, or delete records with 'millrace topic trim'.

      - alert: MillraceSlowFsync
        expr: histogram_quantile(0.99, rate(millrace_log_fsync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the fsyncs on {{ $labels.instance }} take over 100 ms."
          description: Check the disk's load and health. Move replicas away with 'millrace broker drain'.

      - alert: MillraceGroupFallingBehind
        expr: >
          max by (job, namespace, service, group, topic)
          (millrace_group_lag_records > 10000 and deriv(millrace_group_lag_records[10m]) >= 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind in {{ $labels.topic }}."
          description: Check its members with 'millrace group describe'. Restart or add consumers.

      - alert: MillraceCapacityLow
        expr: max by (job, namespace, service, instance) (millrace_problems{problem="CAPACITY_LOW"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A limit or a principal's fair share of it is 80% used on {{ $labels.instance }}."
          description: The broker's /api/v1/health names the capacity and the principal.

      - alert: MillraceTransactionOpenTooLong
        expr: millrace_transactions_oldest_age_seconds > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A transaction on {{ $labels.instance }} has blocked committed reads for over 5 minutes."
          description: Find it with 'millrace transaction list --open'. End it with 'millrace transaction abort'.

      # A dead-letter queue has no workers and old messages by design, so these two alerts leave it out.
      - alert: MillraceQueueFallingBehind
        expr: >
          max by (job, namespace, service, group)
          (millrace_queue_oldest_age_seconds > 900
          and millrace_queue_visible_messages > 0 and millrace_queue_workers > 0)
          unless on (job, namespace, service, group)
          label_replace(max without (group) (millrace_queue_dead_letter_topic), "group", "$1", "topic", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The oldest message of queue {{ $labels.group }} has waited for {{ $value | humanizeDuration }}."
          description: Run 'millrace queue describe'. Add workers, resume the queue, or fix the job that keeps failing.

      - alert: MillraceQueueWithoutWorkers
        expr: >
          max by (job, namespace, service, group) (millrace_queue_visible_messages > 0 and millrace_queue_workers == 0)
          unless on (job, namespace, service, group)
          label_replace(max without (group) (millrace_queue_dead_letter_topic), "group", "$1", "topic", "(.*)")
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.group }} has {{ $value }} messages and no worker."
          description: Start its workers. If it is no longer used, remove it with 'millrace queue delete'.

      - alert: MillraceQueueLosingMessages
        expr: sum by (job, namespace, service, group) (increase(millrace_queue_messages_total{outcome="lost"}[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.group }} have expired or were deleted before they were finished."
          description: Add workers, or raise the topic's retention.ms. In SQS, that is the MessageRetentionPeriod.

      # The second part covers the queues that have no series of their own, or are newer than the last scrape.
      - alert: MillraceDeadLetters
        expr: >
          max by (job, namespace, service, group) (millrace_queue_dead_letters_total)
          - min by (job, namespace, service, group) (min_over_time(millrace_queue_dead_letters_total[15m])) > 0
          or on (job, namespace, service)
          sum by (job, namespace, service)
          (increase(millrace_share_messages_total{outcome="dead_lettered"}[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.group }}Queue {{ . }}{{ else }}A queue{{ end }}
            has written dead letters in the last 15 minutes.
          description: Read the reasons with 'millrace dlq list', fix the cause, and run 'millrace dlq redrive'.

      - alert: MillraceDeadLettersWaiting
        expr: >
          max by (job, namespace, service, group) (millrace_queue_visible_messages) > 0
          and on (job, namespace, service, group)
          label_replace(max without (group) (millrace_queue_dead_letter_topic), "group", "$1", "topic", "(.*)")
          or max by (job, namespace, service, group) (millrace_queue_open_dead_letters) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.group }} has {{ $value }} dead letters that wait for an operator."
          description: Run 'millrace dlq list' for the topic in which they have failed. Then redrive or purge them.

      - alert: MillraceRouteFailing
        expr: max by (job, namespace, service) (millrace_routes_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} routes have failed or are retrying."
          description: Find them with 'millrace route list', and read the error with 'millrace route describe'.

      - alert: MillraceTieredStorageFailing
        expr: >
          max by (job, namespace, service, problem)
          (millrace_problems{problem=~"REMOTE_STORAGE_FAILING|REMOTE_UPLOAD_STALLED"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tiered storage reports {{ $labels.problem }}. The disks fill up while uploads lag."
          description: Read the error with 'millrace cluster status', and the upload lag with 'millrace topic describe'.

      - alert: MillraceRemoteObjectDamaged
        expr: max by (job, namespace, service) (millrace_problems{problem="REMOTE_OBJECT_DAMAGED"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "An object of a tiered topic is missing or corrupt, and consumers stop at it."
          description: Find the object with 'millrace cluster status', and see docs/guides/troubleshooting.md.

      - alert: MillraceStandbyLagging
        expr: >-
          min by (job, namespace, service) (millrace_standby_lag_seconds) > 60
          or min by (job, namespace, service) (millrace_standby_state_age_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby's records or positions are {{ $value | humanizeDuration }} behind the primary."
          description: Run 'millrace standby status', and see docs/guides/troubleshooting.md.

      - alert: MillraceStandbyNotCopying
        expr: max by (job, namespace, service, problem) (millrace_problems{problem=~"STANDBY_.*"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The cluster reports {{ $labels.problem }}. A failover would lose what is not copied."
          description: Run 'millrace standby status', and see docs/guides/troubleshooting.md.
