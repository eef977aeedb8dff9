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

const clicksJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  data: {format: csv, train: [replaced], fields: [{name: user}, {name: item}, {name: city}]}
  model: {embedding_dim: 4}
  checkpoint: {at_end: true}
`

// clicks writes records whose logit is moved by shift; an item for which that is NaN does not occur.
func clicks(t *testing.T, seed uint64, n int, shift func(item, city int) float64) string {
	r, text := rand.New(rand.NewPCG(seed, 2)), []byte("user,item,city,label\n")
	for n > 0 {
		user, item, city := r.IntN(100), r.IntN(30), r.IntN(4)
		if z := math.Sin(1.7*float64(user)) + 1.5*math.Sin(2.3*float64(item)) - 1 + shift(item, city); !math.IsNaN(z) {
			text, n = fmt.Appendf(text, "u%d,i%d,c%d,%t\n", user, item, city, r.Float64() < 1/(1+math.Exp(-z))), n-1
		}
	}
	return writeFile(t, "clicks.csv", string(text))
}

func asUsual(int, int) float64 { return 0 }

// judged is what fathom predict and result.json say about probabilities.
type judged struct {
	AUC         float64
	Prediction  float64 `json:"mean_prediction"`
	Label       float64 `json:"mean_label"`
	AsReported  bool    `json:"as_reported"`
	ModelHash   string  `json:"model_hash"`
	Warnings    []string
	Calibration struct {
		Slope, Offset float64
		Reliability   []struct{ Samples int }
		Segments      []struct{ Field, Value string }
	}
}

func (j judged) off() float64 { return math.Abs(j.Prediction/j.Label - 1) }

func judge(t *testing.T, args ...string) (j judged) {
	t.Helper()
	out, _ := cli(t, 0, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &j); err != nil {
		t.Fatal(err)
	}
	return j
}

// trainClicks returns the working directory of a run on a file, and its result.
func trainClicks(t *testing.T, file string, args ...string) (string, judged) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "run")
	return dir, judge(t, append([]string{"run", writeFile(t, "job.yaml", clicksJob), "--workdir", dir, "--set", "spec.data.train=[" + file + "]"}, args...)...)
}

func TestACalibrationIsPartOfTheModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	day, fresh := clicks(t, 1, 30000, asUsual), clicks(t, 2, 30000, asUsual)
	skewed := []string{"--set", "spec.data.holdout={valid: 0.3, test: 0.1}", "--set", "spec.train={epochs: 2, positive_weight: 3, restore_best: true}", "--set", "spec.data.negative_rate=0.5"}
	calibrated := slices.Clip(append(skewed, "--set", "spec.calibration.method=platt"))

	_, plain := trainClicks(t, day, skewed...)
	if !strings.Contains(strings.Join(plain.Warnings, "\n"), "spec.calibration.method") {
		t.Errorf("warnings without a calibration: %q", plain.Warnings)
	}
	dir, result := trainClicks(t, day, calibrated...)
	if result.ModelHash != plain.ModelHash || strings.Contains(strings.Join(result.Warnings, "\n"), "calibration") || len(result.Calibration.Reliability) != 10 || len(result.Calibration.Segments) == 0 {
		t.Errorf("with a calibration %+v; the model was %s", result, plain.ModelHash)
	}
	if page, err := os.ReadFile(filepath.Join(dir, "report.html")); err != nil || !strings.Contains(string(page), "Reliability") {
		t.Errorf("the report has no reliability diagram: %v", err)
	}
	for _, split := range []string{"valid", "test"} {
		if !judge(t, "predict", "--model", dir+"/artifact", "--split", split).AsReported {
			t.Errorf("the artifact has other scores on %s than were reported", split)
		}
	}
	want := judge(t, "predict", "--model", dir+"/artifact", "--data", fresh)
	if want.off() > 0.03 {
		t.Errorf("mean prediction %.4f, mean label %.4f", want.Prediction, want.Label)
	}

	// Periodic checkpoints are ready before the validation of their step has ended.
	other, _ := trainClicks(t, day, append(calibrated, "--set", "spec.checkpoint.every_steps=1", "--ps", "2", "--workers", "2")...)
	exported := filepath.Join(t.TempDir(), "artifact")
	cli(t, 0, "export", "--checkpoint", other+"/checkpoints", "--out", exported)
	if got := judge(t, "predict", "--model", exported, "--data", fresh); got.Prediction != want.Prediction {
		t.Errorf("the checkpoint of another cluster predicts %v, want %v", got.Prediction, want.Prediction)
	}

	// The next day has no validation records, and so keeps the calibration.
	next, _ := trainClicks(t, clicks(t, 3, 20000, asUsual), "--from", dir, "--set", "spec.train.positive_weight=3", "--set", "spec.data.negative_rate=0.5")
	if got := judge(t, "predict", "--model", next+"/artifact", "--data", fresh); got.off() > 0.05 {
		t.Errorf("a day later: mean prediction %.4f, mean label %.4f", got.Prediction, got.Label)
	}
}

func TestAWarmStartStaysCalibrated(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	first, _ := trainClicks(t, clicks(t, 1, 12000, asUsual))
	t.Run("when the click rate halves", func(t *testing.T) {
		t.Parallel()
		halved := func(int, int) float64 { return -1.2 }
		dir, _ := trainClicks(t, clicks(t, 2, 6000, halved), "--from", first, "--fail-on-gate=false")
		got := judge(t, "predict", "--model", dir+"/artifact", "--data", clicks(t, 3, 30000, halved))
		if t.Logf("mean prediction %.4f, mean label %.4f", got.Prediction, got.Label); got.off() > 0.1 {
			t.Error("that is more than 10 % off")
		}
	})
	t.Run("whatever the click rate of the held-out records", func(t *testing.T) {
		t.Parallel()
		later := clicks(t, 3, 30000, asUsual)
		for day := range uint64(3) {
			dir, _ := trainClicks(t, clicks(t, 5+day, 6000, asUsual), "--from", first, "--set", "defaults=2",
				"--set", "data.holdout={valid: 0.03}", "--set", "train={final_stage: {}, epochs: 1}")
			if got := judge(t, "predict", "--model", dir, "--data", later); got.off() > 0.08 {
				t.Errorf("day %d: mean prediction %.4f, mean label %.4f", day, got.Prediction, got.Label)
			}
		}
	})
	// Batch normalization would otherwise take the statistics of these items.
	t.Run("after a file of the best items", func(t *testing.T) {
		t.Parallel()
		dir, _ := trainClicks(t, clicks(t, 2, 6000, func(item, _ int) float64 {
			if math.Sin(2.3*float64(item)) < 0.5 {
				return math.NaN()
			}
			return 0
		}), "--from", first, "--fail-on-gate=false")
		got := judge(t, "predict", "--model", dir+"/artifact", "--data", clicks(t, 3, 30000, asUsual))
		if t.Logf("mean prediction %.4f, mean label %.4f", got.Prediction, got.Label); math.Abs(got.Prediction-got.Label) > 0.04 {
			t.Error("that is more than 0.04 off")
		}
	})
	t.Run("predict names the segment that is off", func(t *testing.T) {
		t.Parallel()
		changed := clicks(t, 4, 10000, func(_, city int) float64 { return map[int]float64{2: 1}[city] })
		segments := judge(t, "predict", "--model", first+"/artifact", "--data", changed).Calibration.Segments
		if len(segments) == 0 || segments[0].Field != "city" || segments[0].Value != "c2" {
			t.Errorf("segments %v", segments)
		}
	})
}
