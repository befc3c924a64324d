# Alert rules for Prometheus. cmd/docs/reference.md describes the metrics, and
# cmd/docs/troubleshooting.md the remedies. After a change: promtool test rules alerts_test.yaml
#
# Each node reports the health of the whole cluster. The rules merge these reports by job and
# namespace, so give each cluster its own job, or its own namespace.
groups:
  - name: ringfence-cluster
    rules:
      - alert: RingfenceShardsWithoutOwner
        expr: max by (job, namespace) (ringfence_problems{cause="no-majority"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Shards have no owner, so calls to their objects wait.
          description: Start the nodes that are down, or repair the network between them.
      # The symptoms that cost users something already. The others fire RingfenceProblem.
      - alert: RingfenceOutage
        expr: >-
          max by (job, namespace, cause)
          (ringfence_problems{cause=~"no-commit|workers-failing|two-sites"}) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: The cluster has the symptom {{ $labels.cause }}.
          description: ringfence doctor says what fails, and what to do.
      - alert: RingfenceMemberDown
        expr: max by (job, namespace) (ringfence_members_silent) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Members that do not answer: {{ $value }}."
          description: ringfence status names them. Start them again, or replace them.
      # One or two nodes, or a single replica, never tolerate a failure.
      - alert: RingfenceNoFailureTolerated
        expr: >-
          max by (job, namespace) (ringfence_tolerates) == 0
          and max by (job, namespace) (max_over_time(ringfence_tolerates[7d])) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: If one more node fails, shards stop.
          description: Start the nodes that are down, or let a new one join.
      # After a dead zone was replaced in the other two, nothing else is wrong.
      - alert: RingfenceNoZoneTolerated
        expr: >-
          max by (job, namespace) (ringfence_tolerates_zones) == 0
          and max by (job, namespace) (max_over_time(ringfence_tolerates_zones[7d])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: If a zone fails, shards stop.
          description: Start the nodes that are down, or let new ones join in a third zone.
      - alert: RingfenceAlarmDropped
        expr: max by (job, namespace) (ringfence_problems{cause="dropped-alarm"}) > 0
        labels: {severity: warning}
        annotations:
          summary: An object's alarm has failed and is set aside.
          description: ringfence doctor names the object and the error. Run or drop the alarm.
      # The metric has waited for 10 minutes already. A new owner learns of a failing schedule at
      # its next try, so the alert must outlast that gap.
      - alert: RingfenceWorkFailing
        expr: max by (job, namespace) (max_over_time(ringfence_work_failing[7m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Schedules, messages or flows have been failing for 10 minutes.
          description: ringfence doctor names them, with their errors and the remedy.
      # The limit is that of the cause "late-work". With the kind "step", a class has asked to wait.
      - alert: RingfenceWorkLate
        expr: max by (job, namespace, class) (ringfence_work_late_seconds{kind!="step"}) >= 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Work of the class {{ $labels.class }} is {{ $value | humanizeDuration }} late.
          description: ringfence doctor names the oldest, and the remedy. Nothing is lost.
      # "for" is longer than the range, so that one burst does not fire it.
      - alert: RingfenceCallsRefused
        expr: >-
          sum by (job, namespace) (rate(ringfence_calls_shed_total[3m]))
          > 0.05 * sum by (job, namespace) (rate(ringfence_events_started_total[3m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanize }} calls a second are refused because of load."
          description: ringfence doctor names the object, or the nodes that are short of CPU time.
      - alert: RingfenceCallsWait
        expr: max by (job, namespace, queue) (ringfence_queue_delay_seconds) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Calls keep waiting for over a second in the queue "{{ $labels.queue }}".
          description: Run ringfence doctor, and ringfence tail --since 10m for the slow events.
      - alert: RingfenceQueueMessagesSetAside
        expr: max by (job, namespace, queue) (ringfence_workers_queue_set_aside) > 0
        labels: {severity: warning}
        annotations:
          summary: The queue {{ $labels.queue }} has messages that its consumer could not process.
          description: See why with ringfence queues set-aside list, then retry or discard them.
      - alert: RingfenceQueueNearlyFull
        expr: max by (job, namespace, queue) (ringfence_workers_queue_bytes) > 20e9
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The queue {{ $labels.queue }} will soon refuse messages.
          description: Clear its set-aside messages, raise max_concurrency, or use several queues.
      - alert: RingfenceUpdateUnfinished
        expr: max by (job, namespace) (ringfence_problems{cause="mixed-builds"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The nodes have run different programs for an hour.
          description: ringfence doctor names the nodes that still run the older one.
      # The lowest age counts: a node that is cut off hears of no moment. If --backup-every is above
      # 30 s, raise the limit to twice that.
      - alert: RingfenceBackupBehind
        expr: min by (job, namespace) (ringfence_backup_age_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The newest restore point is {{ $value | humanizeDuration }} old.
          description: A restore would lack all writes since. ringfence doctor says why.
      - alert: RingfenceBackupGap
        expr: sum by (job, namespace) (increase(ringfence_backup_gaps_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The backup fell so far behind that a span of time cannot be restored.
          description: ringfence backup list shows the spans. Check the bucket's speed.
      # All causes without a rule of their own, also those of later versions. "zones" and
      # "unencrypted" are only notes.
      - alert: RingfenceProblem
        expr: >-
          max by (job, namespace, cause) (ringfence_problems{
            cause!~"no-majority|node-down|backup-age|dropped-alarm|failing-work",
            cause!~"no-commit|workers-failing|two-sites",
            cause!~"mixed-builds|late-work|workers-queue-set-aside|zones|unencrypted"
          }) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The cluster has a problem with the cause {{ $labels.cause }}.
          description: ringfence doctor says what it is, and what to do.

  - name: ringfence-processes
    rules:
      # A job is Ringfence's if one of its targets has said so within a day.
      - alert: RingfenceScrapeFails
        expr: up == 0 and on (job, namespace) last_over_time(ringfence_build_info[1d])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: Start the process, or repair the way to its --http port.
      - alert: RingfenceAllScrapesFail
        expr: >-
          max by (job, namespace) (up) == 0
          and on (job, namespace) last_over_time(ringfence_build_info[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No process answers scrapes, so no other rule can fire.
          description: Start the nodes, or repair the way to their --http ports.
      - alert: RingfenceNotServing
        expr: ringfence_serving == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started, but does not serve."
          description: Its /readyz says what it waits for.
      - alert: RingfenceDiskNearlyFull
        expr: >-
          ringfence_store_disk_free_bytes / ringfence_store_disk_size_bytes < 0.1
          or ringfence_store_disk_free_bytes < 3 * ringfence_store_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Little of the disk of {{ $labels.instance }} is free.
          description: Delete data, or enlarge the disk.
      # The node's own limit: a twentieth of a large disk lasts for weeks.
      - alert: RingfenceDiskFull
        expr: >-
          ringfence_store_disk_free_bytes / ringfence_store_disk_size_bytes < 0.05
          and ringfence_store_disk_free_bytes < 10 * 2^30
          or ringfence_store_disk_free_bytes < 1.5 * ringfence_store_disk_reserve_bytes
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is about to be full.
          description: >-
            Delete data or enlarge the disk now. Below the reserve, new data may be refused, and a
            node exits when no space is left.
      - alert: RingfenceDiskStalled
        expr: ringfence_store_disk_stalled_seconds > 2
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} does not finish a write.
          description: Other nodes take over its shards. Check the disk.
      - alert: RingfenceCertificateExpiring
        expr: ringfence_certificate_expiring == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The certificate "{{ $labels.kind }}" of {{ $labels.instance }} is running out.
          description: Its /readyz says when. Renew it; the process needs no restart.
      # It must fire before the expiry, which stops the cluster.
      - alert: RingfenceCertificateAtItsEnd
        expr: >-
          ringfence_certificate_expiry_timestamp_seconds - time() < clamp_max(
            (ringfence_certificate_expiry_timestamp_seconds
             - ringfence_certificate_start_timestamp_seconds) / 20, 2 * 86400)
        labels: {severity: critical}
        annotations:
          summary: >-
            The certificate "{{ $labels.kind }}" of {{ $labels.instance }} is about to expire,
            or has expired.
          description: Renew it now. With an expired certificate, nobody can connect.
      - alert: RingfenceRenewalFailed
        expr: ringfence_certificate_renewal_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot get or renew "{{ $labels.kind }}".'
          description: Its log and doctor say why. Repair any files before the process restarts.
      # Restarts move leaderships too, but not for this long.
      - alert: RingfenceLeadersChange
        expr: increase(ringfence_raft_leaderships_total[5m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps winning elections."
          description: Unless nodes are being restarted, the network or the CPUs are overloaded.
      - alert: RingfenceObjectsCrash
        expr: sum by (job, namespace) (increase(ringfence_activations_reset_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Objects keep panicking, aborting, or failing in their constructors.
          description: ringfence tail --since 10m shows the errors.
      - alert: RingfenceStandbyBehind
        expr: ringfence_standby_ready == 0 or ringfence_standby_age_seconds > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The standby {{ $labels.instance }} does not keep up with the backup.
          description: Its /readyz says why. If that succeeds, check the first site's backup.
      - alert: RingfenceGatewayNotReady
        expr: ringfence_gateway_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} does not reach the cluster.
          description: Its /readyz says why.
      - alert: RingfenceGatewayBehind
        expr: >-
          ringfence_workers_deployment
          < on (job, namespace) group_left max by (job, namespace) (ringfence_workers_deployment)
          and on (job, namespace, instance) ringfence_gateway_ready
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} does not run the newest deployment.
          description: ringfence deployments shows what it runs, and its log says why.
      - alert: RingfenceGatewayIsolatesBreak
        expr: >-
          increase(ringfence_workers_isolates_broken_total[10m]) >= 3
          and on (job, namespace, instance) ringfence_gateway_ready
        labels: {severity: warning}
        annotations:
          summary: A Worker on the gateway {{ $labels.instance }} keeps passing its limits.
          description: Its log names the Worker and the limit. Deploy a correction, or roll back.
      - alert: RingfenceGatewayBudgetFull
        expr: >-
          increase(ringfence_workers_budget_refused_total[5m]) > 0
          and on (job, namespace, instance) ringfence_gateway_ready
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Workers on the gateway {{ $labels.instance }} keep being refused memory.
          description: Raise its --workers-budget, or add gateways.
      - alert: RingfenceWebErrors
        expr: >-
          sum by (job, namespace, instance) (rate(ringfence_web_requests_total{status="5xx"}[5m]))
          / sum by (job, namespace, instance) (rate(ringfence_web_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the requests to the web port of {{ $labels.instance }} fail.
          description: Run ringfence doctor, and ringfence tail --since 10m.
