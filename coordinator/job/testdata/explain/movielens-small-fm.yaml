# job movielens-small-fm, resolved; values marked "default" were not given
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small-fm
spec:
  defaults: 1
  data:
    root: ../../deploy/jobs
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    test: [test.csv]
    header: true # default
    delimiter: ',' # default
    label: label
    negative_rate: 1 # default
    rules: 3 # default
    quotes: double # default
    fields:
      - {name: userId}
      - {name: movieId}
      - {name: year}
      - {name: genres, separator: '|', max_values: 16}
    max_bad_records: 0 # default
    shuffle_window_rows: 1048576 # default
    cache_bytes: 1073741824 # default
  model:
    name: fm
    embedding_dim: 10
  embedding: # default
    tables: shared
    method: rows
    precision: f32
  train:
    epochs: 9
    batch_size: 1024
    lanes: 4
    seed: 2021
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
      trust_floor: 0.1
      schedule: constant # default
    dense_optimizer: # default
      name: lamb
      learning_rate: 0.01
      beta1: 0.9
      beta2: 0.999
      epsilon: 0.000001
      granularity: row
      convention: tfa
      trust_floor: 0.1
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
  auto: [cluster.shards, train.bias_init, data.shuffle_version] # default
# the network as blocks; --network prints only this, to be pasted over spec.model and edited:
#   model:
#     name: custom
#     embedding_dim: 10
#     blocks:  # with the shape of each result and the cost of scoring one record
#       - {name: weights, type: weights}  # [4 x 1]
#       - {name: first_order, type: sum, inputs: [weights]}  # [1], 4 FLOPs
#       - {name: bias, type: bias}  # [1], 1 parameters, 2 FLOPs
#       - {name: embedding, type: embedding}  # [4 x 10]
#       - {name: fm, type: fm, inputs: [embedding]}  # [1], 120 FLOPs
#       - {name: logit, type: add, inputs: [first_order, bias, fm]}  # [1], 2 FLOPs
# steps: known once the rows are counted, as are the settings above that depend on them; --train-rows N shows what they will be
# parameters: 1 of the network, and 11 per row of the table
# memory of one server, predicted: 149 MiB for every 1,000,000 rows of 156 bytes, less than 1 MiB for the network, 256 MiB for the process; give it 405 MiB
# cluster: workers 2, servers 3, shards 4, replicas 3; it can use one worker for each of its 4 lanes
# speed, estimated for machines of 16 cores and 10 Gbit/s: at most 930,000 records a second, bound by the time from pull to update; with twice the servers 1,000,000
# workers of use with these machines: 1, at 100 % efficiency; twice as many would gain less than 25 %
# disks and the least number of servers: --rows N shows them for tables of N rows
# digest: ef4210f5d152aa6fac8f4a382eef3fdfbdc5ebec196bf152feb934b6ec6e6904 until the rows are counted, then that of the job with all values
