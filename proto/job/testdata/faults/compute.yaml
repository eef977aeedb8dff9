apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: compute}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 10}
  model: {name: fm}
  train:
    compute: bf16
