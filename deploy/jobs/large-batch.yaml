# The baseline for large-batch training: Adam with a batch size of 1,024, on generated data.
# large-batch-lamb.yaml and large-batch-cowclip.yaml use 65,536. See docs/optimizers.md.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: large-batch}
spec:
  defaults: none  # nothing is added to the recipe, whose scores were measured with version 1 of the optimizers
  data:
    format: synthetic
    synthetic: {train_rows: 2000000, valid_rows: 200000, test_rows: 200000, numeric: 4, categorical: 12, vocabulary: 5000, seed: 5}
    shuffle_window_rows: 2097152
  model: {name: deepfm, embedding_dim: 8, hidden: [64, 32]}
  train:
    epochs: 20
    early_stopping: {patience: 2}
    restore_best: true
    batch_size: 1024
    lanes: 4
    pipeline_depth: 1
    bias_init: -0.9630092  # the log-odds of the positives
    seed: 1
    optimizer: {name: adam, learning_rate: 0.001, version: 1}
    embedding_init: {kind: normal, scale: 0.01}
  cluster: {workers: 1, ps: 1, replicas: 1, shards: 2}
  calibration: {method: platt}
