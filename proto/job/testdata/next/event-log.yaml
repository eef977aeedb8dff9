# A first job, made by fathom init. Change what is wrong; "fathom job explain" shows all
# settings, and "fathom run" trains.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: day1
spec:
  defaults: 2  # the version of the rules for all settings that are left out
  data:
    format: csv
    train: [day1.csv]
    # The model stores the users' histories, which are personal data. Add histories: false to leave them out.
    events: {user: user, item: item, time: time}
    # 60.9% of the positive interactions repeat an item from an earlier visit, so such items are recommended again.
    tasks: [{name: next, type: retrieval, item: [item], repeats: true}]
    fields:
      - {name: item, min_count: 3}  # rare and new items share one embedding
      - {name: hist_item, sequence: history, share: item}  # the user's earlier items
  model: {name: two_tower, history_length: 20, dropout: 0.2}
