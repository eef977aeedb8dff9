apiVersion: v2
name: fathom
description: The operator of fathom, which trains and publishes the model of every TrainingJob resource.
version: 0.1.0
kubeVersion: ">=1.30.0-0"
