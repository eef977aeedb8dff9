apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: formats}
spec:
  data:
    format: libffm
    synthetic: {train_rows: 1}
    fields:
      - {name: "0"}
      - {name: x}
