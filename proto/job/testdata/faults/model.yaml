apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: model}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 10, categorical: 1000}
    shuffle_window_rows: 10
  model:
    name: deepfm
    embedding_dim: 1024
    hidden: [65536]
