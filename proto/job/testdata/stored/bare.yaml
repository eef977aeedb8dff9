apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: by-hand}
spec:
  data:
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    fields: [{name: user}, {name: item}, {name: price, type: numeric}]
