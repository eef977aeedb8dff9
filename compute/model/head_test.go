package model

import (
	"cmp"
	"encoding/json"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/random"
)

func newHead(t *testing.T, tasks ...Task) *Head {
	t.Helper()
	for i := range tasks {
		tasks[i] = tasks[i].WithDefaults()
	}
	h, err := NewHead(tasks)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

var noLabel = float32(math.NaN())

// taskCase is one of testdata/tasks.json, which testdata/tasks.py writes.
type taskCase struct {
	Spec                       Spec
	Tasks                      []Task
	Embeddings, Dense, Weights []float32
	Labels                     []*float32
	Params                     map[string][]float32
	Predictions                []float64
	Loss                       float64
	Gradients                  map[string][]float64
}

func readCases[T any](t *testing.T, name string) (cases []T) {
	text, err := os.ReadFile("testdata/" + name)
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

func TestTasksMatchPyTorch(t *testing.T) {
	for _, c := range readCases[taskCase](t, "tasks.json") {
		t.Run(c.Spec.Name, func(t *testing.T) {
			h, sig, n := newHead(t, c.Tasks...), signature(3), len(c.Weights)
			sig.Dense = []Port{{Name: "dense", Size: 2}}
			for _, o := range h.Tasks() {
				sig.Tasks = append(sig.Tasks, Port{Name: o.Name, Size: o.Size})
			}
			b := newBatchOf(t, c.Spec, sig, n)
			for i, p := range b.model.Params() {
				b.params[i] = c.Params[p.Name]
			}
			var labels []float32
			for _, y := range c.Labels {
				labels = append(labels, *cmp.Or(y, &noLabel))
			}
			predictions := h.Predict(nil, b.model.Forward(b.params, Input{N: n, Columns: [][]float32{c.Embeddings}, Dense: c.Dense, Train: true}))
			near(t, "predictions", predictions, c.Predictions)
			near(t, "loss", []float32{float32(h.Loss(b.dLogits, predictions, labels, c.Weights, 1/float32(n)))}, []float64{c.Loss})
			b.model.Backward(b.params, b.dLogits, b.gradients, b.dColumns)
			for i, p := range b.model.Params() {
				near(t, "gradient of "+p.Name, b.gradients[i], c.Gradients[p.Name])
			}
			near(t, "gradient of the embeddings", b.dColumns[0], c.Gradients[""])
		})
	}
}

// evaluate sends two blocks through their encoding, as workers do.
func evaluate(t *testing.T, h *Head, predictions, labels []float32) (*eval.Collector, eval.Result) {
	t.Helper()
	c := new(eval.Collector)
	for block := range 2 {
		acc := new(eval.Accumulator)
		h.Measure(acc, row(predictions, block, len(predictions)/2), row(labels, block, len(labels)/2), nil, nil)
		acc, err := eval.Parse(acc.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		c.Add(block, acc)
	}
	r, err := h.Result(c)
	if err != nil {
		t.Fatal(err)
	}
	return c, r
}

func TestMetricsOfTasks(t *testing.T) {
	h := newHead(t, Task{Name: "click", Weight: 2}, Task{Name: "price", Type: Regression, Mean: 2, Deviation: 2}, Task{Name: "grade", Type: Multiclass, Classes: []string{"a", "b", "c"}})
	_, r := evaluate(t, h, []float32{
		0.8, 1, 0.5, 0.3, 0.2,
		0.6, 5, 0.5, 0.3, 0.2,
		0.4, 9, 0.1, 0.1, 0.8,
		0.2, 3, 0.2, 0.2, 0.6,
	}, []float32{1, 0, 0, 0, 2, 1, 1, noLabel, 2, 0, 4, noLabel})
	click, price, grade := r.Parts[0], r.Parts[1], r.Parts[2]
	for what, v := range map[string][2]float64{
		"auc": {click.AUC, 0.75}, "prices": {float64(price.Samples), 3},
		"rmse": {r.Values[eval.RMSE], math.Sqrt(11. / 3)}, "mae": {r.Values[eval.MAE], 5. / 3},
		"squared loss": {price.LogLoss, 11. / 3 / 8}, "its constant": {price.BaseLoss, 8. / 3 / 8}, "auc of prices": {price.AUC, 0.5},
		"accuracy": {r.Values[eval.Accuracy], 2. / 3}, "auc of grades": {grade.AUC, 2.5 / 3},
		"cross entropy": {grade.LogLoss, -math.Log(0.5*0.3*0.8) / 3}, "entropy": {grade.BaseLoss, math.Log(3)},
		"mean auc": {r.AUC, (2*0.75 + 0.5 + 2.5/3) / 4}, "mean loss": {r.LogLoss, (2*click.LogLoss + price.LogLoss + grade.LogLoss) / 4},
	} {
		if !(math.Abs(v[0]-v[1]) < 1e-6) {
			t.Errorf("%s is %v, want %v", what, v[0], v[1])
		}
	}
}

// Labels are drawn from logits under known slopes and offsets, which the calibration must find.
func TestCalibrationOfEveryTypeOfTask(t *testing.T) {
	want := []Task{{Name: "click", Slope: 0.7, Offset: 0.4}, {Name: "buy", Given: "click", Slope: 1.4, Offset: -0.8},
		{Name: "price", Type: Regression, Mean: 5, Deviation: 3, Slope: 1, Offset: 0.5}, {Name: "time", Type: Regression, Loss: Tweedie, Slope: 1, Offset: -0.3},
		{Name: "grade", Type: Multiclass, Classes: []string{"a", "b"}, Shares: []float32{0.9, 0.1}, Slope: 0.6}}
	truth, raw := newHead(t, want...), slices.Clone(want)
	for i := range raw {
		raw[i].Slope, raw[i].Offset = 0, 0
	}
	h, r := newHead(t, raw...), rand.New(rand.NewPCG(1, 1))
	logits := make([]float32, 20_000*h.Logits)
	random.Init{Kind: "normal", Scale: 1}.Fill(logits, 1)
	happens := func(p float32) float32 { return float32(int(p + r.Float32())) }
	var labels []float32
	for p := range slices.Chunk(truth.Predict(nil, logits), h.Width) {
		click := happens(p[0])
		labels = append(labels, click, click*happens(p[6]), p[2]+float32(r.NormFloat64()), p[3]*float32(r.ExpFloat64()), happens(p[5]))
	}
	for i, got := range h.Calibrated(evaluate(t, h, h.Predict(nil, logits), labels)) {
		if math.Abs(float64(got.Slope-want[i].Slope)) > 0.07 || math.Abs(float64(got.Offset-want[i].Offset)) > 0.07 {
			t.Errorf("%s: slope %v and offset %v, want %v and %v", got.Name, got.Slope, got.Offset, want[i].Slope, want[i].Offset)
		}
	}
}

// Of 200 labels, all are half the prediction. That is no evidence if training has seen rare large ones.
func TestASampleWithoutLargeAmountsKeepsTheLevel(t *testing.T) {
	const n = 200
	result := eval.Result{Samples: n, Weight: n, MeanLabel: 0.5, MeanScore: 1, Sums: make([]float64, regressionSums)}
	result.Sums[sumNoise] = n * 0.25
	for deviation, moves := range map[float32]bool{1: true, 7: false} {
		_, offset := deviance{power: 1.5, mean: 1, deviation: deviation}.calibrate(nil, result)
		if moves != (offset < -0.6) || !moves && offset != 0 {
			t.Errorf("the deviation %v gives the offset %v", deviation, offset)
		}
	}
}
