# job frappe-deepfm, resolved; values marked "default" were not given
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: frappe-deepfm
spec:
  defaults: none
  data:
    root: ../../../deploy/jobs
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    test: [test.csv]
    header: true # default
    delimiter: ',' # default
    label: label
    negative_rate: 1 # default
    rules: 4 # default
    quotes: double # default
    fields:
      - {name: user}
      - {name: item}
      - {name: daytime}
      - {name: weekday}
      - {name: isweekend}
      - {name: homework}
      - {name: cost}
      - {name: weather}
      - {name: country}
      - {name: city}
    max_bad_records: 0 # default
    shuffle_window_rows: 1048576 # default
    cache_bytes: 1073741824 # default
  model:
    name: deepfm
    embedding_dim: 10
    hidden: [400, 400, 400]
    dropout: 0.2
    batch_norm: true
  embedding:
    tables: shared # default for 202,027 records
    method: rows # default
    precision: f32 # default
  train:
    epochs: 100
    batch_size: 4096
    lanes: 2
    seed: 2021
    monitor: # default
      metric: auc
      per_epoch: 1
      min_delta: 0.000001
      min_epochs: 0
    plateau:
      factor: 0.1
      patience: 1 # default
      least: 0.001 # default
    early_stopping:
      patience: 2
    restore_best: true
    mode: sync # default
    pipeline_depth: 0
    compute: f32 # default
    positive_weight: 1 # default
    optimizer:
      name: adam
      version: 1
      learning_rate: 0.001
      beta1: 0.9 # default
      beta2: 0.999 # default
      epsilon: 1e-8 # default
      weight_decay: 0.05
      schedule: constant # default
    dense_optimizer:
      name: adam
      version: 1 # default
      learning_rate: 0.001
      beta1: 0.9 # default
      beta2: 0.999 # default
      epsilon: 1e-8 # default
      schedule: constant # default
    scale_rule: none # default
    clip_norm: 10
    noise_scale: 0 # default
    embedding_init:
      kind: normal
      scale: 0.0001
    bias_init: 0
  cluster:
    workers: 2 # default
    ps: 3 # default
    replicas: 3 # default
    shards: 4 # default for 202,027 records
  checkpoint: # default
    every_steps: 0
    every_minutes: 0
    keep: 3
  calibration:
    method: platt
# the network as blocks; --network prints only this, to be pasted over spec.model and edited:
#   model:
#     name: custom
#     embedding_dim: 10
#     blocks:  # with the shape of each result and the cost of scoring one record
#       - {name: weights, type: weights}  # [10 x 1]
#       - {name: first_order, type: sum, inputs: [weights]}  # [1], 10 FLOPs
#       - {name: embedding, type: embedding}  # [10 x 10]
#       - {name: fm, type: fm, inputs: [embedding]}  # [1], 300 FLOPs
#       - {name: mlp, type: mlp, inputs: [embedding], hidden: [400, 400, 400], outputs: 1, dropout: 0.2, batch_norm: true}  # [1], 364,001 parameters, 728,002 FLOPs
#       - {name: logit, type: add, inputs: [first_order, fm, mlp]}  # [1], 2 FLOPs
# steps: 50 per epoch, 5,000 in all; 202,027 records in batches of 4,096, each in 2 lanes
# parameters: 364,001 of the network, and 11 per row of the table
# memory of one server, predicted: 149 MiB for every 1,000,000 rows of 156 bytes, 6 MiB for the network, 168 MiB for the process; give it 322 MiB
# cluster: workers 2, servers 3, shards 4, replicas 3; it can use one worker for each of its 2 lanes
# speed, estimated for workers on machines of 16 cores, servers of 16 cores and 10 Gbit/s: at most 109,000 records a second, bound by the workers' processors
# CPU time of a step, estimated: 81.4 ms on the busiest worker, 41.1 ms on the busiest server
# assumed: disks that write 500 MB/s and sync in 0.5 ms, and round trips of 0.2 ms
# disk bandwidth that a server needs at this speed, estimated: 111 MB/s
# traffic between all processes, estimated: 2,790 bytes a record, and 53,800 MiB in all steps
# what to add: twice the servers (1.1 times as fast)
# workers of use with these machines: 1, at 100 % efficiency; twice as many would gain less than 25 %
# time of all steps with so many, estimated: 3m43s
# time of the job on its own cluster, estimated: 3m12s (first pass 1s, steps 3m8s, validations and tests 4s, checkpoints not counted without --rows)
# disks and the least number of servers: --rows N shows them for tables of N rows
# digest: eddb191983fcc6e0b8c51eaca06b0cdb7dd4ac33cc3971b80550fabba5eb5b65
