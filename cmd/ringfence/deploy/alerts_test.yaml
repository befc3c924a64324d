# Tests of alerts.yaml: promtool test rules alerts_test.yaml
#
# A series has one value for each minute. Each test lists all alerts that fire at some times.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a restart and an update are no alert
    interval: 1m
    input_series:
      - {series: 'ringfence_members_silent{job="shop",instance="a"}', values: 0 1 0 1 0x30}
      - {series: 'ringfence_tolerates{job="shop",instance="a"}', values: 1 0 1 0 1x30}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="mixed-builds"}', values: 0 1x20 0x13}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="unencrypted"}', values: 1x34}
      - {series: 'ringfence_raft_leaderships_total{job="shop",instance="a"}', values: 0+20x4 80x29}
      - {series: 'ringfence_build_info{job="shop",instance="a"}', values: 1x34}
      - {series: 'up{job="shop",instance="a"}', values: 1 0 1x32}
    promql_expr_test:
      - expr: &firing count by (alertname, cause) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples: []
      - expr: *firing
        eval_time: 34m
        exp_samples: []
  - name: a dead member is one alert, whoever reports it
    interval: 1m
    input_series:
      - {series: 'ringfence_members_silent{job="shop",instance="a"}', values: 0 1x20}
      - {series: 'ringfence_members_silent{job="shop",instance="b"}', values: 0 1x20}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="node-down"}', values: 0 1x20}
      - {series: 'ringfence_tolerates{job="shop",instance="a"}', values: 1 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="RingfenceMemberDown"}', value: 1}
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - {labels: '{alertname="RingfenceMemberDown"}', value: 1}
          - {labels: '{alertname="RingfenceNoFailureTolerated"}', value: 1}
  - name: a single node never tolerated a failure
    interval: 1m
    input_series:
      - {series: 'ringfence_tolerates{job="shop",instance="a"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []
  - name: a zone is gone for good
    interval: 1m
    input_series:
      - {series: 'ringfence_tolerates_zones{job="shop",instance="a"}', values: 1 0x40}
      - {series: 'ringfence_tolerates_zones{job="plain",instance="b"}', values: 0x41}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="zones"}', values: 1x41}
    promql_expr_test:
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RingfenceNoZoneTolerated"}', value: 1}
  - name: causes of doctor
    interval: 1m
    input_series:
      - {series: 'ringfence_problems{job="shop",instance="a",cause="no-majority"}', values: 1x62}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="dropped-alarm"}', values: 1x62}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="mixed-builds"}', values: 1x62}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="clocks"}', values: 1x62}
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="RingfenceAlarmDropped"}', value: 1}
      - expr: *firing
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="RingfenceAlarmDropped"}', value: 1}
          - {labels: '{alertname="RingfenceShardsWithoutOwner"}', value: 1}
          - {labels: '{alertname="RingfenceUpdateUnfinished"}', value: 1}
          - {labels: '{alertname="RingfenceProblem",cause="clocks"}', value: 1}
  - name: work fails, its owner changes, and then it recovers
    interval: 1m
    input_series:
      - {series: 'ringfence_work_failing{job="shop",instance="a"}', values: 2x9 0x5 2x3 0x10}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="failing-work"}', values: 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RingfenceWorkFailing"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RingfenceWorkFailing"}', value: 1}
      - expr: *firing
        eval_time: 28m
        exp_samples: []
  - name: scrapes fail, also in a job of another product
    interval: 1m
    input_series:
      - {series: 'ringfence_build_info{job="shop",instance="a"}', values: 1 stale}
      - {series: 'up{job="shop",instance="a"}', values: 1 0x20}
      - {series: 'up{job="shop",instance="b"}', values: 1x9 0x11}
      - {series: 'up{job="other",instance="c"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RingfenceScrapeFails"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="RingfenceScrapeFails"}', value: 1}
          - {labels: '{alertname="RingfenceAllScrapesFail"}', value: 1}
  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'ringfence_store_disk_size_bytes{job="shop",instance="a"}', values: 1000x20}
      - {series: 'ringfence_store_disk_free_bytes{job="shop",instance="a"}', values: 500 90x9 40x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RingfenceDiskNearlyFull"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="RingfenceDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="RingfenceDiskFull"}', value: 1}
  - name: a small disk comes near its reserve
    interval: 1m
    input_series:
      - {series: 'ringfence_store_disk_size_bytes{job="shop",instance="a"}', values: 1000x20}
      - {series: 'ringfence_store_disk_reserve_bytes{job="shop",instance="a"}', values: 140x20}
      - {series: 'ringfence_store_disk_free_bytes{job="shop",instance="a"}', values: 500 400x9 200x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RingfenceDiskNearlyFull"}', value: 1}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="RingfenceDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="RingfenceDiskFull"}', value: 1}
  - name: a certificate of 100 minutes runs out
    interval: 1m
    input_series:
      - {series: 'ringfence_certificate_start_timestamp_seconds{job="shop",instance="a",kind="own"}', values: 0x110}
      - {series: 'ringfence_certificate_expiry_timestamp_seconds{job="shop",instance="a",kind="own"}', values: 6000x110}
      - {series: 'ringfence_certificate_expiring{job="shop",instance="a",kind="own"}', values: 0x79 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples: []
      - expr: *firing
        eval_time: 85m
        exp_samples:
          - {labels: '{alertname="RingfenceCertificateExpiring"}', value: 1}
      - expr: *firing
        eval_time: 96m
        exp_samples:
          - {labels: '{alertname="RingfenceCertificateExpiring"}', value: 1}
          - {labels: '{alertname="RingfenceCertificateAtItsEnd"}', value: 1}
      - expr: *firing
        eval_time: 105m
        exp_samples:
          - {labels: '{alertname="RingfenceCertificateExpiring"}', value: 1}
          - {labels: '{alertname="RingfenceCertificateAtItsEnd"}', value: 1}
  - name: a node in trouble
    interval: 1m
    input_series:
      - {series: 'ringfence_serving{job="shop",instance="a"}', values: 0x40}
      - {series: 'ringfence_store_disk_stalled_seconds{job="shop",instance="a"}', values: 3x40}
      - {series: 'ringfence_certificate_renewal_failed{job="shop",instance="a",kind="web"}', values: 1x40}
      - {series: 'ringfence_raft_leaderships_total{job="shop",instance="a"}', values: 0+1x40}
      - {series: 'ringfence_activations_reset_total{job="shop",instance="a"}', values: 0+1x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RingfenceNotServing"}', value: 1}
          - {labels: '{alertname="RingfenceDiskStalled"}', value: 1}
          - {labels: '{alertname="RingfenceRenewalFailed"}', value: 1}
          - {labels: '{alertname="RingfenceLeadersChange"}', value: 1}
          - {labels: '{alertname="RingfenceObjectsCrash"}', value: 1}
  - name: a gateway loses its cluster
    interval: 1m
    input_series:
      - {series: 'ringfence_gateway_ready{job="shop",instance="a"}', values: 1x19 0x20}
      - {series: 'ringfence_web_requests_total{job="shop",instance="a",kind="call",status="2xx"}', values: 0+100x19 1900x20}
      - {series: 'ringfence_web_requests_total{job="shop",instance="a",kind="call",status="5xx"}', values: 0+1x19 100+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RingfenceGatewayNotReady"}', value: 1}
          - {labels: '{alertname="RingfenceWebErrors"}', value: 1}
  - name: a gateway misses a deployment, and its isolates break; doctor tells of the node n
    interval: 1m
    input_series:
      - {series: 'ringfence_gateway_ready{job="shop",instance="g"}', values: 1x40}
      - {series: 'ringfence_workers_deployment{job="shop",instance="a"}', values: 1x4 2x14 3x20}
      - {series: 'ringfence_workers_deployment{job="shop",instance="g"}', values: 1x5 2x34}
      - {series: 'ringfence_workers_deployment{job="shop",instance="n"}', values: 1x40}
      - {series: 'ringfence_workers_deployment{job="blog",instance="b"}', values: 9x40}
      - {series: 'ringfence_workers_isolates_broken_total{job="shop",instance="g"}', values: 0x9 1x9 2+1x20}
      - {series: 'ringfence_workers_isolates_broken_total{job="shop",instance="n"}', values: 0+1x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="RingfenceGatewayBehind"}', value: 1}
          - {labels: '{alertname="RingfenceGatewayIsolatesBreak"}', value: 1}
  - name: a queue of a Worker fills up, and then sets messages aside
    interval: 1m
    input_series:
      - {series: 'ringfence_workers_queue_bytes{job="shop",instance="a",queue="jobs"}', values: 500x14 22000000000x15}
      - {series: 'ringfence_workers_queue_set_aside{job="shop",instance="a",queue="jobs"}', values: 0x19 6x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples: []
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="RingfenceQueueMessagesSetAside"}', value: 1}
          - {labels: '{alertname="RingfenceQueueNearlyFull"}', value: 1}
  - name: a gateway refuses its Workers memory once, and later all the time
    interval: 1m
    input_series:
      - {series: 'ringfence_gateway_ready{job="shop",instance="g"}', values: 1x40}
      - {series: 'ringfence_workers_budget_refused_total{job="shop",instance="g"}', values: 0x2 9x16 10+1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples: []
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RingfenceGatewayBudgetFull"}', value: 1}
  - name: the bucket is away for ten minutes, and one node is cut off all the time
    interval: 1m
    input_series:
      - {series: 'ringfence_backup_age_seconds{job="shop",instance="a"}', values: 2x9 62+60x9 2x20}
      - {series: 'ringfence_backup_age_seconds{job="shop",instance="b"}', values: 2+60x40}
      - {series: 'ringfence_backup_gaps_total{job="shop",instance="a"}', values: 0x19 1x20}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="backup-age"}', values: 0x9 1x9 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RingfenceBackupBehind"}', value: 1}
      - expr: *firing
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="RingfenceBackupGap"}', value: 1}
      - expr: *firing
        eval_time: 40m
        exp_samples: []
  - name: a burst at minute 3, overload from 20 to 40, and a class that always limits its steps
    interval: 1m
    input_series:
      - {series: 'ringfence_events_started_total{job="shop",instance="a"}', values: 0+3000x50}
      - {series: 'ringfence_calls_shed_total{job="shop",instance="a",reason="late"}', values: 0x2 9000x16 9600+600x19 21000x10}
      - {series: 'ringfence_calls_shed_total{job="shop",instance="a",reason="expired"}', values: 0+1x50}
      - {series: 'ringfence_queue_delay_seconds{job="shop",instance="a",queue="mailbox"}', values: 0x2 20 0x15 2x19 0x10}
      - {series: 'ringfence_work_late_seconds{job="shop",instance="a",class="Job",kind="due"}', values: _x3 40 stale _x15 30x19 stale}
      - {series: 'ringfence_work_late_seconds{job="shop",instance="a",class="Mail",kind="step"}', values: 600x50}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="late-work"}', values: 0x2 1 0x15 1x19 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples: []
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="RingfenceCallsRefused"}', value: 1}
          - {labels: '{alertname="RingfenceCallsWait"}', value: 1}
          - {labels: '{alertname="RingfenceWorkLate"}', value: 1}
      - expr: *firing
        eval_time: 45m
        exp_samples: []
  - name: a standby fails a round at minute 2, and its first site stops backing up at minute 10
    interval: 1m
    input_series:
      - {series: 'ringfence_standby_ready{job="shop",instance="two"}', values: 1 1 0 1x20}
      - {series: 'ringfence_standby_age_seconds{job="shop",instance="two"}', values: 60x10 120+60x12}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RingfenceStandbyBehind"}', value: 1}
  - name: a replica does not follow, and a shard stops committing at minute 10
    interval: 1m
    input_series:
      - {series: 'ringfence_problems{job="shop",instance="a",cause="low-tolerance"}', values: 1x20}
      - {series: 'ringfence_problems{job="shop",instance="a",cause="no-commit"}', values: 0x9 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RingfenceProblem",cause="low-tolerance"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RingfenceOutage",cause="no-commit"}', value: 1}
          - {labels: '{alertname="RingfenceProblem",cause="low-tolerance"}', value: 1}
