//go:build linux

package invariants

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// clicks returns a file of records whose label depends mostly on the user, one of 400 from the first on.
func clicks(t *testing.T, seed uint64, records int, prefix string, first int) string {
	r := rand.New(rand.NewPCG(seed, 0))
	var b strings.Builder
	b.WriteString("user,item,label\n")
	for range records {
		user, item, label := first+r.IntN(400), r.IntN(60), 0
		if z := 2.2*math.Sin(1.7*float64(user)) + 0.5*math.Sin(2.3*float64(item)) - 1; r.Float64() < 1/(1+math.Exp(-z)) {
			label = 1
		}
		fmt.Fprintf(&b, "%s%d,i%d,%d\n", prefix, user, item, label)
	}
	return process.WriteFile(t, "clicks.csv", b.String())
}

// withDefaults trains a job that names only its data.
func withDefaults(t *testing.T, file string, args ...string) *process.Run {
	job := process.WriteFile(t, "job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: ids}, spec: {
data: {format: csv, train: [`+file+`], fields: [{name: user}, {name: item}]}, cluster: {workers: 1, ps: 1, shards: 1}, checkpoint: {at_end: true}}}`)
	return process.StartRun(t, nil, append([]string{"run", job}, args...)...)
}

func TestNewIDsInAWarmStart(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const warning = "most values of user: are these the same columns"
	first := withDefaults(t, clicks(t, 1, 12000, "u", 0))
	first.Result(process.Limit)

	day, test := clicks(t, 2, 3000, "u", 180), "spec.data.test=["+clicks(t, 3, 4000, "u", 180)+"]"
	next := withDefaults(t, day, "--set", test, "--from", first.Workdir)
	got, alone := next.Result(process.Limit), withDefaults(t, day, "--set", test).Result(process.Limit)
	if got, alone := got.Metrics["test"].AUC, alone.Metrics["test"].AUC; got < alone {
		t.Errorf("with nearly half of the users new, the warm start has an AUC of %.4f, a model of that day alone %.4f", got, alone)
	}
	if output := storedResult(t, next); strings.Contains(output, warning) || !strings.Contains(output, "training never met: user 4") {
		t.Errorf("an ordinary share of new users is reported as\n%s", output)
	}
	unknown := process.WriteFile(t, "unknown.csv", "user,item\na,i1\nb,i1\nc,i1\n")
	if scores := predict(t, filepath.Join(next.Workdir, "artifact"), unknown); slices.Min(scores) != slices.Max(scores) {
		t.Errorf("unknown users with the same item score %v", scores)
	}

	inTime := withDefaults(t, day, "--set", test, "--from", first.Workdir, "--set", "spec.data.order=time") // as a follower sets it
	if hash := inTime.Result(process.Limit).ModelHash; hash != got.ModelHash {
		t.Errorf("one file in time order gives the model %s, without an order %s", hash, got.ModelHash)
	}

	respelled := withDefaults(t, clicks(t, 2, 500, "", 0), "--from", first.Workdir, "--fail-on-gate=false")
	if respelled.Result(process.Limit); !strings.Contains(respelled.Stderr.String(), warning) {
		t.Errorf("no warning that every user is unknown:\n%s", respelled.Stderr.String())
	}
}

func TestMinCountCountsRecordsNotEpochs(t *testing.T) {
	t.Parallel()
	file := process.WriteFile(t, "few.csv", "user,item,label\nonce,a,1\n"+strings.Repeat("twice,a,0\n", 2)+strings.Repeat("thrice,a,1\n", 3))
	run := withDefaults(t, file, "--set", "spec.embedding.min_count=3", "--set", "spec.train.epochs=5")
	run.Result(process.Limit)
	rows, _ := process.CLI(t, 0, "embed", "--model", filepath.Join(run.Workdir, "artifact"), "--field", "user", "--data", file)
	if strings.Contains(rows, "once") || strings.Contains(rows, "twice") || !strings.Contains(rows, "thrice") {
		t.Errorf("these users have rows:\n%s", rows)
	}
}

// rareIDs returns a job for 28,000 records with ten fields, in which a few values come often and all others once.
func rareIDs(t *testing.T, day int) string {
	r := rand.New(rand.NewPCG(uint64(day), 0))
	var b strings.Builder
	b.WriteString("a,b,c,d,e,f,g,h,i,j,label\n")
	for n := range 28_000 {
		for range 10 {
			switch {
			case n < 3: // only both days together give this value a row
				b.WriteString("slow,")
			case r.IntN(100) == 0:
				fmt.Fprintf(&b, "often%d,", r.IntN(10))
			default:
				fmt.Fprintf(&b, "%d-%d,", day, n)
			}
		}
		fmt.Fprintln(&b, r.IntN(2))
	}
	return process.WriteFile(t, "job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: rare}, spec: {defaults: 2,
data: {format: csv, train: [`+process.WriteFile(t, "day.csv", b.String())+`], fields: [{name: a}, {name: b}, {name: c}, {name: d}, {name: e}, {name: f}, {name: g}, {name: h}, {name: i}, {name: j}]},
model: {name: fm, embedding_dim: 2}, embedding: {min_count: 5}, train: {epochs: 1, batch_size: 4096}, cluster: {workers: 1, ps: 1}, checkpoint: {at_end: true}}}`)
}

func TestSketchedCountsGoOnInOtherShards(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	first := process.StartRun(t, nil, "run", rareIDs(t, 1), "--shards", "3", "--no-export")
	first.Result(process.Limit)
	var sizes struct {
		Tables []struct {
			StateBytes uint64 `json:"state_bytes"`
		}
	}
	if err := json.Unmarshal(first.Stdout.Bytes(), &sizes); err != nil {
		t.Fatal(err)
	}
	var state uint64
	for _, table := range sizes.Tables {
		state += table.StateBytes
	}
	if state < 280_000 || state > 5*280_000 {
		t.Errorf("the servers hold %d bytes for 280,000 values that wait", state)
	}
	next := rareIDs(t, 2)
	var hashes []string
	for _, shards := range []string{"1", "5"} {
		result := process.StartRun(t, nil, "run", next, "--shards", shards, "--from", first.Workdir, "--no-export").Result(process.Limit)
		if ids := result.IDs[0]; ids.Rows != 12 || ids.Waiting < 50_000 || ids.Waiting > 60_000 {
			t.Errorf("after the second day there are %+v, want rows for the common value, the ten frequent ones and the slow one", ids)
		}
		hashes = append(hashes, result.ModelHash)
	}
	if hashes[0] != hashes[1] {
		t.Errorf("the update gives the models %v", hashes)
	}
}

// storedResult returns the text of a run's result.json, which has all notices about the data.
func storedResult(t *testing.T, r *process.Run) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.Workdir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
