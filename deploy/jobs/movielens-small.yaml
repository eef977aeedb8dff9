# A job that names only its data and fields. All hyperparameters are defaults, which depend on the
# number of training records; the second command prints them. e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/movielens-small.yaml --set spec.data.root=DIR
#   fathom job explain deploy/jobs/movielens-small.yaml --train-rows 80004
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: movielens-small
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
      - {name: genres, separator: "|"}
  calibration: {method: platt}
