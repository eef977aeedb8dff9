apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data: {format: csv, train: [a.csv], fields: [{name: user}]}
  model: {name: dnn, hidden: [8, 4]}
  train: {freeze: {active: 3}}
