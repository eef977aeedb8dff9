apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: compute}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 10}
  train:
    compute: fp16
