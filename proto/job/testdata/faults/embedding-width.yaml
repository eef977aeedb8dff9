apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data:
    format: csv
    train: [a.csv]
    fields:
      - {name: user}
  model: {name: fm, embedding_dim: 8}
  embedding: {width: 9}
