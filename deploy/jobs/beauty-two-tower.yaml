# Two towers on Amazon Beauty: which of 12,101 products does a user review next?
# docs/retrieval.md explains the model, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/beauty-two-tower.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: beauty-two-tower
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
  model: {name: two_tower, history_length: 20, dropout: 0.2}
