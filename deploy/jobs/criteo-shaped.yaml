# One epoch on generated data that are shaped like the Criteo data set: 13 numeric and 26 categorical
# fields, with many rare ids.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: criteo-shaped}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 2000000, valid_rows: 50000, test_rows: 200000, numeric: 13, categorical: 26, vocabulary: 1000000, seed: 1}
  model: {name: deepfm, embedding_dim: 16, hidden: [64, 32]}
  train:
    epochs: 1
    seed: 1
