apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: synthetic}
spec:
  data:
    format: synthetic
    train: [a.csv]
    header: true
    delimiter: x
    label: y
    synthetic: {zipf: 20, vocabulary: 0, numeric: 4000, categorical: 1000}
    fields:
      - {name: c1}
      - {name: x, column: c1001}
      - {name: y, column: c01}
  cluster: {ps: 4, replicas: 2}
