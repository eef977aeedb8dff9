apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: strict}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: f}]}
  model: {name: fm}
  train: {staleness: 2, pipeline_depth: 9}
