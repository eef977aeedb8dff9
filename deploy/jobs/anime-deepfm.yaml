# DeepFM on Anime, which predicts whether a user rates a series 8 or higher. The field genres
# is a list, separated by "|". docs/datasets.md says where to get the data.
#   fathom run deploy/jobs/anime-deepfm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: anime-deepfm
spec:
  defaults: 1  # adds nothing to the optimizer below; new jobs should have 2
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
  model:
    name: deepfm
    embedding_dim: 10
    hidden: [128, 64]
    batch_norm: true
    dropout: 0.2
  train:
    epochs: 5
    batch_size: 4096
    lanes: 4
    seed: 2021
    optimizer: {name: lamb, learning_rate: 0.01, trust_floor: 0.1}
    embedding_init: {kind: normal, scale: 0.01}
  calibration: {method: platt}
