apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}]}
  train:
    optimizer: {name: adam, trust_floor: 0.1, schedule: cosine, clip_ratio: 2, warmup_steps: -3}
    clip_norm: -1
    dense_optimizer: {name: cowclip, nesterov: true, schedule: sinus}
  defaults: none
