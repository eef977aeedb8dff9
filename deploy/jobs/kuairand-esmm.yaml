# ESMM on KuaiRand, where a video can only be watched for long after a click.
# docs/tasks.md explains the model, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/kuairand-esmm.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: kuairand-esmm
spec:
  data:
    root: .
    format: parquet
    train: [rank-train.parquet]
    valid: [rank-valid.parquet]
    test: [rank-test.parquet]
    tasks:
      - {name: click}
      - {name: long_view, given: click}
    fields:
      - {name: user}
      - {name: item}
      - {name: author}
      - {name: category}
      - {name: tab}
      - {name: hour}
      - {name: activity}
      - {name: duration_ms, type: numeric, transform: quantile}
      - {name: follows, type: numeric, transform: quantile}
      - {name: fans, type: numeric, transform: quantile}
      - {name: account_days, type: numeric, transform: quantile}
  model: {name: esmm, hidden: [64, 16]}
