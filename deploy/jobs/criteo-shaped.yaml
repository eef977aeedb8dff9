# One epoch on generated data that are shaped like the Criteo data set: 13 numeric and 26 categorical
# fields, with many rare ids.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: criteo-shaped}
spec:
  defaults: 1  # adds nothing to the optimizer below; new jobs should have 2
  data:
    format: synthetic
    synthetic: {train_rows: 2000000, valid_rows: 50000, test_rows: 200000, numeric: 13, categorical: 26, vocabulary: 1000000, seed: 1}
  model: {name: deepfm, embedding_dim: 16, hidden: [64, 32], batch_norm: false, dropout: 0}
  train:
    epochs: 1
    batch_size: 4096
    lanes: 1
    seed: 1
    optimizer: {name: adam, learning_rate: 0.005, schedule: linear, decay_steps: 489}
    dense_optimizer: {name: adam, learning_rate: 0.005, schedule: linear, decay_steps: 489}
    embedding_init: {kind: normal, scale: 0.01}
  calibration: {method: platt}
