# The job of e2e/measure/experiments/days-table, which gives it a day's files.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: days}
spec:
  data:
    format: csv
    test: [day7/test.csv]
    label: label
    fields:
    - {name: i1, type: numeric, transform: bucket}
    - {name: i2, type: numeric, transform: bucket}
    - {name: c1}
    - {name: c2}
    - {name: c3}
    - {name: c4}
    - {name: c5}
    - {name: c6}
    - {name: c7}
    - {name: c8}
  model: {name: deepfm, embedding_dim: 8, hidden: [64, 32]}
  train:
    epochs: 1
    batch_size: 1024
    optimizer: {name: adam, learning_rate: 0.002}
