# FM on MovieLens (ml-latest-small; Harper & Konstan, 2015): will a person rate
# a film 4 or higher? A film has several genres, separated by a bar.
#   fathom run deploy/jobs/movielens-small-fm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small-fm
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
    name: fm
    embedding_dim: 10
  train:
    seed: 2021
