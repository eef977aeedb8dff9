# job quickstart, resolved; values marked "default" were not given
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: quickstart
spec:
  defaults: 2 # default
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
    hidden: [128, 64] # default for 1,500,000 records
  embedding:
    tables: per_field # default for 1,500,000 records
    method: rows # default
    precision: f32 # default
    min_count: 5 # default for 1,500,000 records
  train:
    epochs: 1
    batch_size: 2048 # default for 1,500,000 records
    lanes: 4 # default for 1,500,000 records
    seed: 1
    monitor:
      metric: log_loss # default for 1,500,000 records
      per_epoch: 3 # default for 1,500,000 records
      min_epochs: 0 # default
    early_stopping:
      patience: 3 # default
    restore_best: false
    mode: sync # default
    pipeline_depth: 1 # default for 1,500,000 records
    compute: int8 # default for 1,500,000 records
    positive_weight: 1 # default
    optimizer:
      name: lamb # default
      version: 2 # default for 1,500,000 records
      learning_rate: 0.09 # default for 1,500,000 records
      beta1: 0.9 # default for 1,500,000 records
      beta2: 0.999 # default for 1,500,000 records
      epsilon: 0.000001 # default for 1,500,000 records
      look_ahead: 2 # default for 1,500,000 records
      every_row: true # default for 1,500,000 records
      granularity: row # default
      convention: tfa # default
      coupled: true # default for 1,500,000 records
      trust_floor: 1 # default for 1,500,000 records
      trust_max: 0.1 # default for 1,500,000 records
      schedule: linear # default for 1,500,000 records
      decay_steps: 734 # default for 1,500,000 records
    dense_optimizer:
      name: lamb # default
      version: 2 # default for 1,500,000 records
      learning_rate: 0.036 # default for 1,500,000 records
      beta1: 0.9 # default
      beta2: 0.999 # default for 1,500,000 records
      epsilon: 0.000001 # default for 1,500,000 records
      look_ahead: 2 # default for 1,500,000 records
      granularity: row # default
      convention: tfa # default
      trust_floor: 1 # default for 1,500,000 records
      trust_max: 0.1 # default for 1,500,000 records
      schedule: linear # default for 1,500,000 records
      decay_steps: 734 # default for 1,500,000 records
    linear_weight_decay: 0.0000067 # default for 1,500,000 records
    scale_rule: none # default
    clip_norm: 0 # default
    noise_scale: 0 # default
    embedding_init: # default
      kind: normal
      scale: 0.01
    frequent_share: 0.1 # default for 1,500,000 records
  cluster:
    workers: 2 # default
    ps: 3 # default
    replicas: 3 # default
    shards: 4 # default for 1,500,000 records
  checkpoint: # default
    every_steps: 0
    every_minutes: 0
    keep: 3
  calibration:
    method: platt # default for 1,500,000 records
# the network as blocks; --network prints only this, to be pasted over spec.model and edited:
#   model:
#     name: custom
#     embedding_dim: 8
#     blocks:  # with the shape of each result and the cost of scoring one record
#       - {name: weights, type: weights}  # [39 x 1]
#       - {name: first_order, type: sum, inputs: [weights]}  # [1], 39 FLOPs
#       - {name: embedding, type: embedding}  # [39 x 8]
#       - {name: fm, type: fm, inputs: [embedding], factor: 0.66}  # [1], 936 FLOPs
#       - {name: mlp, type: mlp, inputs: [embedding], hidden: [128, 64], outputs: 1}  # [1], 48,385 parameters, 96,770 FLOPs
#       - {name: logit, type: add, inputs: [first_order, fm, mlp]}  # [1], 2 FLOPs
# the defaults and their reasons; those with ~ are guesses until the data are read, and are not in the job above:
#   train.optimizer.version: 2
#       A step then costs only the rows that its batch reads.
#   train.dense_optimizer.version: 2
#       The moments of unused weights must not become subnormal numbers, which are slow.
#   train.batch_size: 2048
#       Large batches are cheaper, but a model learns by the step.
#   train.pipeline_depth: 1
#       With a pipeline, workers go on while a step is committed. But few epochs at a high learning rate need fresh gradients.
#   train.lanes: 4
#       Each lane can occupy a worker, and costs one gradient of the network.
#   train.monitor.metric: "log_loss"
#       The loss is less noisy than the AUC, but with a group only the order within it counts.
#   train.monitor.per_epoch: 3
#       A long epoch shows its progress, and can return to an earlier model.
# ~ train.monitor.min_delta: 0.00001
#       Smaller gains are not worth another epoch.
#   train.early_stopping: {"patience":3}
#       A few steps without a gain may be chance.
#   calibration.method: "platt"
#       Regularization distorts the probabilities.
#   model.hidden: [128,64]
#       A small network is fast, and most of what there is to learn is in the embeddings.
#   embedding.min_count: 5
#       Most values of a large log are too rare to learn a row of their own.
#   train.optimizer.every_row: true
#       Weight decay must reach the rows of rare values.
#   train.optimizer.coupled: true
#       As an L2 penalty, weight decay shrinks rare values more than frequent ones.
# ~ train.optimizer.weight_decay: 0.000067
#       Hidden layers would memorize rare values. With the Tweedie or Poisson loss, both decays are multiplied by the square of the labels' deviation over their mean.
#   train.linear_weight_decay: 0.0000067
#       No layer can amplify the first-order weights.
# ~ model.fm_scale: 0.66
#       The sum must not grow with the number of fields, and must make up for the weight decay.
#   train.optimizer.trust_floor: 1
#       Weights near zero must be able to move.
#   train.optimizer.trust_max: 0.1
#       Large weights must not take large steps at a high learning rate.
#   train.optimizer.learning_rate: 0.09
#       A rate can be as high as large batches and averaging keep the noise low.
#   train.optimizer.beta2: 0.999
#       A long memory steadies small batches, but slows down a growing one, whose gradients shrink.
#   train.optimizer.epsilon: 0.000001
#       It must stay below the gradient of a value that occurs once in a batch. In a warm start, it keeps single records from moving their rows far.
#   train.optimizer.look_ahead: 2
#       Stale gradients and momentum together make the weights oscillate.
#   train.optimizer.schedule: "linear"
#       The last steps must be small, but the newest file must still count.
#   train.optimizer.decay_steps: 734
#       The schedule ends with the training.
#   train.dense_optimizer.trust_floor: 1
#       Weights near zero must be able to move.
#   train.dense_optimizer.trust_max: 0.1
#       Large weights must not take large steps at a high learning rate.
#   train.dense_optimizer.learning_rate: 0.036
#       A rate can be as high as large batches and averaging keep the noise low.
#   train.dense_optimizer.beta2: 0.999
#       A long memory steadies small batches, but slows down a growing one, whose gradients shrink.
#   train.dense_optimizer.epsilon: 0.000001
#       It must stay below the gradient of a value that occurs once in a batch.
#   train.dense_optimizer.look_ahead: 2
#       Stale gradients and momentum together make the weights oscillate.
#   train.dense_optimizer.schedule: "linear"
#       The last steps must be small, but the newest file must still count.
#   train.dense_optimizer.decay_steps: 734
#       The schedule ends with the training.
#   train.optimizer.beta1: 0.9
#       With less momentum, a row responds sooner. In a warm start, its momentum moves only when its value occurs, which may be days later.
#   train.frequent_share: 0.1
#       The rows that most records read would all correct the same error, and overshoot together.
#   train.compute: "int8"
#       Products of bytes take half the time, and the quality suite shows no loss for such jobs.
# steps: 733 per epoch, 733 in all; 1,500,000 records in batches of 2,048, each in 4 lanes
# parameters: 48,385 of the network, and 9 per row of the 39 tables
# memory of one server, predicted: 68 MiB for at most 526,682 rows of 136 bytes, 1 MiB for the network, 160 MiB for the process; give it 230 MiB
# a value that min_count keeps waiting takes 29 bytes instead of a row: 28 MiB on one server for every 1,000,000
# cluster: workers 2, servers 3, shards 4, replicas 3; it can use one worker for each of its 4 lanes
# speed, estimated for workers on machines of 16 cores, servers of 16 cores and 10 Gbit/s: at most 149,000 records a second, bound by the servers' processors
# CPU time of a step, estimated: 21.4 ms on the busiest worker, 36.1 ms on the busiest server
# assumed: disks that write 500 MB/s and sync in 0.5 ms, and round trips of 0.2 ms
# disk bandwidth that a server needs at this speed, estimated: 147 MB/s
# traffic between all processes, estimated: 2,390 bytes a record, and 3,414 MiB in all steps
# what to add: twice the servers (1.1 times as fast)
# workers of use with these machines: 1, at 100 % efficiency; twice as many would gain less than 25 %
# time of all steps with so many, estimated: 12s
# time of the job on its own cluster, estimated: 12s (first pass 2s, steps 11s, validations and tests 1s, checkpoints 1s)
# disk, predicted: 2,907 MiB on each server, less than 1 MiB of temporary space for the coordinator, 44 MiB for an export
# digest: 1b0bf6604dc7621f3b03a4754d0880784ab8db79083130a689c2831f532f2f1c until the records are counted, then that of the job with all values
