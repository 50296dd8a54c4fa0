# Alerts for Prometheus: a rules file, and the spec of the chart's PrometheusRule.
groups:
  - name: krop
    rules:
      - alert: KropAbsent
        expr: absent(krop_gc_queue_depth)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No krop is being scraped
          description: Without krop, requests for composed APIs fail with 502, and nothing is reconciled.
          action: If krop runs, check Prometheus' certificate and monitoring.names.
      - alert: KropRequestsFail
        expr: |
          sum(rate(apiserver_request_total{group="krop.opendefense.cloud", resource="instances", code=~"5.."}[5m]))
            / sum(rate(apiserver_request_total{group="krop.opendefense.cloud", resource="instances"}[5m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: krop answers {{ $value | humanizePercentage }} of requests for instances with a server error
          description: Consumers can't use composed APIs. Usually etcd, kcp or the host doesn't answer.
          action: Read /readyz?verbose and the log.
      - alert: KropNotRouted
        expr: max(krop_gc_blueprints{condition="Serving", status="False"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: kcp does not send the requests for {{ $value }} published APIs to krop
          description: Instances of these APIs are not composed. Usually kcp's feature gate CacheAPIs is off.
          action: Run krop check --setup. See docs/admin/check-an-installation.md.
      - alert: KropShardUnavailable
        expr: min by (shard) (krop_kcp_shard_up) == 0 or min by (shard) (krop_kcp_shard_routed) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: kcp's shard {{ $labels.shard }} does not answer, or does not route to krop
          description: Its workspaces cannot use krop's APIs. krop keeps their instances.
          action: Run krop check, and see docs/admin/run-with-shards.md.
      - alert: KropPlaneFails
        expr: |
          sum by (target) (rate(krop_plane_calls_total{code=~"unreachable|5.."}[10m]))
            / sum by (target) (rate(krop_plane_calls_total[10m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of krop's calls to the plane {{ $labels.target }} fail"
          description: Instances with children there can't be created or brought up to date. Existing children stay as they are.
          action: Check that kcp and the host run, and accept krop's certificate.
      - alert: KropOverloaded
        expr: |
          sum(rate(apiserver_request_total{group="krop.opendefense.cloud", code="429"}[5m]))
            / sum(rate(apiserver_request_total{group="krop.opendefense.cloud"}[5m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: krop puts off {{ $value | humanizePercentage }} of requests
          description: More requests arrive than krop answers at a time, in all or from one workspace.
          action: Search krop's log for "rejecting requests of a workspace". Unless one workspace sends too much, add CPU.
      - alert: KropShardBudgetExhausted
        expr: sum by (shard, use) (rate(krop_shard_rejections_total[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: krop lacks seats of the use {{ $labels.use }} on kcp's shard{{ with $labels.shard }} {{ . }}{{ end }}
          description: The workspaces that hold the most of a shard's seats get 429, so that the shard keeps serving its other users. krop's log names them.
          action: For watches, let krop redirect them. Otherwise look for a slow webhook or function, or add a shard. More replicas do not help.
      - alert: KropWritesSlow
        expr: |
          histogram_quantile(0.99, sum by (le) (rate(
            apiserver_request_duration_seconds_bucket{group="krop.opendefense.cloud", resource="instances", verb=~"POST|PUT|PATCH|APPLY"}[10m]))) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One in a hundred writes of instances takes {{ $value | humanizeDuration }}
          description: A write waits for the API servers of the instance's children.
          action: Check kcp, the host, and their webhooks.
      - alert: KropReconciliationsFail
        expr: |
          sum(rate(krop_gc_passes_total{result="failed"}[15m]))
            / sum(rate(krop_gc_passes_total{result=~"synced|waiting|finished|failed"}[15m])) > 0.2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of reconciliations fail"
          description: Instances aren't brought up to date, or aren't deleted. krop tries again.
          action: Tell the providers whose blueprints have InstancesHealthy False. With -v=2, krop logs "pass failed" for each instance.
      - alert: KropReconciliationsLate
        expr: max(krop_gc_queue_oldest_seconds) > 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: An instance has waited {{ $value | humanizeDuration }} to be reconciled
          description: Changes of its children are noticed late. Requests aren't affected.
          action: Unless a large rollout is under way, add CPU or a replica.
      - alert: KropReconciliationsStuck
        expr: sum by (instance) (krop_gc_queue_depth) > 0 and sum by (instance) (rate(krop_gc_passes_total[10m])) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reconciles nothing, although instances wait"
          description: The probe /livez should have restarted it.
          action: Keep the pod's log for a bug report, and delete the pod.
      - alert: KropStorageSlow
        expr: |
          histogram_quantile(0.99, sum by (le) (rate(
            etcd_request_duration_seconds_bucket{group=~"krop.opendefense.cloud|unexpected"}[10m]))) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One in a hundred requests to krop's etcd takes {{ $value | humanizeDuration }}
          description: Every request of consumers waits for etcd.
          action: Check etcd's disk. It needs an SSD.
      - alert: KropStorageMemberDown
        expr: max by (namespace, job) (krop_storage_members - krop_storage_healthy_members) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} of the members of krop''s etcd do not work'
          description: They don't answer a replica, or have lost their peers. krop uses the others for as long as they have a quorum.
          action: krop's log names the member. Repair it before another one fails, as docs/admin/survive-failures.md describes.
      - alert: KropStorageFillsUp
        # 2 GiB is etcd's default quota.
        expr: max(krop_storage_size_bytes / (krop_storage_quota_bytes > 0) or krop_storage_size_bytes / (2 * 1024 ^ 3)) > 0.8
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: krop's etcd has used {{ $value | humanizePercentage }} of its quota
          description: A full etcd rejects writes. If etcd does not report its quota, this alert assumes 2 GiB.
          action: Free space as docs/admin/manage-storage.md describes, and look for large instances that change often.
      - alert: KropVolumeFillsUp
        expr: max(1 - krop_storage_volume_available_bytes / krop_storage_volume_bytes) > 0.85
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The volume of krop's embedded etcd is {{ $value | humanizePercentage }} full
          description: krop ends when it can't write, and does not start again until there is room.
          action: Enlarge the volume, as docs/admin/manage-storage.md describes.
      - alert: KropBackupOld
        # By job, so that one installation's backups do not hide another's.
        expr: |
          time() - max by (namespace, job) (krop_backup_last_success_timestamp_seconds > 0)
            > 2 * max by (namespace, job) (krop_backup_interval_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: krop's last good backup is {{ $value | humanizeDuration }} old
          description: A restore would lose all changes since then. Usually the volume of the backups is full.
          action: Find "scheduled backup failed" in the log. See docs/admin/back-up-and-restore.md.
      - alert: KropBackupMissing
        expr: max by (namespace, job) (krop_backup_last_success_timestamp_seconds) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: krop has a schedule for backups, but no backup of its storage
          description: No backup has succeeded yet, or krop cannot read their volume.
          action: Find "scheduled backup failed" in the log. See docs/admin/back-up-and-restore.md.
      - alert: KropCertificateExpiresSoon
        expr: min by (namespace, job, certificate) (krop_certificate_expiration_timestamp_seconds) - time() < 7 * 86400
        for: 2h # a shard's renewed certificate counts for another hour
        labels: {severity: warning}
        annotations:
          summary: krop's certificate {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}
          description: The connections that use it will fail.
          action: Renew it, or find out why cert-manager has not. See docs/admin/monitor.md for its file.
      - alert: KropCertificateExpires
        expr: min by (namespace, job, certificate) (krop_certificate_expiration_timestamp_seconds) - time() < 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: krop's certificate {{ $labels.certificate }} expires within a day, or has expired
          description: The connections that use it fail from then on.
          action: Renew it now. See docs/admin/monitor.md for its file.
      - alert: KropMemoryFillsUp
        expr: max(krop_memory_live_bytes / krop_memory_limit_bytes) > 0.6
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: krop uses {{ $value | humanizePercentage }} of its memory
          description: Above 75%, krop rejects new and larger objects in all workspaces. A start needs more memory than a running krop.
          action: Raise the memory limit before you restart krop. See docs/admin/size.md.
      - alert: KropWorkspaceFillsUp
        expr: max(krop_memory_fullest_workspace_ratio) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A workspace has used {{ $value | humanizePercentage }} of its memory budget
          description: Beyond the budget, krop rejects new and larger objects in that workspace.
          action: Find "a workspace fills its memory budget" in the log. Tell its owner, or raise the budget as docs/admin/size.md describes.
      - alert: KropInstancesBroken
        expr: max by (provider, blueprint) (krop_blueprint_longest_wait_seconds) > 15 * 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: An instance of the blueprint {{ $labels.blueprint }} has not been ready for {{ $value | humanizeDuration }}
          description: An order has not arrived, or a service is down. The provider's workspace has the id {{ $labels.provider }}.
          action: As the provider, run krop consumers --not-ready.
      - alert: KropRolloutStopped
        expr: max by (provider, blueprint) (krop_blueprint_rollout_stopped) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The rollout of the blueprint {{ $labels.blueprint }} has stopped
          description: Its newest revision has broken instances, and new orders still get it. The provider's workspace has the id {{ $labels.provider }}.
          action: As the provider, run krop rollout status for the blueprint. Correct it, or run krop rollback.
      - alert: KropOrphansExpire
        expr: max by (cause) (krop_gc_orphans{expires="true"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: krop will delete {{ $value }} orphans with the cause {{ $labels.cause }}
          description: They are deleted when the grace period ends, unless what is absent comes back. krop orphans lists them.
          action: Bring back what is absent in time.
      - alert: KropOrphansKept
        expr: max by (cause) (krop_gc_orphans{expires="false",cause!="DataLeft"}) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: krop keeps {{ $value }} orphans with the cause {{ $labels.cause }}
          description: They stay until they are taken back or somebody deletes them. krop orphans lists them.
          action: Let instances take the orphans back, or delete them. See docs/kinds/orphan.md.
      - alert: KropDeletesOrphans
        expr: sum(increase(krop_gc_orphans_deleted_total[1h])) > 20
        labels: {severity: warning}
        annotations:
          summary: krop has deleted {{ $value | humanize }} children without an instance in an hour
          description: A few are normal after a crash. Many follow a restored backup, or a host that two krops share.
          action: Unless you have restored a backup, look for a krop with a copy of the same data.
      - alert: KropOperationsFail
        # A later success ends the condition, maybe between two scrapes.
        expr: sum(krop_operation_conditions{condition="Failing"}) > 0 or sum(increase(krop_operation_runs_total{state="Failed"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: Runs of Operations have failed
          description: A backup or another chore of a provider was not done.
          action: Find "operation needs attention" in the log, and tell that provider. The Operation's events name the run.
      - alert: KropOperationsOverdue
        expr: sum(krop_operation_conditions{condition="Overdue"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} Operations have a run that has not started or finished in time"
          description: A backup or another chore of a provider is late. Usually a Job is stuck, or a blueprint or an instance is paused.
          action: Find "operation needs attention" in the log, and tell that provider. The condition Overdue names the run or the instance.
      - alert: KropOperationsNotReady
        expr: sum(krop_operation_conditions{condition="NotReady"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} Operations are not ready"
          description: Their runs wait or fail. Usually a blueprint is paused, a Function or a Host is down, or krop has lost a right.
          action: Find "operation needs attention" in the log, and tell that provider. The condition Ready says why.
