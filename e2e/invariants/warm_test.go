//go:build linux

package invariants

import (
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// TestWarmStartKeepsEveryScore continues every drawn job, edited, from its checkpoint or its artifact,
// with a learning rate too small to learn anything. Known and unknown ids must keep their scores,
// unless the run announces the edit.
func TestWarmStartKeepsEveryScore(t *testing.T) {
	tier.CI(t)
	announcement := regexp.MustCompile(`warm start: .*`)
	drawn.Each(t, func(t *testing.T, j *drawn.Job) {
		// Even an idle day is counted, which changes statistics: TestStatisticsCountEveryDayOnce is about those.
		j.Sets = slices.DeleteFunc(j.Sets, func(set string) bool { return strings.Contains(set, ".statistic=") })
		// Under a training budget, only rows that decay at every step stay float32. A warm start may drop that decay.
		if sets := strings.Join(j.Sets, " "); strings.Contains(sets, "budget.training=") && (!strings.Contains(sets, "train.optimizer=") || strings.Contains(sets, "every_row")) {
			j.Sets = append(j.Sets, "spec.train.state_precision=f32")
		}
		first, _ := train(t, j)
		model := filepath.Join(first, "artifact")
		from, change := []string{first, model}[drawn.Pick(j.Number, -1, 2)], j.Change()
		if change.Named != "" { // such a change may lose layers, which a job must ask for
			change.Sets = append(slices.Clip(change.Sets), "spec.from.new_layers=true")
		}
		t.Logf("continues from %s with %q", filepath.Base(from), change.Sets)
		next := filepath.Join(t.TempDir(), "run")
		_, output := process.CLI(t, 0, slices.Concat([]string{"run", "--workdir", next, "--page", "off", "--insecure", "--from", from, "--fail-on-gate=false"},
			j.Args(slices.Concat(change.Sets, idleDay(t, j))...))...)
		announced := announcement.FindAllString(output, -1)
		// After a search the fields keep their own dimensions, so a larger embedding_dim may go unannounced if it keeps every score.
		silent := change.Named == "embedding_dim" && j.Parsed.Spec.Search != nil && len(announced) == 0
		if change.Named != "" && !silent {
			if !strings.Contains(strings.Join(announced, "\n"), change.Named) {
				t.Errorf("no message names %s: %q", change.Named, announced)
			}
			return
		}
		for _, line := range announced {
			if !strings.Contains(line, "optimizer.name") { // which affects only the steps that follow
				t.Errorf("a false alarm: %s", line)
			}
		}
		records := filepath.Join(j.Dir, drawn.TestFile)
		want := predict(t, model, records)
		for i, p := range predict(t, filepath.Join(next, "artifact"), records) {
			if math.Abs(p-want[i]) > 1e-5 {
				t.Fatalf("record %d had the score %v, and has %v", i+1, want[i], p)
			}
		}
	})
}

// idleDay returns the settings of a training whose steps change no weight. They still run, so an
// optimizer that discards the weights it finds is noticed, as is a row that starts at random.
func idleDay(t *testing.T, j *drawn.Job) []string {
	sets := []string{"spec.train.epochs=1", "spec.calibration.method=none", "spec.train.bias_learning_rate=0",
		"spec.train.optimizer.learning_rate=1e-30", "spec.data.train=[" + drawn.TestFile + "]"}
	if j.Parsed.FollowsRules() { // where no rate follows another
		sets = append(sets, "spec.train.dense_optimizer.learning_rate=1e-30")
	}
	plan, err := j.Parsed.Embedding()
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(plan.Tables, func(t embedding.Table) bool { return t.OOV || len(t.Common) > 0 }) {
		// A value leaves its field's out-of-vocabulary row when it has been counted or updated at all. So
		// this day has only frequent values, and a schedule that has ended.
		file := process.WriteFile(t, "day.csv", drawn.FrequentRecord)
		sets = append(sets, "spec.data.train=["+file+"]", "spec.train.optimizer.warmup_steps=null", "spec.train.optimizer.schedule=linear", "spec.train.optimizer.decay_steps=1")
	}
	return sets
}
