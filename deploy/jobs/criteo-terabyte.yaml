# One epoch on the Criteo 1TB click logs as Parquet files in a bucket: 4.2 billion records with
# 800 million ids. Put in your own bucket; the data are not part of fathom. It is meant for 32 servers
# of 64 GiB and 64 workers of 16 cores, and docs/scaling.md explains its sizes:
#
#   fathom job explain criteo-terabyte.yaml --train-rows 4200000000 --rows 800000000
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: criteo-terabyte}
spec:
  data:
    format: parquet
    root: s3://clicks/criteo
    train: [train/*.parquet]
    valid: [valid/*.parquet]
    fields:
    - {name: i1, type: numeric, transform: bucket}
    - {name: i2, type: numeric, transform: bucket}
    - {name: i3, type: numeric, transform: bucket}
    - {name: i4, type: numeric, transform: bucket}
    - {name: i5, type: numeric, transform: bucket}
    - {name: i6, type: numeric, transform: bucket}
    - {name: i7, type: numeric, transform: bucket}
    - {name: i8, type: numeric, transform: bucket}
    - {name: i9, type: numeric, transform: bucket}
    - {name: i10, type: numeric, transform: bucket}
    - {name: i11, type: numeric, transform: bucket}
    - {name: i12, type: numeric, transform: bucket}
    - {name: i13, type: numeric, transform: bucket}
    - {name: c1}
    - {name: c2}
    - {name: c3}
    - {name: c4}
    - {name: c5}
    - {name: c6}
    - {name: c7}
    - {name: c8}
    - {name: c9}
    - {name: c10}
    - {name: c11}
    - {name: c12}
    - {name: c13}
    - {name: c14}
    - {name: c15}
    - {name: c16}
    - {name: c17}
    - {name: c18}
    - {name: c19}
    - {name: c20}
    - {name: c21}
    - {name: c22}
    - {name: c23}
    - {name: c24}
    - {name: c25}
    - {name: c26}
  model: {name: deepfm, embedding_dim: 16, hidden: [400, 400, 400]}
  train: {epochs: 1}
  cluster: {workers: 64, ps: 32}
  checkpoint: {dir: s3://clicks/checkpoints, every_minutes: 10}
