# DeepFM on MovieLens (ml-latest-small; Harper & Konstan, 2015): will a person
# rate a film 4 or higher? A film has several genres, separated by a bar.
#   fathom run deploy/jobs/movielens-small-deepfm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small-deepfm
spec:
  data:
    root: .
    format: csv
    train: [train.csv]
    valid: [valid.csv]
    test: [test.csv]
    label: label
    fields:
      - {name: userId}
      - {name: movieId}
      - {name: year}
      - {name: genres, separator: "|", pooling: mean, max_values: 16}
  model:
    name: deepfm
    embedding_dim: 10
    hidden: [256, 128]
  train:
    seed: 2021
