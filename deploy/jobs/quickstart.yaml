# A first run. The data are generated, so there is nothing to download.
#   fathom run deploy/jobs/quickstart.yaml
# The labels come from a hidden model, whose own AUC is the upper bound for any trained model.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: quickstart
spec:
  data:
    format: synthetic
    synthetic:
      train_rows: 1500000
      valid_rows: 50000
      test_rows: 50000
      numeric: 13
      categorical: 26
      vocabulary: 20000
      seed: 1
  model:
    name: deepfm
    embedding_dim: 8
  train:
    epochs: 1
    seed: 1
    restore_best: false  # so that a cluster needs no place for checkpoints
