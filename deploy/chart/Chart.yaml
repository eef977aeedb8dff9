apiVersion: v2
name: fathom
description: The operator of fathom, which trains, publishes and serves the model of every TrainingJob resource.
version: 0.2.0
kubeVersion: ">=1.30.0-0"
