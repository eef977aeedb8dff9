# --set spec.trian.epochs=3
# --set epochs=3
# --set spec.train.epochs
# --set spec.data.fields[7].name=x
# --set spec.data.fields[x].name=x
# --set spec.train.epochs.more=1
# --set spec.train.lanes={
# --set =1
# --set spec..x=1
# --set spec.data.fields[0]x=1
# --set spec.model.name[0]=1
# --set spec.train.mode=
apiVersion: fathom.dev/v1alpha1
kind: TrainigJob
metadata:
  name: Not_A_Name
  label: x
spec:
  data:
    format: cvs
    trian: [a.csv]
    epochs: 3
    fields:
      - {name: user, sep: "|"}
      - name: user
  model: {name: deepmf}
  train:
    batchsize: 10
  cluster: {}
  qqqqqqqqqqqq: 1
