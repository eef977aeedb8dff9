# job movielens-small-fm, resolved; values marked "default" were not given
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small-fm
spec:
  defaults: 2 # default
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
  embedding:
    method: rows # default
    precision: f32 # default
  train:
    seed: 2021
    monitor:
      min_epochs: 0 # default
    mode: sync # default
    positive_weight: 1 # default
    optimizer:
      name: lamb # default
      granularity: row # default
      convention: tfa # default
    dense_optimizer:
      name: lamb # default
      beta1: 0.9 # default
      granularity: row # default
      convention: tfa # default
    scale_rule: none # default
    clip_norm: 0 # default
    noise_scale: 0 # default
    embedding_init: # default
      kind: normal
      scale: 0.01
  cluster:
    workers: 2 # default
    ps: 3 # default
    replicas: 3 # default
  checkpoint: # default
    every_steps: 0
    every_minutes: 0
    keep: 3
  calibration: {}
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
# the defaults and their reasons; those with ~ are guesses until the data are read, and are not in the job above:
# ~ train.optimizer.version: 2
#       A step then costs only the rows that its batch reads.
# ~ train.dense_optimizer.version: 2
#       The moments of unused weights must not become subnormal numbers, which are slow.
# ~ train.epochs: 6
#       A model gains most while its learning rate falls, so a short schedule beats the first epochs of a long one.
# ~ train.batch_size: 8192
#       Large batches are cheaper, but a model learns by the step.
# ~ train.pipeline_depth: 0
#       With a pipeline, workers go on while a step is committed. But few epochs at a high learning rate need fresh gradients.
# ~ train.lanes: 4
#       Each lane can occupy a worker, and costs one gradient of the network.
# ~ train.monitor.metric: "log_loss"
#       The loss is less noisy than the AUC, but with a group only the order within it counts.
# ~ train.monitor.per_epoch: 1
#       A long epoch shows its progress, and can return to an earlier model.
# ~ train.monitor.min_delta: 0.00001
#       Smaller gains are not worth another epoch.
# ~ train.early_stopping: {"patience":3}
#       A few steps without a gain may be chance.
# ~ train.restore_best: true
#       Early stopping ends after the best model.
# ~ calibration.method: "platt"
#       Regularization distorts the probabilities.
# ~ train.optimizer.every_row: true
#       Weight decay must reach the rows of rare values.
# ~ train.optimizer.coupled: true
#       As an L2 penalty, weight decay shrinks rare values more than frequent ones.
# ~ train.optimizer.weight_decay: 0.000005
#       Hidden layers would memorize rare values. With the Tweedie or Poisson loss, both decays are multiplied by the square of the labels' deviation over their mean.
# ~ train.average_weights: true
#       The average removes the noise of a high learning rate. In a single pass, the model still improves too fast for that.
# ~ train.optimizer.average_steps: 123
#       The average is the model at each validation.
# ~ train.optimizer.trust_floor: 1
#       Weights near zero must be able to move.
# ~ train.optimizer.trust_max: 0.1
#       Large weights must not take large steps at a high learning rate.
# ~ train.optimizer.learning_rate: 0.15
#       A rate can be as high as large batches and averaging keep the noise low.
# ~ train.optimizer.beta2: 0.999
#       A long memory steadies small batches, but slows down a growing one, whose gradients shrink.
# ~ train.optimizer.epsilon: 0.000001
#       It must stay below the gradient of a value that occurs once in a batch. In a warm start, it keeps single records from moving their rows far.
# ~ train.optimizer.look_ahead: 1
#       Stale gradients and momentum together make the weights oscillate.
# ~ train.optimizer.schedule: "linear"
#       The last steps must be small, but the newest file must still count.
# ~ train.optimizer.decay_steps: 739
#       The schedule ends with the training.
# ~ train.dense_optimizer.trust_floor: 1
#       Weights near zero must be able to move.
# ~ train.dense_optimizer.trust_max: 0.1
#       Large weights must not take large steps at a high learning rate.
# ~ train.dense_optimizer.learning_rate: 0.06
#       A rate can be as high as large batches and averaging keep the noise low.
# ~ train.dense_optimizer.beta2: 0.999
#       A long memory steadies small batches, but slows down a growing one, whose gradients shrink.
# ~ train.dense_optimizer.epsilon: 0.000001
#       It must stay below the gradient of a value that occurs once in a batch.
# ~ train.dense_optimizer.look_ahead: 1
#       Stale gradients and momentum together make the weights oscillate.
# ~ train.dense_optimizer.schedule: "linear"
#       The last steps must be small, but the newest file must still count.
# ~ train.dense_optimizer.decay_steps: 739
#       The schedule ends with the training.
# ~ train.optimizer.beta1: 0.9
#       With less momentum, a row responds sooner. In a warm start, its momentum moves only when its value occurs, which may be days later.
# ~ train.frequent_share: 1
#       The rows that most records read would all correct the same error, and overshoot together.
# steps: known once the records are counted, as are the settings above that depend on them; --train-rows N shows what they will be
# parameters: 1 of the network, and 11 per row of the table
# memory of one server, predicted: 195 MiB for every 1,000,000 rows of 204 bytes, less than 1 MiB for the network, 142 MiB for the process; give it 337 MiB
# cluster: workers 2, servers 3, shards 4, replicas 3; it can use one worker for each of its 4 lanes
# speed, estimated for workers on machines of 16 cores, servers of 16 cores and 10 Gbit/s: at most 556,000 records a second, bound by the workers' processors
# CPU time of a step, estimated: 13.6 ms on the busiest worker, 18.5 ms on the busiest server
# assumed: disks that write 500 MB/s and sync in 0.5 ms, and round trips of 0.2 ms
# disk bandwidth that a server needs at this speed, estimated: 57 MB/s
# traffic between all processes, estimated: 218 bytes a record
# what to add: twice the servers (1.1 times as fast)
# workers of use with these machines: 1, at 100 % efficiency; twice as many would gain less than 25 %
# disks and the least number of servers: --rows N shows them for tables of N rows
# digest: 6966271b817eba4119d44b03d36c4221c96a367b4bb406ece0fa578284c3c20c until the records are counted, then that of the job with all values
