apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}]}
  train:
    optimizer: {granularity: field, every_row: true, exclude_vectors: true}
    dense_optimizer: {granularity: table, every_row: true}
