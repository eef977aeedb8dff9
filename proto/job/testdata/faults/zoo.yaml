apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: zoo}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 10, categorical: 4}
    shuffle_window_rows: 10
  model:
    name: finalmlp
    hidden: [6]
    hidden2: [8, 5]
    heads: 4
    cross_layers: 2
    residual: false
    linear_type: lw
    gate_hidden: [0]
    context1: [0]
    context2: [0]
    dropout2: 1.5
