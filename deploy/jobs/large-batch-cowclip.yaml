# The data and model of large-batch.yaml, trained with CowClip at a batch size of 65,536.
# The hyperparameters are given for a batch size of 1,024, and train.scale_rule converts them.
# See docs/optimizers.md.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: large-batch-cowclip}
spec:
  defaults: none  # nothing is added to the recipe, whose scores were measured with version 1 of the optimizers
  data:
    format: synthetic
    synthetic: {train_rows: 2000000, valid_rows: 200000, test_rows: 200000, numeric: 4, categorical: 12, vocabulary: 5000, seed: 5}
    shuffle_window_rows: 2097152
  model: {name: deepfm, embedding_dim: 8, hidden: [64, 32]}
  train:
    epochs: 20
    batch_size: 65536
    scale_rule: cowclip
    restore_best: true
    lanes: 4
    pipeline_depth: 1
    bias_init: -0.9630092  # the log-odds of the positives
    seed: 1
    optimizer: {name: cowclip, learning_rate: 0.01, clip_floor: 0.001, weight_decay: 1e-7, schedule: linear, decay_steps: 39060, version: 1}
    dense_optimizer: {name: adam, learning_rate: 0.001, warmup_steps: 600, schedule: linear, decay_steps: 39060}
    embedding_init: {kind: normal, scale: 0.05}
  cluster: {workers: 1, ps: 1, replicas: 1, shards: 2}
  calibration: {method: platt}
