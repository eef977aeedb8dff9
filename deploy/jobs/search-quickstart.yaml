# A complete dimension search on generated data, so there is nothing to download. Some fields have
# no influence on the labels, and the others have a known ("planted") embedding dimension.
# The second command compares the dimensions that the search found with the planted ones.
# The third trains the model at its full dimension, for comparison.
#   fathom run deploy/jobs/search-quickstart.yaml --workdir DIR
#   fathom search explain DIR/result.json
#   fathom run deploy/jobs/search-quickstart.yaml --set spec.search=null
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: search-quickstart
spec:
  data:
    format: synthetic
    synthetic:
      train_rows: 1000000
      valid_rows: 100000
      test_rows: 50000
      numeric: 0
      categorical: 12
      vocabulary: 2000
      teacher_dim: 8
      seed: 1
  model:
    name: deepfm
    embedding_dim: 8
    hidden: [64, 32]
  train:
    epochs: 5
    batch_size: 2048
    lanes: 4
    seed: 1
    optimizer: {name: adam, learning_rate: 0.003}
    dense_optimizer: {}  # the network keeps its default rate
    embedding_init: {kind: normal, scale: 0.01}
  search:
    strategy: evolution
    seed_sensitivity: true
    generations: 10
    population: 20
    budget: {fraction: 0.35}
    tolerance: 0.0005
  cluster:
    workers: 2
    ps: 1
    shards: 2
  calibration: {method: platt}
