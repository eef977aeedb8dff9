//go:build linux

package scale

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// followedJob has ten fields, so a file of n different records makes 10 n rows. The gate measures and scores as
// usual, but judges little, because the files are no samples of one stream.
const followedJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: days}
spec:
  data:
    format: csv
    root: %q
    train: ["*.csv"]
    fields: [{name: a}, {name: b}, {name: c}, {name: d}, {name: e}, {name: f}, {name: g}, {name: h}, {name: i}, {name: j}]
  model: {name: deepfm, embedding_dim: 16, hidden: [8, 8]}
  train: {epochs: 1, batch_size: %d}
  embedding: %s
  cluster: {shards: 4, replicas: 1}
  gate: {skip: [records, cardinality, unknown, file_auc, model_auc, model_log_loss]}
`

// follower is a cluster that follows the files in a directory, and inference servers on its store.
type follower struct {
	*cluster
	days, store string
	env         []string
	serve       map[string]*process.Process // by address
}

// arrive adds a file whose records have n ids, from the first on.
func (f *follower) arrive(day, first, n int) {
	b := []byte("label,a,b,c,d,e,f,g,h,i,j\n")
	for id := first; id < first+n; id++ {
		b = fmt.Appendf(b, "%d%s\n", id%2, strings.Repeat(fmt.Sprint(",", id), 10))
	}
	name := filepath.Join(f.days, fmt.Sprintf("%03d.csv", day))
	must(f.t, os.WriteFile(name+".tmp", b, 0o600))
	must(f.t, os.Rename(name+".tmp", name))
}

func (f *follower) logged(text string, times int) {
	f.t.Helper()
	f.until(fmt.Sprint(times, " times: ", text), func() bool { return strings.Count(f.coordinator.Stderr.String(), text) >= times })
}

func (f *follower) startServing(flags ...string) {
	address := f.next()
	serve := exec.Command(process.Binary(f.t), append([]string{"serve", "--model", f.store, "--listen", address, "--grpc", f.next()}, flags...)...)
	serve.Env = append(serve.Environ(), f.env...)
	f.serve[address] = process.Start(f.t, serve)
}

// served waits until the inference servers answer with a model.
func (f *follower) served(model int) {
	f.t.Helper()
	for address := range f.serve {
		f.until(fmt.Sprint("model ", model, " is served"), func() bool {
			answer, err := http.Get(fmt.Sprintf("http://%s/v2/models/days/versions/%d/ready", address, model))
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		})
	}
}

func (f *follower) usages() map[string]usage {
	all := map[string]usage{}
	for address, p := range f.serve {
		all["serve at "+address] = usageOf(f.t, p.Cmd.Process.Pid)
	}
	for _, n := range slices.Concat([]*node{f.coordinator}, f.servers, f.workers) {
		all[n.name] = n.usage()
	}
	return all
}

// run runs a command on the store.
func (f *follower) run(args ...string) string {
	out, _ := measure(f.t, f.env, args...)
	return out
}

// at is a folder of the store.
func (f *follower) at(name string) string {
	path, settings, _ := strings.Cut(f.store, "?")
	return strings.TrimSuffix(path+"/"+name+"?"+settings, "?")
}

func TestANewFileCostsItsOwnSize(t *testing.T) {
	tier.Long(t)
	t.Run("directory", func(t *testing.T) { newFile(t, nil, "") })
	t.Run("bucket", func(t *testing.T) { newFile(t, startBucket(t, t.TempDir()), "") })
	if !*full { // here many rows change with every step, so only the models are checked
		t.Run("quantized rows that leave", func(t *testing.T) { newFile(t, nil, "{precision: int8, expire_steps: 8}") })
	}
}

func newFile(t *testing.T, b *bucket, embedding string) {
	if !*full {
		t.Parallel() // most of the time goes by while files settle
	}
	ids, records := sized(16_000, 1_000_000), sized(20, 1000)
	f := &follower{cluster: startCluster(t, shape{servers: 1, workers: 1, bucket: b}), days: t.TempDir(), store: t.TempDir()}
	if b != nil {
		f.store, f.env = b.url("store/models"), b.env("cli")
	}
	valid, text := filepath.Join(f.days, "valid"), "label,a,b,c,d,e,f,g,h,i,j\n" // so that every model is explained
	for id := range 20 {
		text += fmt.Sprintf("%d%s,%d\n", id%2, strings.Repeat(fmt.Sprint(",", id), 9), id+2) // known ids, but no training record
	}
	must(t, os.WriteFile(valid, []byte(text), 0o600))
	f.arrive(1, 0, ids)
	f.submit(fmt.Sprintf(followedJob, f.days, sized(2000, 8192), cmp.Or(embedding, "{}")), "--follow", "--publish", f.store, "--keep-models", "2",
		"--set", "spec.embedding.min_count=1", // or ids that occur once would get no rows
		"--set", fmt.Sprintf("spec.data.valid=[%q]", valid))
	f.logged("a model is published", 1)
	f.serve = map[string]*process.Process{}
	f.startServing()
	f.startServing("--table-cache", t.TempDir())
	f.served(1)

	model := int64(ids) * 10 * (8 + 4*17) // keys and weights
	if u := f.coordinator.usage(); u.read+u.written > 2*model {
		t.Errorf("for a model of %.0f MB the coordinator has %v", mb(model), u)
	}
	const last = 5
	for day := 2; day <= last; day++ {
		if day == last { // the server reads the chain, and the worker the published model
			for _, n := range []*node{f.servers[0], f.workers[0]} {
				n.kill()
				n.start()
			}
		}
		before := f.usages()
		f.arrive(day, ids-records*(last-day)/2, records)
		f.logged("a file is taken", day)
		taken := time.Now()
		f.served(day)
		cheap := day > 2 && day < last && embedding == "" // the second model is whole, so that the first is an independent fallback
		took := time.Since(taken)
		f.logged("a model is published", day) // with its report
		after, moved := f.usages(), int64(0)
		for _, name := range slices.Sorted(maps.Keys(after)) {
			u := after[name].since(before[name])
			if moved += u.read + u.written; cheap && u.read+u.written > model*3/4 {
				t.Errorf("file %d: %s has moved about a whole model", day, name)
			}
			t.Logf("file %d, %s: %v", day, name, u)
		}
		t.Logf("file %d: %d records on a model of %.0f MB: %.1f MB read or written (%.1f %%), served after %.1f s",
			day, records, mb(model), mb(moved), 100*float64(moved)/float64(model), took.Seconds())
		if cheap && *full && moved > model/20 { // at the small size, what idle processes exchange would count
			t.Errorf("file %d: more than 5 %% of the model's bytes were read or written", day)
		}
	}
	f.logged("an old model is deleted", last-3)  // the fallback stays
	f.startServing("--table-cache", t.TempDir()) // it reads all layers at once
	f.served(last)
	f.checkNewest(ids - records)
}

// checkNewest wants the newest model and its checkpoint, whose bases have been deleted as models, to be one whole model.
func (f *follower) checkNewest(id int) {
	t := f.t
	var all []struct {
		Location    string
		Incremental bool
	}
	must(t, json.Unmarshal([]byte(f.run("checkpoint", "list", f.at("checkpoints"), "-o", "json")), &all))
	if len(all) != 3 || !all[2].Incremental {
		t.Fatalf("the checkpoints are %+v, want the fallback's and two more, with an incremental one last", all)
	}
	f.run("checkpoint", "verify", all[2].Location)
	fromCheckpoint, fromStore := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	f.run("export", "--checkpoint", all[2].Location, "--out", fromCheckpoint)
	f.run("export", "--model", f.store, "--out", fromStore)
	manifest := func(dir string) string { // it has the checksums of all files
		text, err := fs.ReadFile(os.DirFS(dir), "manifest.json")
		must(t, err)
		return string(text)
	}
	if a, b := manifest(fromCheckpoint), manifest(fromStore); a != b {
		t.Errorf("the export of the checkpoint is\n%s\nand the published model\n%s", a, b)
	}

	// Rows of the base, of which some may have left, changed ones, new ones and unknown ones.
	csv, records := "label,a,b,c,d,e,f,g,h,i,j\n", []map[string]string{}
	for _, id := range []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, id - 1, id, id + 19, id + 39, 5 * id} {
		record := map[string]string{}
		for _, field := range "abcdefghij" {
			record[string(field)] = fmt.Sprint(id)
		}
		csv, records = csv+fmt.Sprintf("%d%s\n", id%2, strings.Repeat(fmt.Sprint(",", id), 10)), append(records, record)
	}
	predict := func(model string) string {
		out := filepath.Join(t.TempDir(), "scores.csv")
		f.run("predict", "--model", model, "--data", process.WriteFile(t, "records.csv", csv), "--out", out)
		text, err := os.ReadFile(out)
		must(t, err)
		return string(text)
	}
	want := predict(fromCheckpoint)
	if got := predict(f.store); got != want {
		t.Errorf("the published model scores\n%s\nand the whole one\n%s", got, want)
	}
	for address := range f.serve {
		checkServed(t, address, records, want)
	}
}

func checkServed(t *testing.T, address string, records []map[string]string, want string) {
	body, err := json.Marshal(map[string]any{"instances": records})
	must(t, err)
	answer, err := http.Post("http://"+address+"/v1/models/days:predict", "application/json", strings.NewReader(string(body)))
	must(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(t, err)
	var served struct{ Predictions []float32 }
	if err := json.Unmarshal(text, &served); err != nil || len(served.Predictions) != len(records) {
		t.Fatalf("the server answers %s: %v", text, err)
	}
	for i, line := range strings.Fields(want)[1:] {
		var score float32
		if _, err := fmt.Sscan(strings.Split(line, ",")[0], &score); err != nil || score != served.Predictions[i] {
			t.Errorf("record %d is served with %v, and predicted with %s", i, served.Predictions[i], line)
		}
	}
}

// A job that is published once leaves the export to a server if the worker cannot do it, and to the coordinator if nobody can.
func TestOthersExportForTheCoordinator(t *testing.T) {
	tier.CI(t)
	for _, unable := range [][]string{{"worker"}, {"worker", "ps"}} {
		t.Run(strings.Join(unable, " and ")+" cannot", func(t *testing.T) {
			t.Parallel()
			const ids = 6000
			f := &follower{cluster: &cluster{t: t}, days: t.TempDir(), store: t.TempDir()}
			f.arrive(1, 0, ids)
			job := process.WriteFile(t, "job.yaml", strings.Replace(fmt.Sprintf(followedJob, f.days, 2000, "{}"), "replicas: 1", "replicas: 1, ps: 1, workers: 1", 1))
			f.cluster = startCluster(t, shape{servers: 1, workers: 1, adjust: func(role, _ string, cmd *exec.Cmd) {
				if role == "coordinator" {
					cmd.Args = append(cmd.Args, "--submit", job, "--publish", f.store)
				} else if slices.Contains(unable, role) {
					cmd.Env = append(cmd.Env, "TMPDIR="+filepath.Join(f.days, "missing"))
				}
			}})
			f.logged("the model is published", 1)
			if itself := strings.Contains(f.coordinator.Stderr.String(), "works on the model itself"); itself != (len(unable) == 2) {
				t.Errorf("the coordinator exports: %t", itself)
			}
			var result struct {
				Artifact struct {
					StateHash string `json:"state_hash"`
				}
			}
			text, err := os.ReadFile(filepath.Join(f.store, "newest", "result.json"))
			must(t, err)
			must(t, json.Unmarshal(text, &result))
			if hash := f.result("days").ModelHash; result.Artifact.StateHash != hash {
				t.Errorf("the published result names the artifact %q, want %s", result.Artifact.StateHash, hash)
			}
			f.run("predict", "--model", f.store, "--data", filepath.Join(f.days, "001.csv"), "--out", filepath.Join(t.TempDir(), "scores.csv"))
		})
	}
}
