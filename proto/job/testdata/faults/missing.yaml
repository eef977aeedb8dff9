metadata: {}
spec:
  data:
    synthetic: {}
