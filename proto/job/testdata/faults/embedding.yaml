# --set spec.embedding.method=hashed
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: x}
spec:
  data:
    format: csv
    train: [a.csv]
    fields:
      - {name: user}
      - {name: item}
      - {name: last_item, share: item}
  embedding:
    tables: many
    shared_tables: 1000
    fields:
      - {name: usr, width: 4}
      - {name: last_item, width: 4}
      - {name: item, method: hash}
      - {name: user, chunks: 2}
