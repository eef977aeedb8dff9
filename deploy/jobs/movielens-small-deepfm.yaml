# DeepFM on MovieLens (ml-latest-small; Harper & Konstan, 2015): will a person
# rate a film 4 or higher? A film has several genres, separated by a bar.
#   fathom run deploy/jobs/movielens-small-deepfm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small-deepfm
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
      - {name: userId}
      - {name: movieId}
      - {name: year}
      - {name: genres, separator: "|", pooling: mean, max_values: 16}
  model:
    name: deepfm
    embedding_dim: 10
    hidden: [256, 128]
    batch_norm: true
    dropout: 0.5
  train:
    epochs: 60
    batch_size: 1024
    lanes: 4
    clip_norm: 10
    seed: 2021
    plateau: {factor: 0.1}
    early_stopping: {patience: 3}
    restore_best: true
    optimizer: {name: adam, learning_rate: 0.001, weight_decay: 0.05, every_row: true}
    dense_optimizer: {name: adam, learning_rate: 0.001}
    embedding_init: {kind: normal, scale: 0.01}
  calibration: {method: platt}
