apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}]}
  train:
    lanes: 1
    noise_scale: 0.001
    freeze: {every: -1}
    optimizer: {name: adam, every_row: true}
