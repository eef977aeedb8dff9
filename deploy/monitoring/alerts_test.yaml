rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: one cluster whose targets have no labels of their own
    interval: 1m
    input_series:
      - {series: 'fathom_coordinator_leader{instance="a"}', values: '1x10 0x40'}
      - {series: 'fathom_replica_disk_stall_seconds{instance="ps-0"}', values: '0x10 0+10x40'}
      - {series: 'fathom_ps_disk_free_bytes{instance="ps-0"}', values: '6000000000-100000000x50'}
      - {series: 'fathom_replica_crc_errors_total{instance="ps-0"}', values: '0x10 1x40'}
      - {series: 'fathom_replica_leader_changes_total{instance="ps-0"}', values: '0+1x50'}
      - {series: 'fathom_coordinator_checkpoints_total{outcome="failed"}', values: '0+1x50'}
      - {series: 'fathom_certificate_expires_timestamp_seconds{instance="ps-0"}', values: '1000000x50'}
      - {series: 'fathom_certificate_expires_timestamp_seconds{instance="ps-1"}', values: '100000x50'}
      - {series: 'fathom_serve_refused_total{model="m"}', values: '0+6x50'}
      - {series: 'fathom_serve_request_seconds_count{model="m",stage="read"}', values: '0+60x50'}
    alert_rule_test:
      - {eval_time: 9m, alertname: FathomNoCoordinatorLeads, exp_alerts: []}
      - eval_time: 20m
        alertname: FathomNoCoordinatorLeads
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: &leaderless
              summary: No coordinator leads. Training goes on to the end of its phase, and nothing that fails is replaced.
              action: See whether etcd answers (the coordinators' logs), and start its members again with their data.
      - eval_time: 30m
        alertname: FathomDiskStalls
        exp_alerts:
          - exp_labels: {severity: warning, instance: ps-0}
            exp_annotations:
              summary: A disk operation of ps-0 takes longer than 5 s.
              action: Look at this disk. fathom node drain moves its replicas.
      - eval_time: 40m
        alertname: FathomDiskIsFillingUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: ps-0}
            exp_annotations:
              summary: The disk of ps-0 will be full within 4 hours.
              action: Make room, or add servers.
      - eval_time: 20m
        alertname: FathomDamagedData
        exp_alerts:
          - exp_labels: {severity: warning, instance: ps-0}
            exp_annotations:
              summary: Damaged entries or snapshots were found on the disk of ps-0. They were replaced from other replicas.
              action: Check that disk.
      - eval_time: 45m
        alertname: FathomLeadersChangeOften
        exp_alerts:
          - exp_labels: {severity: warning, instance: ps-0}
            exp_annotations:
              summary: Shards of ps-0 changed their leaders 30 times in half an hour.
              action: Give servers processors of their own, and look at disks and network.
      - eval_time: 45m
        alertname: FathomCheckpointsFail
        exp_alerts:
          - exp_labels: {severity: critical, outcome: failed}
            exp_annotations: &checkpoints
              summary: Checkpoints cannot be written.
              action: fathom status says why.
      - eval_time: 45m
        alertname: FathomCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: ps-1}
            exp_annotations:
              summary: The certificate of ps-1 is valid for less than a week.
              action: Issue a new one (docs/security.md).
      - eval_time: 45m
        alertname: FathomServingRefuses
        exp_alerts:
          - exp_labels: {severity: critical, model: m}
            exp_annotations: &refused
              summary: More than one in a hundred requests for model m gets no scores.
              action: Add replicas or processors.

  - name: the leader changes and training goes on
    interval: 1m
    input_series:
      - {series: 'fathom_coordinator_leader{instance="a"}', values: '1x10 0x50'}
      - {series: 'fathom_coordinator_leader{instance="b"}', values: '0x10 1x50'}
      # An older coordinator, which keeps its step, and a job that begins anew below that step.
      - {series: 'fathom_coordinator_job_step{instance="a"}', values: '0+100x10 1000x50'}
      - {series: 'fathom_coordinator_job_step{instance="b"}', values: '0x10 1+1x50'}
    alert_rule_test:
      - {eval_time: 14m, alertname: FathomNoCoordinatorLeads, exp_alerts: []}
      - {eval_time: 55m, alertname: FathomTrainingStandsStill, exp_alerts: []}

  - name: trouble outlasts changes of the leader, and its alert ends with the job
    interval: 1m
    input_series:
      - {series: 'fathom_coordinator_leader{instance="a"}', values: '1x19 0x14 1x25'}
      - {series: 'fathom_coordinator_leader{instance="b"}', values: '0x19 1x14 0x25'}
      - {series: 'fathom_coordinator_job_step{instance="a"}', values: '0+10x9 100x9 stale _x14 100x14 0x10'}
      - {series: 'fathom_coordinator_job_step{instance="b"}', values: '_x20 100x14 stale'}
      - {series: 'fathom_coordinator_checkpoints_total{instance="a",outcome="failed"}', values: '0x10 2x50'}
      - {series: 'fathom_coordinator_checkpoints_total{instance="b",outcome="failed"}', values: '0x25 2x35'}
    alert_rule_test:
      - {eval_time: 30m, alertname: FathomTrainingStandsStill, exp_alerts: []}
      - eval_time: 45m
        alertname: FathomTrainingStandsStill
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: &still
              summary: No step was completed in half an hour.
              action: fathom status says what the job waits for. A search or a long evaluation needs no step.
      - {eval_time: 52m, alertname: FathomTrainingStandsStill, exp_alerts: []}
      - eval_time: 45m
        alertname: FathomCheckpointsFail
        exp_alerts:
          - {exp_labels: {severity: critical, outcome: failed}, exp_annotations: *checkpoints}

  - name: a healthy cluster does not hide the trouble of others
    interval: 1m
    input_series:
      - {series: 'fathom_coordinator_leader{namespace="ads",fathom_cluster="well"}', values: '1x50'}
      - {series: 'fathom_coordinator_job_step{namespace="ads",fathom_cluster="well"}', values: '1000+10x50'}
      - {series: 'fathom_ps_rows{namespace="ads",fathom_cluster="well",instance="ps-0"}', values: '7x50'}
      - {series: 'fathom_coordinator_job_concentrated_shards{namespace="ads",fathom_cluster="well",domain="host"}', values: '2x5 0x45'}
      - {series: 'fathom_coordinator_leader{namespace="ads",fathom_cluster="stuck"}', values: '1x50'}
      - {series: 'fathom_coordinator_job_step{namespace="ads",fathom_cluster="stuck"}', values: '5x50'}
      - {series: 'fathom_coordinator_job_concentrated_shards{namespace="ads",fathom_cluster="stuck",domain="host"}', values: '2x50'}
      - {series: 'fathom_coordinator_job_concentrated_shards{namespace="ads",fathom_cluster="stuck",domain="zone"}', values: '0x50'}
      # The same name in another namespace has no leader, and in another Kubernetes cluster no coordinator at all.
      - {series: 'fathom_coordinator_leader{namespace="feed",fathom_cluster="well"}', values: '0x50'}
      - {series: 'fathom_ps_rows{cluster="west",namespace="ads",fathom_cluster="well",instance="ps-0"}', values: '7x50'}
    alert_rule_test:
      - eval_time: 45m
        alertname: FathomNoCoordinatorLeads
        exp_alerts:
          - {exp_labels: {severity: warning, namespace: feed, fathom_cluster: well}, exp_annotations: *leaderless}
          - {exp_labels: {severity: warning, cluster: west, namespace: ads, fathom_cluster: well}, exp_annotations: *leaderless}
      - eval_time: 45m
        alertname: FathomTrainingStandsStill
        exp_alerts:
          - {exp_labels: {severity: warning, namespace: ads, fathom_cluster: stuck}, exp_annotations: *still}
      - {eval_time: 5m, alertname: FathomShardsShareAFailureDomain, exp_alerts: []}
      - eval_time: 20m
        alertname: FathomShardsShareAFailureDomain
        exp_alerts:
          - exp_labels: {severity: warning, namespace: ads, fathom_cluster: stuck, domain: host}
            exp_annotations:
              summary: One host holds most replicas of a shard, so losing it would stop the training.
              action: fathom nodes shows where the servers are. When a server joins from another host, replicas move there.

  - name: only fathom serve runs, with one model name in two namespaces
    interval: 1m
    input_series:
      - {series: 'fathom_serve_refused_total{namespace="ads",model="m"}', values: '0x50'}
      - {series: 'fathom_serve_request_seconds_count{namespace="ads",model="m",stage="read"}', values: '0+60000x50'}
      - {series: 'fathom_serve_refused_total{namespace="feed",model="m"}', values: '0+6x50'}
      - {series: 'fathom_serve_request_seconds_count{namespace="feed",model="m",stage="read"}', values: '0+60x50'}
    alert_rule_test:
      - {eval_time: 45m, alertname: FathomNoCoordinatorLeads, exp_alerts: []}
      - {eval_time: 45m, alertname: FathomTrainingStandsStill, exp_alerts: []}
      - eval_time: 45m
        alertname: FathomServingRefuses
        exp_alerts:
          - {exp_labels: {severity: critical, namespace: feed, model: m}, exp_annotations: *refused}

  - name: one server loses its bucket for a moment, another for good
    interval: 1m
    input_series:
      - {series: 'fathom_serve_model_stale{instance="a",model="m"}', values: '0 1 1 0x20'}
      - {series: 'fathom_serve_model_stale{instance="b",model="m"}', values: '0 1x22'}
    alert_rule_test:
      - {eval_time: 2m, alertname: FathomServingCannotUpdate, exp_alerts: []}
      - eval_time: 15m
        alertname: FathomServingCannotUpdate
        exp_alerts:
          - exp_labels: {severity: warning, instance: b, model: m}
            exp_annotations:
              summary: A server cannot read or load the newest version of model m, and answers with an older one.
              action: Its log and GET /v1/models say why.

  - name: a new version needs a column that a client does not send
    interval: 1m
    input_series:
      - {series: 'fathom_serve_diverted_total{model="m"}', values: '0 0 0 5 9x30'}
    alert_rule_test:
      - {eval_time: 2m, alertname: FathomClientsLackAColumn, exp_alerts: []}
      - eval_time: 5m
        alertname: FathomClientsLackAColumn
        exp_alerts:
          - exp_labels: {severity: warning, model: m}
            exp_annotations:
              summary: Requests lack a column that the newest version of model m needs, and an older one answers them.
              action: The server's log names the column. Make the clients send it before the server restarts.
      - {eval_time: 30m, alertname: FathomClientsLackAColumn, exp_alerts: []}

  - name: one server loses Redis, and another one only for a moment
    interval: 1m
    input_series:
      - {series: 'fathom_serve_events_up{instance="a",part="redis"}', values: '1 0x20'}
      - {series: 'fathom_serve_events_up{instance="b",part="redis"}', values: '1 0 1x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: FathomServingFallsBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, part: redis}
            exp_annotations:
              summary: A server cannot exchange events or load its changed catalog, so its lists are out of date.
              action: Its log says why.

  - name: a new pod finds damage as it starts
    interval: 5m
    input_series:
      - {series: 'fathom_replica_crc_errors_total{instance="new"}', values: '_x20 2x30'}
    alert_rule_test:
      - eval_time: 2h
        alertname: FathomDamagedData
        exp_alerts:
          - exp_labels: {severity: warning, instance: new}
            exp_annotations:
              summary: Damaged entries or snapshots were found on the disk of new. They were replaced from other replicas.
              action: Check that disk.
      - {eval_time: 3h, alertname: FathomDamagedData, exp_alerts: []}

  - name: a table stops growing, and a nightly run holds a day back
    interval: 5m
    input_series:
      - {series: 'fathom_serve_follower_newest_day_age_seconds{instance="a",model="daily"}', values: '10800+300x287 10800+300x287 10800+300x287 10800+300x40'}
      - {series: 'fathom_serve_follower_newest_day_age_seconds{instance="a",model="stopped"}', values: '0+300x900'}
      - {series: 'fathom_serve_follower_stuck_periods{instance="a",model="daily"}', values: '0 1x10 0x10'}
    alert_rule_test:
      - {eval_time: 71h, alertname: FathomNewestDayIsOld, exp_alerts: []}
      - eval_time: 73h
        alertname: FathomNewestDayIsOld
        exp_alerts:
          - exp_labels: {severity: warning, model: stopped}
            exp_annotations:
              summary: The newest records that model stopped has learned are 3d 1h 0m 0s old.
              action: Check that the table still grows, and that the nightly command runs. fathom follow WORKDIR shows its days.
      - eval_time: 30m
        alertname: FathomDaysNeedAPerson
        exp_alerts:
          - exp_labels: {severity: warning, model: daily}
            exp_annotations:
              summary: "Days or files that model daily lacks until somebody acts: 1."
              action: fathom follow WORKDIR shows the reasons. Repair or delete them, or use retry or leave-out (docs/guides/every-night.md).
      - {eval_time: 90m, alertname: FathomDaysNeedAPerson, exp_alerts: []}

  - name: a daily model is not published any more, and files pile up
    interval: 5m
    input_series:
      - {series: 'fathom_serve_model_age_seconds{instance="a",model="daily"}', values: '0+300x287 0+300x287 0+300x40'}
      - {series: 'fathom_serve_model_age_seconds{instance="a",model="stuck"}', values: '0+300x620'}
      - {series: 'fathom_follow_files_waiting{fathom_cluster="well"}', values: '0 1x12 0x100'}
      - {series: 'fathom_follow_files_held_back{fathom_cluster="well"}', values: '0x100'}
      # The leader changes meanwhile.
      - {series: 'fathom_follow_files_waiting{fathom_cluster="stuck",instance="c-0"}', values: '0 1x40 stale'}
      - {series: 'fathom_follow_files_waiting{fathom_cluster="stuck",instance="c-1"}', values: '_x42 2x60'}
      - {series: 'fathom_follow_files_held_back{fathom_cluster="stuck"}', values: '0 2x10 0x10'}
    alert_rule_test:
      - {eval_time: 47h, alertname: FathomModelIsOld, exp_alerts: []}
      - eval_time: 49h
        alertname: FathomModelIsOld
        exp_alerts:
          - exp_labels: {severity: warning, model: stuck}
            exp_annotations:
              summary: Model stuck was published 2d 1h 0m 0s ago.
              action: fathom follow shows whether new files arrive and are trained on. fathom store list shows rollbacks.
      - {eval_time: 1h, alertname: FathomFilesWait, exp_alerts: []}
      - eval_time: 7h
        alertname: FathomFilesWait
        exp_alerts:
          - exp_labels: {severity: warning, fathom_cluster: stuck}
            exp_annotations:
              summary: New data files have been waiting for six hours, so training has stopped or does not keep up.
              action: fathom follow shows the files and any error. If training is merely slow, add workers.
      - eval_time: 30m
        alertname: FathomFilesHeldBack
        exp_alerts:
          - exp_labels: {severity: warning, fathom_cluster: stuck}
            exp_annotations:
              summary: "Data files that failed a check or could not be trained on: 2."
              action: fathom follow shows the reason. Release each file or leave it out (docs/publishing-gate.md). The alert ends after three later models and an hour, unless the file replaces learned records.
      - {eval_time: 90m, alertname: FathomFilesHeldBack, exp_alerts: []}

  - name: the served model gets worse, and a retraining is refused; a young follower has no floor yet
    interval: 5m
    input_series:
      - {series: 'fathom_follow_day_auc{fathom_cluster="worse"}', values: '0.79x10 0.7x10 0.78x10'}
      - {series: 'fathom_follow_day_auc_floor{fathom_cluster="worse"}', values: '0.77x32'}
      - {series: 'fathom_follow_retraining_refused{fathom_cluster="worse"}', values: '0x10 1x10 0x10'}
      - {series: 'fathom_follow_day_auc{fathom_cluster="young"}', values: '0.6x32'}
      - {series: 'fathom_follow_retraining_refused{fathom_cluster="young"}', values: '0x32'}
    alert_rule_test:
      - {eval_time: 30m, alertname: FathomAUCDropped, exp_alerts: []}
      - eval_time: 80m
        alertname: FathomAUCDropped
        exp_alerts:
          - exp_labels: {severity: warning, fathom_cluster: worse}
            exp_annotations:
              summary: The served model has reached an AUC of only 0.700 on the newest day, far less than on the days before.
              action: fathom follow shows the days. Check that day's labels and features, and leave it out if it is broken.
      - eval_time: 80m
        alertname: FathomRetrainingRefused
        exp_alerts:
          - exp_labels: {severity: warning, fathom_cluster: worse}
            exp_annotations:
              summary: The follower could not retrain its model from scratch, so it only updates it.
              action: fathom follow shows the reason (docs/incremental-training.md). The alert ends with the next retraining.
      - {eval_time: 130m, alertname: FathomAUCDropped, exp_alerts: []}
      - {eval_time: 130m, alertname: FathomRetrainingRefused, exp_alerts: []}

  - name: a client drops the city; the age is often missing in training too; a quiet model proves nothing
    interval: 1m
    input_series:
      - {series: 'fathom_serve_field_records_total{model="m",version="1",field="city"}', values: '0+1000x60'}
      - {series: 'fathom_serve_field_missing_total{model="m",version="1",field="city"}', values: '0+1000x60'}
      - {series: 'fathom_serve_field_training_missing_ratio{model="m",version="1",field="city"}', values: '0.25x60'}
      - {series: 'fathom_serve_field_records_total{model="m",version="1",field="age"}', values: '0+1000x60'}
      - {series: 'fathom_serve_field_missing_total{model="m",version="1",field="age"}', values: '0+650x60'}
      - {series: 'fathom_serve_field_training_missing_ratio{model="m",version="1",field="age"}', values: '0.6x60'}
      - {series: 'fathom_serve_field_records_total{model="quiet",version="1",field="city"}', values: '0+10x60'}
      - {series: 'fathom_serve_field_missing_total{model="quiet",version="1",field="city"}', values: '0+10x60'}
      - {series: 'fathom_serve_field_training_missing_ratio{model="quiet",version="1",field="city"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 50m
        alertname: FathomMissingValuesDrift
        exp_alerts:
          - exp_labels: {severity: warning, model: m, field: city}
            exp_annotations:
              summary: In requests for model m, the share of records without city differs from training by 75%.
              action: Check whether a client has renamed or dropped the column. A request with strict set to true names such mistakes.

  - name: after a day, ids are spelled differently and the scores fall; user and item have a figure from training
    interval: 5m
    input_series:
      - {series: 'fathom_serve_field_values_total{model="m",version="1",field="user"}', values: '0+5000x329'}
      - {series: 'fathom_serve_field_unknown_total{model="m",version="1",field="user"}', values: '0+500x288 149000+5000x40'}
      - {series: 'fathom_serve_field_training_unknown_ratio{model="m",version="1",field="user"}', values: '0.1x329'}
      - {series: 'fathom_serve_field_values_total{model="m",version="1",field="item"}', values: '0+5000x329'}
      - {series: 'fathom_serve_field_unknown_total{model="m",version="1",field="item"}', values: '0+2500x329'}
      - {series: 'fathom_serve_field_training_unknown_ratio{model="m",version="1",field="item"}', values: '0.4x329'}
      - {series: 'fathom_serve_field_values_total{model="m",version="1",field="query"}', values: '0+5000x329'}
      - {series: 'fathom_serve_field_unknown_total{model="m",version="1",field="query"}', values: '0+2500x288 725000+5000x40'}
      - {series: 'fathom_serve_field_values_total{model="m",version="1",field="tail"}', values: '0+5000x329'}
      - {series: 'fathom_serve_field_unknown_total{model="m",version="1",field="tail"}', values: '0+3000x329'}
      - {series: 'fathom_serve_score_count{model="m",version="1"}', values: '0+5000x329'}
      - {series: 'fathom_serve_score_sum{model="m",version="1"}', values: '0+1000x288 288500+500x40'}
      - {series: 'fathom_serve_score_count{model="steady",version="1"}', values: '0+5000x329'}
      - {series: 'fathom_serve_score_sum{model="steady",version="1"}', values: '0+1000x288 289200+1200x40'}
    alert_rule_test:
      - {eval_time: 23h, alertname: FathomUnknownValuesDrift, exp_alerts: []}
      - eval_time: 26h
        alertname: FathomUnknownValuesDrift
        exp_alerts:
          - exp_labels: {severity: warning, model: m, field: user}
            exp_annotations:
              summary: In requests for model m, the share of unknown values of user has risen by 90%.
              action: &spelling Check whether clients spell these values as the training data do. If the values are new, train on newer data.
          - exp_labels: {severity: warning, model: m, field: query}
            exp_annotations:
              summary: In requests for model m, the share of unknown values of query has risen by 50%.
              action: *spelling
      - {eval_time: 23h, alertname: FathomScoresDrift, exp_alerts: []}
      - eval_time: 26h
        alertname: FathomScoresDrift
        exp_alerts:
          - exp_labels: {severity: warning, model: m}
            exp_annotations:
              summary: The mean prediction of model m is far from what it was a day ago.
              action: If it changed with a new version, consider fathom store back. Otherwise look at the missing and unknown values.
  - interval: 1m
    input_series:
      - {series: fathom_coordinator_storage_wait_seconds, values: '0+60x10 0x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: FathomWaitsForStorage, exp_alerts: []}
      - eval_time: 5m
        alertname: FathomWaitsForStorage
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Training or publishing waits for an object store or a volume.
              action: fathom status names it. The job continues by itself if it is back within spec.cluster.outage_minutes.
      - {eval_time: 18m, alertname: FathomWaitsForStorage, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'fathom_operator_namespace_watched{job_namespace="ml"}', values: '1x60 stale'}
      - {series: 'fathom_operator_namespace_watched{job_namespace="gone"}', values: '0x60 stale'}
      - {series: 'fathom_operator_job_condition{training_job="typo", condition="Stalled"}', values: '1x60'}
      - {series: 'fathom_operator_job_condition{training_job="typo", condition="Ready"}', values: '0x60'}
      - {series: 'fathom_operator_job_condition{training_job="quota", condition="Stalled"}', values: '0x60'}
      - {series: 'fathom_operator_job_condition{training_job="quota", condition="Ready"}', values: '0x60'}
    alert_rule_test:
      - {eval_time: 50m, alertname: FathomOperatorIsDown, exp_alerts: []}
      - eval_time: 80m
        alertname: FathomOperatorIsDown
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: No operator leads. Jobs go on, but edits, schedules and certificates wait.
              action: See the pods and the log of the operator's Deployment.
      - eval_time: 40m
        alertname: FathomOperatorLacksANamespace
        exp_alerts:
          - exp_labels: {severity: warning, job_namespace: gone}
            exp_annotations:
              summary: The operator cannot read the TrainingJobs of namespace gone.
              action: Create the namespace and upgrade the chart, or take it out of the chart's namespaces.
      - eval_time: 40m
        alertname: FathomJobIsStalled
        exp_alerts:
          - exp_labels: {severity: warning, training_job: typo}
            exp_annotations:
              summary: TrainingJob typo is refused, has failed, or has pods that cannot start.
              action: kubectl describe trainingjob says what to correct.
      - eval_time: 40m
        alertname: FathomJobIsNotReady
        exp_alerts:
          - exp_labels: {severity: warning, training_job: quota}
            exp_annotations:
              summary: Pods of TrainingJob quota have not been ready for half an hour.
              action: kubectl describe trainingjob names the cause, such as a quota or a request that fits no node.
  - name: a cluster with sick machines
    interval: 1m
    input_series:
      - {series: 'fathom_coordinator_job_shards_lacking_replicas{}', values: '1x30'}
      - {series: 'fathom_coordinator_node_trouble{member="worker-3",trouble="slow"}', values: '1x30'}
      - {series: 'fathom_coordinator_job_start_blocked{training_job="large"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: FathomShardsLackReplicas
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Shards have fewer replicas than their job asks for, so another loss may stop the training.
              action: fathom status names the server. Start it again, or add another one.
      - eval_time: 20m
        alertname: FathomNodeInTrouble
        exp_alerts:
          - exp_labels: {severity: warning, member: worker-3, trouble: slow}
            exp_annotations:
              summary: Node worker-3 is slow.
              action: fathom nodes has the reason. Other nodes do its work as far as they can.
      - eval_time: 20m
        alertname: FathomJobDoesNotStart
        exp_alerts:
          - exp_labels: {severity: warning, training_job: large}
            exp_annotations:
              summary: Job large lacks the servers or workers to start.
              action: fathom status says what the job waits for.
