# A fixed workload for the measurements in docs/benchmarks.md, which must not change with the defaults.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: quickstart
spec:
  defaults: 1
  data:
    format: synthetic
    synthetic:
      train_rows: 1500000
      valid_rows: 50000
      test_rows: 50000
      numeric: 13
      categorical: 26
      vocabulary: 20000
      seed: 1
  model:
    name: deepfm
    embedding_dim: 8
    hidden: [128, 64]
  train:
    epochs: 2
    batch_size: 2048
    lanes: 4
    seed: 1
    optimizer: {name: lamb, learning_rate: 0.01, trust_floor: 0.3}
    embedding_init: {kind: normal, scale: 0.01}
  calibration: {method: platt}
