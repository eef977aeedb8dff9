# A first job, made by fathom init. Change what is wrong; "fathom job explain" shows all
# settings, "fathom data inspect" the data, and "fathom run" trains.
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata:
  name: day1
spec:
  defaults: 2  # the version of the rules for all settings that are left out
  data:
    format: csv
    train: [day1.csv]
    # Held out by time: the newest records validate, as the model will meet newer ones.
    # Updates with --from or --follow come after these times, and hold out a random share.
    holdout: {column: time, valid_from: "2026-03-04 01:00:00", test_from: "2026-03-04 03:00:00", updates: 0.1}
    label: clicked  # found by its name
    fields:
      - {name: hist_item, separator: "|"}  # several values in a record
      - {name: item}  # 36 different values
      - {name: site}  # 4 different values
      - {name: time_weekday, column: time, part: weekday}  # too few days to judge it, but updates need it for a weekly cycle
      # left out: time: a time on which the label does not depend
  model: {name: deepfm}
  train:
    restore_best: true  # keeps the best model; training ends when the validations no longer improve
    final_stage: {}  # once the model is scored, it trains on the held-out records too, but never on test files
  calibration: {method: platt}  # corrects the probabilities on the validation records
  updates: {}  # with --from or --follow, ids expire after 120 days and 60 files without a record
