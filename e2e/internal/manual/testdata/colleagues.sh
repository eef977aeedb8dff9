# What colleagues can and cannot do on the standing cluster of docs/operations.md, on which "me" has trained "first" and "second".
await() { for _ in $(seq 900); do "$@" && return; sleep 0.2; done; false; }
says() {
  "${@:2}" >said 2>&1 || { cat said >&2; return 1; }
  grep -q -- "$1" said
}
refuses() {
  if "${@:2}" >said 2>&1; then return 1; fi
  cat said >&2
  grep -q -- "$1" said && ! grep -q made-up said
}
trains() { fathom submit data/job.yaml --set train.epochs=1 --set "metadata.name=$1" "${@:2}" && fathom watch "$1"; }

await fathom store list models/me/clicks
fathom certs issue submitter colleague --ca ca
fathom certs issue admin operator --ca ca
fathom certs issue ps ps-9 --ca ca --host elsewhere
refuses --advertise fathom ps --name ps-9 --credentials ps-9 --listen localhost:7079 --coordinator localhost:7070 --data-dir ps-9-data

# A confined job can be updated, fitted into a budget and published.
trains small --from models/me/clicks --budget 20KB --publish models/me/small --set gate.enabled=false
await fathom store list models/me/small

export FATHOM_CREDENTIALS=colleague
mkdir -p private data/linked models/colleague/notes
printf 'PASSWORD=made-up\nOTHER=1\n' >private/made-up.csv
ln -s ../../private data/linked/day
ln -s ../../private models/colleague/link
for files in ../private linked 'linked/*/*.csv' 's3://logs/a.csv?endpoint=http://127.0.0.1:7078'; do
  refuses 'outside of the places' trains probe --set "data.train=['$files']"
done
refuses 'outside of the places' trains probe --set checkpoint.dir="$PWD/private"
refuses 'outside of the places' trains probe --publish models/me/clicks
refuses 'outside of the places' trains probe --publish models/colleague/link
test "$(ls -A private)" = made-up.csv
echo mine >models/colleague/notes/newest
refuses 'names no model' trains probe --publish models/colleague/notes
refuses 'job first of me has that name' trains first
refuses 'is not yours' fathom cancel first
says 'submitted by me' fathom export first --out borrowed

fathom submit data/job.yaml --set metadata.name=large --set cluster.ps=9
export FATHOM_CREDENTIALS=operator
fathom cancel large
says 'colleague (cancelled by operator)' fathom list
says 'me has a job of the same name' trains first --set train.seed=7
says 'operator has another job of this name' fathom export first --out own --credentials me
fathom export me/first --out qualified
cmp first/manifest.json own/manifest.json
cmp first/manifest.json qualified/manifest.json
