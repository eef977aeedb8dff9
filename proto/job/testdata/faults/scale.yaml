apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}]}
  train:
    base_batch_size: 512
    scale_rule: cowclip
    optimizer: {name: adam}
