//go:build linux

package invariants

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// world is data that were made to provoke advice of fathom diagnose, or to mislead it.
type world struct {
	// fields are the columns; those whose name begins with x are numeric.
	fields []string
	model  string
	// crosses is the number of cross layers, or 0.
	crosses int
	// draw returns the values and the logit of record number i of a split.
	draw func(r *rand.Rand, split string, i int) (values []any, logit float64)
	// advice has, for fields and layers, words of the advice that they must get.
	advice map[string]string
}

func sign(n int) float64 { return float64(n%2*2 - 1) }

var worlds = map[string]world{
	"redundant fields": {
		fields: []string{"item", "copy", "constant", "record", "noise"}, model: "name: fm, embedding_dim: 4",
		draw: func(r *rand.Rand, split string, i int) ([]any, float64) {
			item := r.IntN(20)
			return []any{item, 100 + item, "web", fmt.Sprint(split, i), r.IntN(3)}, 2 * math.Sin(float64(item))
		},
		advice: map[string]string{"data copy": "one to one", "data constant": "remove it", "data record": "remove it", "data noise": "keep it", "model noise": "remove it"},
	},
	// Counting sees nothing in any field or pair, and a numeric field has only one embedding.
	"interactions only": {
		fields: []string{"user", "item", "xchange", "slot"}, model: "name: fm, embedding_dim: 4",
		draw: func(r *rand.Rand, _ string, _ int) ([]any, float64) {
			user, item, change, slot := r.IntN(150), r.IntN(150), 2*r.Float64()-1, r.IntN(20)
			return []any{user, item, change, slot}, 2*sign(user)*sign(item) + 3*change*sign(slot)
		},
		advice: map[string]string{"data user": "keep it", "data item": "keep it"},
	},
	// The records that the model is diagnosed on are those of one weekday, and of new users.
	"blind spots": {
		fields: []string{"item", "weekday", "user"}, model: "name: fm, embedding_dim: 4",
		draw: func(r *rand.Rand, split string, _ int) ([]any, float64) {
			item, weekday, user := r.IntN(20), r.IntN(7), r.IntN(50)
			if split == "valid" {
				weekday, user = 3, user+50
			}
			return []any{item, weekday, user}, sign(item) + sign(weekday) + sign(user)
		},
		advice: map[string]string{"model weekday": "cannot show", "model user": "cannot show"},
	},
	"a field that is known only after the click": {
		fields: []string{"item", "leak"}, model: "name: lr",
		draw: func(r *rand.Rand, split string, _ int) ([]any, float64) {
			item := r.IntN(20)
			clicked := r.Float64() < 0.5+0.3*sign(item)
			return []any{item, clicked && split != "test"}, map[bool]float64{false: -20, true: 20}[clicked]
		},
		advice: map[string]string{"data leak": "only after the click"},
	},
	"a pair for a linear model": {
		fields: []string{"item", "slot"}, model: "name: lr",
		draw: func(r *rand.Rand, _ string, _ int) ([]any, float64) {
			item, slot := r.IntN(6), r.IntN(4)
			return []any{item, slot}, 2 * sign(item) * sign(slot)
		},
		advice: map[string]string{"data pairs": "interact"},
	},
	"wide embeddings": {
		fields: []string{"user", "slot"}, model: "name: fm, embedding_dim: 32",
		draw: func(r *rand.Rand, _ string, _ int) ([]any, float64) {
			user, slot := r.IntN(300), r.IntN(3)
			return []any{user, slot}, 2 * math.Sin(float64(user+2*slot))
		},
		advice: map[string]string{"model user": "set width"},
	},
	"a deep network": {
		fields: []string{"item", "slot"}, model: "name: dcn, embedding_dim: 4, hidden: [8]", crosses: 3,
		draw: func(r *rand.Rand, _ string, _ int) ([]any, float64) {
			item, slot := r.IntN(20), r.IntN(4)
			return []any{item, slot}, 2*math.Sin(float64(item)) + sign(slot)
		},
		advice: map[string]string{"model layers": "layer fewer"},
	},
}

// trial is a job for a world, which advice changes.
type trial struct {
	world
	dir    string
	widths []string
}

func newTrial(t *testing.T, w world) *trial {
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	for _, split := range []string{"train", "valid", "test"} {
		var b strings.Builder
		fmt.Fprintf(&b, "%s,label\n", strings.Join(w.fields, ","))
		for i := range 12_000 {
			values, logit := w.draw(r, split, i)
			for _, v := range values {
				fmt.Fprintf(&b, "%v,", v)
			}
			fmt.Fprintln(&b, r.Float64() < 1/(1+math.Exp(-logit)))
		}
		if err := os.WriteFile(filepath.Join(dir, split+".csv"), []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return &trial{world: w, dir: dir}
}

// job writes the job as it is now.
func (w *trial) job(t *testing.T) string {
	var fields []string
	for _, f := range w.fields {
		if f[0] == 'x' {
			f += ", type: numeric"
		}
		fields = append(fields, "{name: "+f+"}")
	}
	model, embedding := w.model, ""
	if w.crosses > 0 {
		model += fmt.Sprint(", cross_layers: ", w.crosses)
	}
	if w.widths != nil {
		embedding = "tables: per_field, fields: [" + strings.Join(w.widths, ", ") + "]"
	}
	return process.WriteFile(t, "job.yaml", fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: advised}
spec:
  defaults: none
  data: {format: csv, root: %q, train: [train.csv], fields: [%s]}
  model: {%s}
  embedding: {%s}
  train: {epochs: 6, batch_size: 512, optimizer: {name: adam, learning_rate: 0.03, weight_decay: 0.001, schedule: linear, decay_steps: 144}}
  cluster: {workers: 1, ps: 1, shards: 1}
`, w.dir, strings.Join(fields, ", "), model, embedding))
}

func (w *trial) train(t *testing.T, args ...string) (artifact string) {
	workdir := filepath.Join(t.TempDir(), "run")
	process.CLI(t, 0, append([]string{"run", w.job(t), "--workdir", workdir, "--page", "off"}, args...)...)
	return filepath.Join(workdir, "artifact")
}

// auc is that of a model on the test records, which diagnose has not seen.
func (w *trial) auc(t *testing.T, model string) float64 {
	var r struct{ AUC float64 }
	decode(t, &r, "predict", "--model", model, "--data", filepath.Join(w.dir, "test.csv"))
	return r.AUC
}

// decode reads what a command prints with -o json.
func decode(t *testing.T, into any, args ...string) {
	t.Helper()
	out, _ := process.CLI(t, 0, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		t.Fatal(err)
	}
}

// follow does all that a diagnosis recommends, and reports whether that changed the job.
func (w *trial) follow(t *testing.T, of string, args ...string) (changed bool) {
	var found struct {
		Fields, Layers []struct{ Name, Advice string }
		Pairs          []struct{}
	}
	decode(t, &found, append([]string{"diagnose"}, args...)...)
	given := map[string]string{}
	if len(found.Pairs) > 0 {
		if given[of+" pairs"] = "interact"; w.model == "name: lr" {
			w.model, changed = "name: fm", true
		}
	}
	for _, f := range slices.Concat(found.Fields, found.Layers) {
		given[of+" "+f.Name] = f.Advice
		switch width := regexp.MustCompile(`set (width: \d+)`).FindStringSubmatch(f.Advice); {
		case f.Advice == "" || strings.Contains(f.Advice, "keep it") || strings.Contains(f.Advice, "cannot show"):
			continue
		case strings.HasSuffix(f.Advice, "remove it"):
			w.fields = slices.DeleteFunc(slices.Clone(w.fields), func(name string) bool { return name == f.Name })
		case width != nil:
			w.widths = append(w.widths, fmt.Sprintf("{name: %s, %s}", f.Name, width[1]))
		case strings.HasSuffix(f.Advice, "layer fewer"):
			w.crosses, given[of+" layers"] = w.crosses-1, f.Advice
		default:
			t.Fatalf("this test cannot follow the advice about %s: %s", f.Name, f.Advice)
		}
		changed = true
	}
	for about, words := range w.advice {
		if strings.HasPrefix(about, of+" ") && !strings.Contains(given[about], words) {
			t.Errorf("the advice about %s is %q, want %q in it; all advice: %q", about, given[about], words, given)
		}
	}
	return changed
}

// harm is the loss of AUC that counts as harm: two trainings of one job with different seeds differ by less.
const harm = 0.004

// TestAdviceDoesNotHarm trains a model, does what fathom diagnose recommends before and after training, and trains again.
func TestAdviceDoesNotHarm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, w := range worlds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := newTrial(t, w)
			model := first.train(t)
			before := first.auc(t, model)
			for of, args := range map[string][]string{"data": {first.job(t)}, "model": {"--model", model, "--data", filepath.Join(first.dir, "valid.csv")}} {
				if next := *first; next.follow(t, of, args...) {
					after := next.auc(t, next.train(t))
					t.Logf("following the advice about the %s changes the AUC from %.4f to %.4f", of, before, after)
					if after < before-harm {
						t.Error("that is harm")
					}
				}
			}
		})
	}
}

// TestAdviceAboutTwoModelsDoesNotHarm: what is recommended is as good as the better of the two models.
func TestAdviceAboutTwoModelsDoesNotHarm(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	w := newTrial(t, worlds["interactions only"])
	first := w.train(t)
	for name, sets := range map[string][]string{
		"another seed":   {"--set", "spec.train.seed=2"},
		"hardly trained": {"--set", "spec.train.seed=2", "--set", "spec.train.epochs=1"},
		"a warm start":   {"--from", first, "--set", "spec.train.seed=2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			second, average := w.train(t, sets...), filepath.Join(t.TempDir(), "average")
			var found struct{ Advice string }
			decode(t, &found, "diagnose", "--model", first, "--model", second, "--data", filepath.Join(w.dir, "valid.csv"), "--average", average)
			a, b := w.logLoss(t, first), w.logLoss(t, second)
			got, ok := 0.0, false
			for words, models := range map[string][]string{"keep the first": {first}, "keep the second": {second}, "--average": {average}, "mean of their predictions": {first, second}} {
				if strings.Contains(found.Advice, words) {
					got, ok = w.logLoss(t, models...), true
				}
			}
			t.Logf("%q gives a log loss of %.4f; the models have %.4f and %.4f", found.Advice, got, a, b)
			if !ok || got > 1.005*min(a, b) {
				t.Error("that is harm, or cannot be followed")
			}
		})
	}
}

// logLoss is that of the mean prediction of some models, on the test records.
func (w *trial) logLoss(t *testing.T, models ...string) (loss float64) {
	var right []float64 // the probability of each record's label
	for _, m := range models {
		var r struct {
			Predictions []struct{ Prediction, Label float64 }
		}
		decode(t, &r, "predict", "--model", m, "--data", filepath.Join(w.dir, "test.csv"))
		right = append(right, make([]float64, len(r.Predictions)-len(right))...)
		for i, p := range r.Predictions {
			right[i] += math.Abs(1-p.Label-p.Prediction) / float64(len(models))
		}
	}
	for _, p := range right {
		loss -= math.Log(p) / float64(len(right))
	}
	return loss
}
