# DIN on Amazon Beauty: attention over the products that a user has reviewed before.
# docs/histories.md explains the model, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/beauty-din.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: beauty-din
spec:
  data:
    root: .
    format: parquet
    train: [rank-train.parquet]
    valid: [rank-valid.parquet]
    test: [rank-test.parquet]
    fields:
      - {name: item}
      - {name: category}
      - {name: hist_item, sequence: history, share: item}
      - {name: hist_category, sequence: history, share: category}
  model: {name: dnn, embedding_dim: 16, history: din, history_length: 20}
