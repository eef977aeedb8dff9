# Wide & Deep on Frappe, which predicts whether an app is used in a context.
# e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/frappe-wide-deep.yaml --set spec.data.root=DIR
# The hyperparameters are those of WideDeep_frappe_x1 in the BARS benchmark, which reached
# a test AUC of 0.9841 in 29 epochs.
# Unlike in BARS, weight decay applies only to the rows that occur in a batch.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: frappe-wide-deep
spec:
  defaults: none  # nothing is added to the recipe, whose scores were measured with version 1 of the optimizers
  data:
    root: .
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    test: [test.csv]
    label: label
    fields:
      - {name: user}
      - {name: item}
      - {name: daytime}
      - {name: weekday}
      - {name: isweekend}
      - {name: homework}
      - {name: cost}
      - {name: weather}
      - {name: country}
      - {name: city}
  model:
    name: wide_deep
    embedding_dim: 10
    hidden: [400, 400, 400]
    batch_norm: true
    dropout: 0.6
  train:
    bias_init: 0  # as in the published setup
    epochs: 100
    batch_size: 4096
    lanes: 2
    pipeline_depth: 0
    clip_norm: 10
    seed: 2021
    plateau: {factor: 0.1}
    early_stopping: {patience: 2}
    restore_best: true
    optimizer: {name: adam, learning_rate: 0.001, weight_decay: 0.1, version: 1}
    dense_optimizer: {name: adam, learning_rate: 0.001}
    embedding_init: {kind: normal, scale: 0.0001}
  calibration: {method: platt}
