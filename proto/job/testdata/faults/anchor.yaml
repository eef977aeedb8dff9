spec: *a
