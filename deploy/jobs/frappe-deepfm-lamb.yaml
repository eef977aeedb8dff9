# frappe-deepfm.yaml with LAMB instead of Adam, for both the embeddings and the network.
#   fathom run deploy/jobs/frappe-deepfm-lamb.yaml --set spec.data.root=DIR
# trust_floor keeps small embeddings and biases learning, and trust_max keeps large weights
# and the scales of batch normalization from changing too fast. See docs/optimizers.md.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: frappe-deepfm-lamb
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
    name: deepfm
    embedding_dim: 10
    hidden: [400, 400, 400]
    batch_norm: true
    dropout: 0.2
  train:
    bias_init: -0.6873207  # the log-odds of the positives
    epochs: 100
    batch_size: 4096
    lanes: 2
    pipeline_depth: 0
    clip_norm: 10
    seed: 2021
    plateau: {factor: 0.1}
    early_stopping: {patience: 2}
    restore_best: true
    optimizer: {name: lamb, learning_rate: 0.0032, trust_floor: 1, trust_max: 0.5, coupled: true, weight_decay: 0.05, version: 1}
    dense_optimizer: {name: lamb, learning_rate: 0.015, trust_floor: 1, trust_max: 0.1}
    embedding_init: {kind: normal, scale: 0.0001}
  calibration: {method: platt}
