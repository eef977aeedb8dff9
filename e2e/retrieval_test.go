//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

const walkJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: walk}
spec:
  defaults: none
  data:
    format: csv
    train: [day*.csv]
    valid: [valid.csv]
    catalog: [items.csv]
    tasks: [{name: next, type: retrieval, column: label, item: [item, kind], k: 5}]
    fields:
      - {name: item}
      - {name: kind}
      - {name: hist_item, separator: "|", sequence: history, share: item}
      - {name: hist_kind, separator: "|", sequence: history, share: kind}
  model: {embedding_dim: 16, history_length: 4, dropout: 0.1}
  train: {batch_size: 128, lanes: 2, optimizer: {learning_rate: 0.02}}
  cluster: {workers: 1, ps: 1, shards: 1}
  checkpoint: {at_end: true}
`

// asRanking makes that job one of a ranking model.
var asRanking = []string{"--set=spec.data.catalog=null", "--set=spec.data.tasks=[{name: label}]", "--set=spec.train.optimizer.name=adam", "--set=spec.model.hidden=[16]"}

// walks writes files in which each of 200 items is followed by one of the next three, and returns the job's file.
func walks(t *testing.T, dir string, days ...string) string {
	files := map[string][]byte{"walk.yaml": []byte(walkJob), "items.csv": []byte("item,kind\n")}
	for item := range 200 {
		files["items.csv"] = fmt.Appendf(files["items.csv"], "i%d,k%d\n", item, item/10)
	}
	for _, name := range append(days, "valid") {
		r, text := rand.New(rand.NewPCG(uint64(name[3]), 1)), []byte("label,item,kind,hist_item,hist_kind\n")
		for range 700 {
			var items, kinds []string
			for item := r.IntN(200); len(items) < 8; item = (item + 1 + r.IntN(3)) % 200 {
				for label, candidate := range []int{r.IntN(200), item} {
					text = fmt.Appendf(text, "%d,i%d,k%d,%s,%s\n", label, candidate, candidate/10, strings.Join(items, "|"), strings.Join(kinds, "|"))
				}
				items, kinds = append(items, fmt.Sprint("i", item)), append(kinds, fmt.Sprint("k", item/10))
			}
		}
		files[name+".csv"] = text
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "walk.yaml")
}

func wantWalksLearned(t *testing.T, model, dir string) {
	t.Helper()
	score := decoded[tasksScore](t, 0, "predict", "--model", model, "--root", dir, "--split", "valid")
	if score.wantLearned(t, 1); !score.AsReported {
		t.Error("fathom predict finds other metrics than the training did")
	}
}

func TestHistoriesHaveOneHashOverClustersAndKills(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for encoder, sets := range map[string][]string{"sasrec": nil, "sim": asRanking} {
		t.Run(encoder, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			args := append([]string{"run", walks(t, dir, "day1"), "--set=spec.train.epochs=2", "--set=spec.model.history=" + encoder, "--set=spec.data.shuffle_window_rows=4096"}, sets...)
			want := start(t, nil, args...).Result(limit).ModelHash
			r := start(t, nil, append(args, "--set=spec.cluster={workers: 2, ps: 3, shards: 3}")...)
			r.HeldPast(35, limit)
			r.Signal(syscall.SIGKILL, r.Everyone()...)
			if got := r.Result(limit).ModelHash; got != want {
				t.Errorf("the model is %s, and %s without kills on one server", got, want)
			}
			wantWalksLearned(t, r.Workdir+"/artifact", dir)
		})
	}
}

func TestTwoTowersWithOtherFeatures(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	job := walks(t, dir, "day1")
	for i, args := range [][]string{
		{"run", "--budget=20%", "--training-budget=1MB"},
		{"run", "--set=spec.search={strategy: random, generations: 1, population: 4, budget: {fraction: 0.5}, rows: [0.5, 1]}"},
		{"run", "--from=" + dir + "/1"},
		{"tune", "--trials=3"},
	} {
		work := fmt.Sprint(dir, "/", i)
		cli(t, 0, append(args, job, "--workdir", work, "--set=spec.train.epochs=2")...)
		wantWalksLearned(t, work+"/artifact", dir)
	}
	cli(t, 0, "diagnose", "--model", dir+"/2/artifact", "--root", dir, "--split", "valid")
}

func TestFollowingWithHistoriesAndTasks(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, sets := range [][]string{nil, append(asRanking, "--set=spec.model.history=din")} {
		dir, later := t.TempDir(), t.TempDir()
		walks(t, later, "day2")
		r := start(t, nil, append([]string{"run", walks(t, dir, "day1"), "--follow"}, sets...)...)
		r.Logged("model=000001 hash=", limit)
		if err := os.Rename(later+"/day2.csv", dir+"/day2.csv"); err != nil {
			t.Fatal(err)
		}
		r.Logged("model=000002 hash=", limit)
		wantWalksLearned(t, r.Workdir+"/models/000002", dir)
	}
}

func TestInitFindsHistoriesAndInspectTheirFaults(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	job := walks(t, dir, "day1")
	cli(t, 0, "init", dir+"/day1.csv", "--out", dir+"/job.yaml")
	text, err := os.ReadFile(dir + "/job.yaml")
	for _, want := range []string{"sequence: history, share: item}", "sequence: history, share: kind}", "history: din"} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Fatalf("the job lacks %s: %v\n%s", want, err, text)
		}
	}
	for _, c := range []struct {
		set, want string
		status    int
	}{
		{"train=[" + writeFile(t, "leak.csv", "label,item,kind,hist_item,hist_kind\n"+strings.Repeat("1,i2,k0,i1|i2,k0|k0\n", 9000)) + "]", "leaks the answer", 0},
		{"train=[" + writeFile(t, "short.csv", "label,item,kind,hist_item,hist_kind\n1,i3,k0,i1|i2,k0\n") + "]", "hist_kind has 1 events and hist_item has 2", 64},
		{"catalog=[day1.csv]", "list each item once", 64},
		{"catalog=[" + writeFile(t, "other.csv", "item,kind\n1,k0\n") + "]", "no item of data.train", 64},
		{"fields[2].column=item", "see the answer", 64},
	} {
		if stdout, stderr := cli(t, c.status, "data", "inspect", job, "--set=spec.data."+c.set); !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), c.want) {
			t.Errorf("%s: no message says %q:\n%s%s", c.set, c.want, stdout, stderr)
		}
	}
}
