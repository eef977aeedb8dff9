# A regression of the median house price of Californian districts, in units of 100,000 dollars.
# e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/california-regression.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: california-regression
spec:
  data:
    root: .
    format: parquet
    train: [train.parquet]
    valid: [valid.parquet]
    test: [test.parquet]
    tasks:
      - {name: value, type: regression}
    fields:
      - {name: income, type: numeric, transform: quantile}
      - {name: age, type: numeric, transform: quantile}
      - {name: rooms, type: numeric, transform: quantile}
      - {name: bedrooms, type: numeric, transform: quantile}
      - {name: population, type: numeric, transform: quantile}
      - {name: occupancy, type: numeric, transform: quantile}
      - {name: latitude, type: numeric, transform: quantile}
      - {name: longitude, type: numeric, transform: quantile}
      - {name: place, cross: [latitude, longitude], bins: 48}
  model: {name: dnn}
  train: {batch_size: 256}
