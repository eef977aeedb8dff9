# A dimension search for DeepFM on Frappe. It trains a supernet with 64 dimensions, chooses each
# field's dimension and rows within a fifth of the memory, and retrains that model.
# docs/search-methods.md explains the search, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/frappe-search.yaml --set spec.data.root=DIR
# For a baseline with one dimension for all fields, add
#   --set spec.search=null --set 'spec.embedding={tables: per_field, width: 12}'
# For a baseline that hashes the embeddings of the two large fields, but not their first-order weights, add
#   --set spec.search=null --set 'spec.embedding={tables: per_field, fields: [
#     {name: user, method: hash, buckets: 138, own_linear: true},
#     {name: item, method: hash, buckets: 594, own_linear: true}]}'
# fathom run --compare trains such baselines after the search.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: frappe-search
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
    embedding_dim: 64
    hidden: [300, 200]
    batch_norm: true
    dropout: 0.2
  train:
    epochs: 10
    batch_size: 4096
    lanes: 2
    pipeline_depth: 0
    clip_norm: 10
    seed: 1
    restore_best: true
    # 10 epochs have 500 steps.
    optimizer: {name: adam, learning_rate: 0.0015, weight_decay: 0.05, schedule: linear, decay_steps: 500}
    dense_optimizer: {name: adam, learning_rate: 0.0015, schedule: linear, decay_steps: 500}
    embedding_init: {kind: normal, scale: 0.0001}
  search:
    strategy: guided
    seed_sensitivity: true
    epochs: 25
    widths: [0, 1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64]
    rows: [0.1, 0.2, 0.3, 0.4, 0.6, 1]
    generations: 8
    population: 20
    budget: {fraction: 0.2}
  cluster:
    workers: 2
    ps: 1
    shards: 2
  calibration: {method: platt}
