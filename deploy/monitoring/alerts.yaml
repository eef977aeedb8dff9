# Alert rules for Prometheus. .ci/alerts checks them with promtool and alerts_test.yaml.
#
# Three labels of the scraped targets keep clusters apart: fathom_cluster, the Kubernetes namespace, and cluster, the usual
# name of a Kubernetes cluster. With one fathom cluster, none of them is needed. See docs/monitoring.md.
groups:
  - name: fathom
    rules:
      - alert: FathomNoCoordinatorLeads
        # Parameter servers count as 0, so that this also fires when all coordinators are down.
        expr: max by (cluster, namespace, fathom_cluster) (fathom_coordinator_leader or 0 * fathom_ps_rows) < 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: No coordinator leads. Training goes on to the end of its phase, and nothing that fails is replaced.
          action: See whether etcd answers (the coordinators' logs), and start its members again with their data.
      - alert: FathomTrainingStandsStill
        # It follows the step from one leader to the next. Older coordinators keep their last step when they are deposed.
        expr: >-
          changes(max by (cluster, namespace, fathom_cluster) (fathom_coordinator_job_step > 0 and fathom_coordinator_leader == 1)[15m:1m]) == 0
          and max by (cluster, namespace, fathom_cluster) (fathom_coordinator_job_step > 0 and fathom_coordinator_leader == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: No step was completed in half an hour.
          action: fathom status says what the job waits for. A search or a long evaluation needs no step.
      - alert: FathomShardsShareAFailureDomain
        expr: max by (cluster, namespace, fathom_cluster, domain) (fathom_coordinator_job_concentrated_shards) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One {{ $labels.domain }} holds most replicas of a shard, so losing it would stop the training.
          action: fathom nodes shows where the servers are. When a server joins from another {{ $labels.domain }}, replicas move there.
      - alert: FathomShardsLackReplicas
        expr: max by (cluster, namespace, fathom_cluster) (fathom_coordinator_job_shards_lacking_replicas) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Shards have fewer replicas than their job asks for, so another loss may stop the training.
          action: fathom status names the server. Start it again, or add another one.
      - alert: FathomNodeInTrouble
        expr: max by (cluster, namespace, fathom_cluster, member, trouble) (max_over_time(fathom_coordinator_node_trouble[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.member }} is {{ $labels.trouble }}.
          action: fathom nodes has the reason. Other nodes do its work as far as they can.
      - alert: FathomJobDoesNotStart
        expr: max by (cluster, namespace, fathom_cluster, training_job) (fathom_coordinator_job_start_blocked) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Job {{ $labels.training_job }} lacks the servers or workers to start.
          action: fathom status says what the job waits for.
      - alert: FathomDiskStalls
        expr: fathom_replica_disk_stall_seconds > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A disk operation of {{ $labels.instance }} takes longer than 5 s.
          action: Look at this disk. fathom node drain moves its replicas.
      - alert: FathomDiskIsFillingUp
        expr: fathom_ps_disk_free_bytes > 0 and predict_linear(fathom_ps_disk_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within 4 hours.
          action: Make room, or add servers.
      - alert: FathomDamagedData
        # A replica finds damage as it starts, so the counter of a new pod is born above 0, which increase does not see.
        expr: >-
          increase(fathom_replica_crc_errors_total[1h]) > 0
          or (fathom_replica_crc_errors_total > 0 unless fathom_replica_crc_errors_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: Damaged entries or snapshots were found on the disk of {{ $labels.instance }}. They were replaced from other replicas.
          action: Check that disk.
      - alert: FathomLeadersChangeOften
        expr: increase(fathom_replica_leader_changes_total[30m]) > 10
        labels: {severity: warning}
        annotations:
          summary: Shards of {{ $labels.instance }} changed their leaders {{ $value | humanize }} times in half an hour.
          action: Give servers processors of their own, and look at disks and network.
      - alert: FathomWaitsForStorage
        expr: max by (cluster, namespace, fathom_cluster) (max_over_time(fathom_coordinator_storage_wait_seconds[5m])) > 180
        labels: {severity: warning}
        annotations:
          summary: Training or publishing waits for an object store or a volume.
          action: fathom status names it. The job continues by itself if it is back within spec.cluster.outage_minutes.
      - alert: FathomCheckpointsFail
        expr: sum by (cluster, namespace, fathom_cluster, outcome) (increase(fathom_coordinator_checkpoints_total{outcome="failed"}[1h])) > 2
        labels: {severity: critical}
        annotations:
          summary: Checkpoints cannot be written.
          action: fathom status says why.
      - alert: FathomCertificateExpires
        expr: fathom_certificate_expires_timestamp_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.instance }} is valid for less than a week.
          action: Issue a new one (docs/security.md).
      - alert: FathomServingRefuses
        expr: >-
          sum by (cluster, namespace, fathom_cluster, model) (rate(fathom_serve_refused_total[5m]))
          > 0.01 * sum by (cluster, namespace, fathom_cluster, model) (rate(fathom_serve_request_seconds_count{stage="read"}[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: More than one in a hundred requests for model {{ $labels.model }} gets no scores.
          action: Add replicas or processors.
      - alert: FathomServingCannotUpdate
        expr: fathom_serve_model_stale == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A server cannot read or load the newest version of model {{ $labels.model }}, and answers with an older one.
          action: Its log and GET /v1/models say why.
      - alert: FathomClientsLackAColumn
        expr: increase(fathom_serve_diverted_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Requests lack a column that the newest version of model {{ $labels.model }} needs, and an older one answers them.
          action: The server's log names the column. Make the clients send it before the server restarts.
      - alert: FathomServingFallsBehind
        expr: fathom_serve_events_up == 0 or fathom_serve_catalog_stale == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server cannot exchange events or load its changed catalog, so its lists are out of date.
          action: Its log says why.
      - alert: FathomModelIsOld
        # Two days suit daily training. Remove this rule for models that are not retrained.
        expr: max by (cluster, namespace, fathom_cluster, model) (fathom_serve_model_age_seconds) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Model {{ $labels.model }} was published {{ $value | humanizeDuration }} ago.
          action: fathom follow shows whether new files arrive and are trained on. fathom store list shows rollbacks.
      # The inference servers export these two for the follower of their store, so they also cover one that runs from cron.
      - alert: FathomNewestDayIsOld
        # Three days suit a table that gains a day every night.
        expr: min by (cluster, namespace, fathom_cluster, model) (fathom_serve_follower_newest_day_age_seconds) > 3 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The newest records that model {{ $labels.model }} has learned are {{ $value | humanizeDuration }} old.
          action: Check that the table still grows, and that the nightly command runs. fathom follow WORKDIR shows its days.
      - alert: FathomDaysNeedAPerson
        expr: max by (cluster, namespace, fathom_cluster, model) (fathom_serve_follower_stuck_periods) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Days or files that model {{ $labels.model }} lacks until somebody acts: {{ $value }}."
          action: fathom follow WORKDIR shows the reasons. Repair or delete them, or use retry or leave-out (docs/guides/every-night.md).
      - alert: FathomFilesWait
        expr: max by (cluster, namespace, fathom_cluster) (fathom_follow_files_waiting) > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: New data files have been waiting for six hours, so training has stopped or does not keep up.
          action: fathom follow shows the files and any error. If training is merely slow, add workers.
      - alert: FathomFilesHeldBack
        expr: max by (cluster, namespace, fathom_cluster) (fathom_follow_files_held_back) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Data files that failed a check or could not be trained on: {{ $value }}."
          action: fathom follow shows the reason. Release each file or leave it out (docs/publishing-gate.md). The alert ends after three later models and an hour, unless the file replaces learned records.
      - alert: FathomAUCDropped
        # The floor follows from the 28 days before, their variation, and the size of the day.
        expr: >-
          max by (cluster, namespace, fathom_cluster) (fathom_follow_day_auc)
          < max by (cluster, namespace, fathom_cluster) (fathom_follow_day_auc_floor)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The served model has reached an AUC of only {{ $value | printf "%.3f" }} on the newest day, far less than on the days before.
          action: fathom follow shows the days. Check that day's labels and features, and leave it out if it is broken.
      - alert: FathomRetrainingRefused
        expr: max by (cluster, namespace, fathom_cluster) (fathom_follow_retraining_refused) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The follower could not retrain its model from scratch, so it only updates it.
          action: fathom follow shows the reason (docs/incremental-training.md). The alert ends with the next retraining.
      # The drift rules need 5,000 records in their window. They add up all versions of a model, each compared with its own
      # training, so that frequent new versions do not reset them.
      - alert: FathomMissingValuesDrift
        expr: >-
          abs(sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_missing_total[30m])
          - increase(fathom_serve_field_records_total[30m]) * last_over_time(fathom_serve_field_training_missing_ratio[30m])))
          / (sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_records_total[30m])) > 5000) > 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: In requests for model {{ $labels.model }}, the share of records without {{ $labels.field }} differs from training by {{ $value | humanizePercentage }}.
          action: Check whether a client has renamed or dropped the column. A request with strict set to true names such mistakes.
      - alert: FathomUnknownValuesDrift
        # A field without a figure from training is compared with the day before.
        expr: >-
          (sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_unknown_total[30m])
          - increase(fathom_serve_field_values_total[30m]) * last_over_time(fathom_serve_field_training_unknown_ratio[30m]))
          or sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_unknown_total[30m]))
          - sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_values_total[30m]))
          * sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_unknown_total[30m] offset 1d))
          / (sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_values_total[30m] offset 1d)) > 5000))
          / (sum by (cluster, namespace, fathom_cluster, model, field) (increase(fathom_serve_field_values_total[30m])) > 5000) > 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: In requests for model {{ $labels.model }}, the share of unknown values of {{ $labels.field }} has risen by {{ $value | humanizePercentage }}.
          action: Check whether clients spell these values as the training data do. If the values are new, train on newer data.
      - alert: FathomScoresDrift
        # The mean prediction has changed by a factor of more than 1.5 since the same hour of the day before.
        expr: >-
          abs(ln(sum by (cluster, namespace, fathom_cluster, model) (increase(fathom_serve_score_sum[1h]))
          / (sum by (cluster, namespace, fathom_cluster, model) (increase(fathom_serve_score_count[1h])) > 5000)
          / sum by (cluster, namespace, fathom_cluster, model) (increase(fathom_serve_score_sum[1h] offset 1d))
          * (sum by (cluster, namespace, fathom_cluster, model) (increase(fathom_serve_score_count[1h] offset 1d)) > 5000))) > 0.405
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The mean prediction of model {{ $labels.model }} is far from what it was a day ago.
          action: If it changed with a new version, consider fathom store back. Otherwise look at the missing and unknown values.
  - name: fathom-operator
    rules:
      - alert: FathomOperatorIsDown
        # Only the leader has this metric. After an operator is uninstalled, the alert ends within a day.
        expr: >-
          max by (cluster, namespace) (max_over_time(fathom_operator_namespace_watched[1d]))
          unless max by (cluster, namespace) (fathom_operator_namespace_watched)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No operator leads. Jobs go on, but edits, schedules and certificates wait.
          action: See the pods and the log of the operator's Deployment.
      - alert: FathomOperatorLacksANamespace
        expr: max by (cluster, job_namespace) (fathom_operator_namespace_watched) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The operator cannot read the TrainingJobs of namespace {{ $labels.job_namespace }}.
          action: Create the namespace and upgrade the chart, or take it out of the chart's namespaces.
      - alert: FathomJobIsStalled
        expr: max by (cluster, job_namespace, training_job) (fathom_operator_job_condition{condition="Stalled"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: TrainingJob {{ $labels.training_job }} is refused, has failed, or has pods that cannot start.
          action: kubectl describe trainingjob says what to correct.
      - alert: FathomJobIsNotReady
        expr: >-
          max by (cluster, job_namespace, training_job) (fathom_operator_job_condition{condition="Ready"}) == 0
          unless max by (cluster, job_namespace, training_job) (fathom_operator_job_condition{condition="Stalled"}) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Pods of TrainingJob {{ $labels.training_job }} have not been ready for half an hour.
          action: kubectl describe trainingjob names the cause, such as a quota or a request that fits no node.
