# job quickstart, resolved; values marked "default" were not given
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: quickstart
spec:
  data:
    format: synthetic
    negative_rate: 1 # default
    fields: # default
      - {name: i1, type: numeric, transform: bucket}
      - {name: i2, type: numeric, transform: bucket}
      - {name: i3, type: numeric, transform: bucket}
      - {name: i4, type: numeric, transform: bucket}
      - {name: i5, type: numeric, transform: bucket}
      - {name: i6, type: numeric, transform: bucket}
      - {name: i7, type: numeric, transform: bucket}
      - {name: i8, type: numeric, transform: bucket}
      - {name: i9, type: numeric, transform: bucket}
      - {name: i10, type: numeric, transform: bucket}
      - {name: i11, type: numeric, transform: bucket}
      - {name: i12, type: numeric, transform: bucket}
      - {name: i13, type: numeric, transform: bucket}
      - {name: c1}
      - {name: c2}
      - {name: c3}
      - {name: c4}
      - {name: c5}
      - {name: c6}
      - {name: c7}
      - {name: c8}
      - {name: c9}
      - {name: c10}
      - {name: c11}
      - {name: c12}
      - {name: c13}
      - {name: c14}
      - {name: c15}
      - {name: c16}
      - {name: c17}
      - {name: c18}
      - {name: c19}
      - {name: c20}
      - {name: c21}
      - {name: c22}
      - {name: c23}
      - {name: c24}
      - {name: c25}
      - {name: c26}
    synthetic:
      train_rows: 1500000
      valid_rows: 50000
      test_rows: 50000
      numeric: 13
      categorical: 26
      vocabulary: 20000
      zipf: 1.1 # default
      teacher_dim: 8 # default
      seed: 1
    max_bad_records: 0 # default
    shuffle_window_rows: 1048576 # default
    cache_bytes: 1073741824 # default
  model:
    name: deepfm
    embedding_dim: 8
    hidden: [128, 64]
  embedding: # default
    tables: shared
    method: rows
    precision: f32
  train:
    epochs: 2
    batch_size: 2048
    lanes: 4
    seed: 1
    monitor: # default
      metric: auc
      per_epoch: 1
      min_delta: 0.000001
      min_epochs: 0
    mode: sync # default
    pipeline_depth: 1 # default
    compute: f32 # default
    positive_weight: 1 # default
    optimizer:
      name: lamb
      learning_rate: 0.01
      beta1: 0.9 # default
      beta2: 0.999 # default
      epsilon: 0.000001 # default
      granularity: row # default
      convention: tfa # default
      trust_floor: 0.3
      schedule: constant # default
    dense_optimizer: # default
      name: lamb
      learning_rate: 0.01
      beta1: 0.9
      beta2: 0.999
      epsilon: 0.000001
      granularity: row
      convention: tfa
      trust_floor: 0.3
      schedule: constant
    scale_rule: none # default
    clip_norm: 0 # default
    noise_scale: 0 # default
    embedding_init:
      kind: normal
      scale: 0.01
  cluster: # default
    workers: 2
    ps: 3
    replicas: 3
    shards: 4
  checkpoint: # default
    every_steps: 0
    every_minutes: 0
    keep: 3
  calibration:
    method: platt
  auto: [train.bias_init] # default
# the network as blocks; --network prints only this, to be pasted over spec.model and edited:
#   model:
#     name: custom
#     embedding_dim: 8
#     blocks:  # with the shape of each result and the cost of scoring one record
#       - {name: weights, type: weights}  # [39 x 1]
#       - {name: first_order, type: sum, inputs: [weights]}  # [1], 39 FLOPs
#       - {name: embedding, type: embedding}  # [39 x 8]
#       - {name: fm, type: fm, inputs: [embedding]}  # [1], 936 FLOPs
#       - {name: mlp, type: mlp, inputs: [embedding], hidden: [128, 64], outputs: 1}  # [1], 48,385 parameters, 96,770 FLOPs
#       - {name: logit, type: add, inputs: [first_order, fm, mlp]}  # [1], 2 FLOPs
# steps: 733 per epoch, 1,466 in all; 1,500,000 rows in batches of 2,048, each in 4 lanes
# parameters: 48,385 of the network, and 9 per row of the table
# memory of one server, predicted: 74 MiB for at most 526,682 rows of 148 bytes, 1 MiB for the network, 256 MiB for the process; give it 331 MiB
# cluster: workers 2, servers 3, shards 4, replicas 3; it can use one worker for each of its 4 lanes
# speed, estimated for machines of 16 cores and 10 Gbit/s: at most 510,000 records a second, bound by the servers' disks; with twice the servers 650,000
# disk, predicted: 2,937 MiB on each server, less than 1 MiB of temporary space for the coordinator, 44 MiB for an export
# digest: b63f9b6a8c03119fdc908a685be1b708ac02e7a8978660f909501512c0438e28 until the rows are counted, then that of the job with all values
