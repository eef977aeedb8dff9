# Logistic regression on Frappe, which predicts whether an app is used in a context.
# e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/frappe-lr.yaml --set spec.data.root=DIR
# The hyperparameters are those of LR_frappe_x1 in the BARS benchmark, which reached
# a test AUC of 0.9356 in 100 epochs.
# Unlike in BARS, weight decay applies only to the rows that occur in a batch.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: frappe-lr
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
    name: lr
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
    optimizer: {name: adam, learning_rate: 0.001, weight_decay: 0.00001, version: 1}
    dense_optimizer: {name: adam, learning_rate: 0.001, weight_decay: 0.00001}
    embedding_init: {kind: normal, scale: 0.0001}
  calibration: {method: platt}
