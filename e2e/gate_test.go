//go:build linux

package e2e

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
)

const gatedJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  defaults: none
  data:
    format: csv
    train: ["day*.csv"]
    holdout: {test: 0.2}
    fields: [{name: user}, {name: item}, {name: price, type: numeric}]
  model: {name: lr}
  train: {batch_size: 128, optimizer: {name: adagrad, learning_rate: 0.3}}
  cluster: {workers: 1, ps: 1, shards: 1}
  checkpoint: {at_end: true}
`

// click is a record: label, user, item and price.
type click [4]string

// impressions returns a day of records, after spoil has changed each.
func impressions(day, n int, spoil func(*click, *rand.Rand)) string {
	r := rand.New(rand.NewPCG(uint64(day), 0))
	var b strings.Builder
	for range n {
		user, item, price := r.IntN(100), r.IntN(40), r.Float64()
		c := click{"0", fmt.Sprint("u", user), fmt.Sprint("i", item), fmt.Sprintf("%.3f", price)}
		if z := 1.5*math.Sin(1.7*float64(user)) + 1.5*math.Sin(2.3*float64(item)) - price; r.Float64() < 1/(1+math.Exp(-z)) {
			c[0] = "1"
		}
		if spoil != nil {
			spoil(&c, r)
		}
		b.WriteString(strings.Join(c[:], ",") + "\n")
	}
	return b.String()
}

func noClicks(c *click, _ *rand.Rand) { c[0] = "0" }
func inverted(c *click, _ *rand.Rand) { c[0] = map[string]string{"0": "1", "1": "0"}[c[0]] }
func shuffled(c *click, r *rand.Rand) { c[0] = fmt.Sprint(r.IntN(5) / 3) }
func halved(c *click, r *rand.Rand) {
	if r.IntN(2) == 0 {
		c[0] = "0"
	}
}

// deliver puts records into a folder as the file of a day, and returns its name.
func deliver(t *testing.T, dir string, day int, records string) string {
	t.Helper()
	name := fmt.Sprintf("day%d.csv", day)
	if err := os.WriteFile(filepath.Join(dir, name), []byte("label,user,item,price\n"+records), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// failedChecks returns what has failed according to the result at a path, as "file check".
func failedChecks(t *testing.T, result string) (failed []string) {
	t.Helper()
	var r struct {
		Gate *struct {
			Passed   bool
			Failures []struct{ File, Check string }
		}
	}
	text, err := os.ReadFile(result)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil || r.Gate == nil || r.Gate.Passed != (len(r.Gate.Failures) == 0) {
		t.Fatalf("no verdict in %s: %v", text, err)
	}
	for _, f := range r.Gate.Failures {
		failed = append(failed, strings.TrimSpace(f.File+" "+f.Check))
	}
	return failed
}

func TestTheGateFindsAnotherUnit(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "clicks.yaml", strings.Replace(gatedJob, "type: numeric", "type: numeric, transform: quantile", 1))
	dir := t.TempDir()
	deliver(t, dir, 1, impressions(1, 3000, nil))
	deliver(t, dir, 2, impressions(2, 3000, func(c *click, _ *rand.Rand) { c[3] += "e2" }))
	run := []string{"run", job, "--page", "off", "--set", "spec.data.root=" + dir}
	cli(t, 0, append(run, "--workdir", dir+"/first", "--set", "spec.data.train=[day1.csv]")...)
	_, said := cli(t, 65, append(run, "--workdir", dir+"/next", "--set", "spec.data.train=[day2.csv]", "--from", dir+"/first")...)
	if !strings.Contains(said, "day2.csv: field price may have another unit") {
		t.Errorf("the update says: %s", said)
	}
}

func TestTheGateJudgesAWarmStart(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "clicks.yaml", gatedJob)
	train := func(t *testing.T, code, day int, records string, args ...string) (workdir string) {
		in, workdir := t.TempDir(), filepath.Join(t.TempDir(), "run")
		deliver(t, in, day, records)
		cli(t, code, append([]string{"run", job, "--workdir", workdir, "--page", "off", "--set", "spec.data.root=" + in}, args...)...)
		return workdir
	}
	one := train(t, 0, 1, impressions(1, 9000, nil))
	two := train(t, 0, 2, impressions(2, 3000, nil), "--from", one)
	for name, c := range map[string]struct {
		from, records, set, want string
	}{
		"ordinary":                    {two, impressions(3, 2000, nil), "", ""},
		"no clicks on the second day": {one, impressions(3, 3000, noClicks), "", "day3.csv label_rate"},
		"shuffled on the second day":  {one + "/artifact", impressions(3, 3000, shuffled), "", "day3.csv file_auc"},
		"respelled on the second day": {one, impressions(3, 3000, func(c *click, _ *rand.Rand) { c[1] = c[1][1:] }), "", "day3.csv unknown"},
		"inverted":                    {two, impressions(3, 3000, inverted), "", "day3.csv file_auc"},
		"an empty column":             {two, impressions(3, 3000, func(c *click, _ *rand.Rand) { c[3] = "" }), "", "day3.csv missing"},
		"swapped columns":             {two, impressions(3, 3000, func(c *click, _ *rand.Rand) { c[1], c[2] = c[2], c[1] }), "", "day3.csv unknown"},
		"a constant number":           {two, impressions(3, 3000, func(c *click, _ *rand.Rand) { c[3] = "0" }), "", "day3.csv cardinality"},
		"truncated":                   {two, impressions(3, 500, nil), "", "day3.csv records"},
		"a copy":                      {two, impressions(2, 3000, nil), "", "day3.csv duplicates"},
		"every record twice":          {two, strings.Repeat(impressions(3, 3000, nil), 2), "", "day3.csv duplicates"},
		"a diverged model":            {two, impressions(3, 3000, nil), "spec.train.optimizer={name: sgd, learning_rate: 3000}", "model_auc"},
		"a field less":                {two, impressions(3, 3000, inverted), "spec.data.fields=[{name: user}, {name: item}]", "day3.csv file_auc"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, args := 65, []string{"--from", c.from}
			if c.want == "" {
				code = 0
			}
			if c.set != "" {
				args = append(args, "--set", c.set)
			}
			got := failedChecks(t, filepath.Join(train(t, code, 3, c.records, args...), "result.json"))
			if c.want != "" && !slices.Contains(got, c.want) {
				t.Errorf("failed: %q, want %q", got, c.want)
			}
		})
	}
	t.Run("the last day again", func(t *testing.T) {
		t.Parallel()
		train(t, 65, 2, impressions(2, 3000, nil), "--from", two)
		in := t.TempDir()
		deliver(t, in, 2, impressions(2, 3000, nil))
		deliver(t, in, 3, impressions(3, 3000, nil))
		cli(t, 0, "run", job, "--workdir", filepath.Join(in, "run"), "--page", "off", "--set", "spec.data.root="+in, "--from", two)
	})
	t.Run("a header alone beside a file", func(t *testing.T) {
		t.Parallel()
		in := t.TempDir()
		deliver(t, in, 3, "")
		deliver(t, in, 4, impressions(4, 3000, nil))
		cli(t, 65, "run", job, "--workdir", filepath.Join(in, "run"), "--page", "off", "--set", "spec.data.root="+in, "--from", two)
		if got := failedChecks(t, filepath.Join(in, "run", "result.json")); !slices.Equal(got, []string{"day3.csv records"}) {
			t.Errorf("failed: %q", got)
		}
	})
	t.Run("a lasting change", func(t *testing.T) {
		t.Parallel()
		three := train(t, 65, 3, impressions(3, 3000, halved), "--from", two)
		if got := failedChecks(t, filepath.Join(three, "result.json")); !slices.Contains(got, "day3.csv label_rate") {
			t.Errorf("failed: %q", got)
		}
		for _, command := range [][]string{{"run", job, "--from", three}, {"predict", "--model", three, "--split", "test"}} {
			if _, said := cli(t, 64, command...); !strings.Contains(said, "has failed the publishing gate") {
				t.Errorf("%s says: %s", command[0], said)
			}
		}
		for name, wanted := range map[string]bool{"report.html": true, "candidate/manifest.json": true, "artifact": false} {
			if _, err := os.Stat(filepath.Join(three, name)); (err == nil) != wanted {
				t.Errorf("%s is wanted: %t, but: %v", name, wanted, err)
			}
		}
		cli(t, 0, "export", "--checkpoint", three+"/checkpoints", "--out", three+"/artifact", "--fail-on-gate=false")
		train(t, 0, 4, impressions(4, 3000, halved), "--from", three)
	})
	t.Run("a first model that has diverged", func(t *testing.T) {
		t.Parallel()
		diverged := train(t, 65, 1, impressions(1, 3000, nil), "--set", "spec.train.optimizer={name: sgd, learning_rate: 3000}", "--set", "spec.checkpoint.at_end=false")
		if got := failedChecks(t, filepath.Join(diverged, "result.json")); !slices.Equal(got, []string{"model_log_loss"}) {
			t.Errorf("failed: %q", got)
		}
		cli(t, 64, "predict", "--model", diverged, "--split", "test")
		cli(t, 64, "run", job, "--from", diverged)
		cli(t, 0, "export", "--checkpoint", diverged+"/checkpoints", "--out", diverged+"/artifact", "--fail-on-gate=false")
	})
	t.Run("more epochs on the first file", func(t *testing.T) {
		t.Parallel()
		train(t, 0, 1, impressions(1, 9000, nil), "--from", one)
	})
}

// TestAFollowerPublishesNoBadFile: some files of a backlog are bad, the cluster is lost, and then the click rate
// halves for good.
func TestAFollowerPublishesNoBadFile(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	in, store, job := t.TempDir(), t.TempDir(), writeFile(t, "clicks.yaml", gatedJob)
	follow := func() *fathomRun {
		return start(t, nil, "run", job, "--follow", "--set", "spec.data.root="+in, "--publish", store)
	}
	await := func(r *fathomRun, trained, held string) {
		t.Helper()
		r.Logged("files are followed", limit)
		r.until(fmt.Sprintf("%s are published and %s held back", trained, held), func() bool {
			var f struct {
				Newest string
				Links  []struct {
					State string
					Files []struct {
						Name     string
						HeldBack string `json:"held_back"`
					}
				}
			}
			if err := json.Unmarshal([]byte(r.cli("follow", "-o", "json")), &f); err != nil {
				t.Fatal(err)
			}
			var has, holds string
			for _, l := range f.Links {
				for _, file := range l.Files {
					if day := file.Name[3:4]; l.State == "trained" {
						has += day
					} else if file.HeldBack != "" {
						holds += day
					}
				}
			}
			return f.Newest != "" && has == trained && holds == held
		})
	}
	for i, spoil := range []func(*click, *rand.Rand){nil, nil, noClicks, shuffled, nil} {
		deliver(t, in, i+1, impressions(i+1, 3000, spoil))
	}
	r := follow()
	await(r, "125", "34")
	r.KillAll()

	good := start(t, nil, "run", job, "--set", "spec.data.root="+in, "--set", "spec.data.train=[day1.csv, day2.csv, day5.csv]", "--set", "spec.data.order=time")
	if got, want := newestHash(t, store), good.Result(limit).ModelHash; got != want {
		t.Errorf("the newest model is %s, and that of the good files alone %s", got, want)
	}

	deliver(t, in, 6, impressions(6, 3000, halved))
	deliver(t, in, 7, impressions(7, 3000, halved))
	r = follow()
	await(r, "125", "3467")
	if out := r.cli("follow"); !strings.Contains(out, "day3.csv: its label rate is 0%") {
		t.Errorf("the reason is not shown:\n%s", out)
	}
	r.cli("follow", "retry", "day6.csv", "day7.csv")
	await(r, "12567", "34")
}

// TestTheGateLetsMovieLensPass, whose users are nearly all new in every file and whose label rate varies widely.
func TestTheGateLetsMovieLensPass(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir, err := filepath.Abs("../../shared/data/movielens-days")
	if _, missing := os.Stat(dir); err != nil || missing != nil {
		t.Skip("shared/data/movielens-days is not beside the repository; see e2e/measure/README.md")
	}
	first := filepath.Join(t.TempDir(), "first")
	run := []string{"run", "../deploy/jobs/movielens-small.yaml", "--page", "off", "--set", "spec.data.root=" + dir, "--set", "spec.data.order=time",
		"--set", "spec.data.valid=null", "--set", "spec.data.test=null", "--set", "spec.data.holdout={valid: 0.1, test: 0.1}"}
	cli(t, 0, append(run, "--workdir", first, "--set", "spec.data.train=[part-00.csv]")...)
	cli(t, 0, append(run, "--workdir", first+"-rest", "--set", `spec.data.train=["part-0[1-9].csv", "part-1*.csv"]`, "--from", first)...)
}
