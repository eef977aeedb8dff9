# DeepFM on Anime, which predicts whether a user rates a series 8 or higher. The field genres
# is a list, separated by "|". e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/anime-deepfm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: anime-deepfm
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
  model:
    name: deepfm
    embedding_dim: 10
    hidden: [128, 64]
  train:
    seed: 2021
