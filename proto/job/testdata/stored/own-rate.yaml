apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: by-hand}
spec:
  data:
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    fields: [{name: user}, {name: item}, {name: price, type: numeric}]
  model: {hidden: [8]}
  train: {epochs: 2, optimizer: {name: lamb, learning_rate: 0.02, weight_decay: 0.001}}
