apiVersion: 1
kind: TrainingJob
metadata: {name: types}
spec:
  data:
    format: csv
    train: a.csv
    valid: [1, {a: b}]
    header: maybe
    max_bad_records: 1.5
    delimiter: ","
    cache_bytes: 99999999999999999999
    fields:
      name: user
    label: ~
  model:
    name: fm
    embedding_dim: "16"
    dropout: .nan
    hidden: [1, x]
  train:
    seed: -1
    epochs: [1]
    optimizer: lamb
    dense_optimizer: {name: lamb, learning_rate: 1e999, epsilon: 1e-60}
    embedding_init: {kind: true, scale: 1e39}
    epochs: 4
    ? [complex]
    : key
    <<: {lanes: 3}
  cluster: !!binary aGVsbG8=
