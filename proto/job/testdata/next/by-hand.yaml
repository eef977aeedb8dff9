# Only the holdout names the time column here, and it has no share for updates.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: by-hand}
spec:
  data:
    format: csv
    train: [day1.csv]
    fields: [{name: item}, {name: site}]
    holdout: {column: time, valid_from: "2026-03-03", test_from: "2026-03-04"}
    label_delay: {days: 2}
  updates: {}
