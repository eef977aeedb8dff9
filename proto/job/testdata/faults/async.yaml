apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: loose}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: f}]}
  model: {name: fm}
  train:
    mode: async
    staleness: 99
    pipeline_depth: 1
    clip_norm: 1
    noise_scale: 1
    optimizer: {name: lamb, granularity: table}
