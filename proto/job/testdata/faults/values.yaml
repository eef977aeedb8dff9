# --set spec.cluster.workers=0
# --set spec.train.seed=18446744073709551616
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: values}
spec:
  data:
    format: csv
    train: [""]
    valid: ["[a"]
    delimiter: ";;"
    label: user
    max_bad_records: -1
    shuffle_window_rows: 0
    fields:
      - {name: user}
      - {name: user}
      - {name: a, share: usr}
      - {name: b, share: b}
      - {name: c, share: a}
      - {name: d, type: numeric, share: e}
      - {name: e, type: numeric, separator: "|", pooling: sum, max_values: 3}
      - {name: f, transform: log, max_values: 70000}
      - {name: g, type: text, pooling: max}
      - {name: ""}
  model:
    name: lr
    embedding_dim: 16
    hidden: [4]
  train:
    epochs: 0
    batch_size: 4
    lanes: 8
    mode: async
    optimizer: {name: adam, learning_rate: -1, beta1: 2, trust_floor: 0.1}
    dense_optimizer: {name: ema}
    embedding_init: {kind: normal, scale: -1}
  cluster:
    ps: 3
    replicas: 5
    shards: 5000
