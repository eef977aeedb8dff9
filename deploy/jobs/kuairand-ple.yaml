# PLE on KuaiRand, which predicts both the click on a video and whether it is watched for long.
# docs/tasks.md explains the model, and e2e/measure/README.md says where to get the data.
#   fathom run deploy/jobs/kuairand-ple.yaml --set spec.data.root=DIR
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: kuairand-ple
spec:
  data:
    root: .
    format: parquet
    train: [rank-train.parquet]
    valid: [rank-valid.parquet]
    test: [rank-test.parquet]
    tasks:
      - {name: click}
      - {name: long_view}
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
  model: {name: ple, levels: 2, experts: 2, task_experts: 1, hidden: [32], task_hidden: [16]}
