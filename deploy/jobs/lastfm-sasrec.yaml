# SASRec on Last.fm: a causal transformer finds the artist that a user tags next.
# docs/retrieval.md explains the model, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/lastfm-sasrec.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: lastfm-sasrec
spec:
  data:
    root: .
    format: parquet
    train: [rank-train.parquet]
    valid: [rank-valid.parquet]
    test: [rank-test.parquet]
    catalog: [items.parquet]
    tasks:
      - {name: next, type: retrieval, column: label, item: [item, category]}
    fields:
      - {name: item}
      - {name: category}
      - {name: hist_item, sequence: history, share: item}
      - {name: hist_category, sequence: history, share: category}
  model: {name: two_tower, history: sasrec, history_length: 20, dropout: 0.5}
  train:
    batch_size: 1024
    optimizer: {learning_rate: 0.003}
    # With 1,090 records a validation is noisy, so one bad epoch means little.
    plateau: {patience: 3}
    early_stopping: {patience: 5}
