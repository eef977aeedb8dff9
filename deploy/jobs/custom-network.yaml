# A network of your own, on generated data: one tower for the user, one for the item, and cross layers over
# everything. docs/networks.md explains the blocks.
#   fathom run deploy/jobs/custom-network.yaml
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: custom-network
spec:
  data:
    format: synthetic
    synthetic: {train_rows: 100000, valid_rows: 20000, test_rows: 20000, numeric: 2, categorical: 6, vocabulary: 2000, seed: 1}
    fields:
      - {name: user, column: c1}
      - {name: city, column: c2}
      - {name: device, column: c3}
      - {name: item, column: c4}
      - {name: brand, column: c5}
      - {name: shop, column: c6}
    dense:
      - {name: price, column: i1, transform: log}
      - {name: stock, column: i2, transform: log}
  model:
    embedding_dim: 8
    blocks:
      - {name: user, type: embedding, fields: [user, city, device]}
      - {name: item, type: embedding, fields: [item, brand, shop]}
      - {name: numbers, type: dense}
      - {name: user_tower, type: mlp, inputs: [user], hidden: [64], outputs: 16}
      - {name: item_tower, type: mlp, inputs: [item, numbers], hidden: [64], outputs: 16}
      - {name: match, type: multiply, inputs: [user_tower, item_tower]}
      - {name: cross, type: cross_v2, inputs: [user, item, numbers], layers: 2}
      - {name: top, type: mlp, inputs: [match, cross], hidden: [32], outputs: 1}
      - {name: weights, type: weights}
      - {name: first_order, type: sum, inputs: [weights]}
      - {name: logit, type: add, inputs: [top, first_order]}
