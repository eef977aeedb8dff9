# A search for each field's embedding dimension, rows and precision, within 1 % of the size of
# the full embeddings. The data are those of anime-deepfm.yaml. See docs/search-methods.md.
#   fathom run deploy/jobs/anime-search.yaml --set spec.data.root=DIR --compare
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: anime-search}
spec:
  data:
    root: .
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    test: [test.csv]
    label: label
    fields:
      - {name: user}
      - {name: anime}
      - {name: type}
      - {name: episodes}
      - {name: genres, separator: "|", pooling: mean, max_values: 16}
  model: {name: deepfm, embedding_dim: 64, hidden: [128, 64], batch_norm: true, dropout: 0.2}
  train:
    epochs: 5
    batch_size: 4096
    lanes: 4
    clip_norm: 10
    seed: 2021
    # 5 epochs have 415 steps.
    optimizer: {name: adam, learning_rate: 0.001, weight_decay: 0.02, schedule: linear, decay_steps: 415}
    dense_optimizer: {name: adam, learning_rate: 0.001, schedule: linear, decay_steps: 415}
    embedding_init: {kind: normal, scale: 0.01}
  search:
    strategy: ladder
    budget: {fraction: 0.01}
    precisions: [int8, int4, int3, int2, int1]
    widths: [0, 4, 8, 12, 16, 24, 32, 48, 64]
    rows: [0.1, 0.2, 0.3, 0.4, 0.6, 1]
  calibration: {method: platt}
