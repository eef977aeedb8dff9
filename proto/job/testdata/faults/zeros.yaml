apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: zeros}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 10, zipf: 0, numeric: 0, categorical: 0, seed: 0}
    max_bad_records: 0
    fields: []
  model: {name: deepfm, hidden: [], dropout: 0, batch_norm: false}
  train: {batch_size: 0, seed: 0, optimizer: {beta1: 0, weight_decay: 0}}
