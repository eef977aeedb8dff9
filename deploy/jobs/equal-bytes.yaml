# Compares embedding methods at about the same size, on generated data. As written, the job gives
# every value its own row. Compare it with --set 'spec.embedding={method: hash, buckets: 1500}' (docs/embeddings.md).
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: equal-bytes}
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 400000, valid_rows: 100000, test_rows: 200000, numeric: 4, categorical: 12, vocabulary: 50000, seed: 7}
  model: {name: dcnv2, embedding_dim: 16, hidden: [64, 32], cross_layers: 2}
  train:
    seed: 1
  cluster: {workers: 1, ps: 1, replicas: 1, shards: 2}
