package diagnose

import (
	"errors"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
	"github.com/fathom-train/fathom/worker/untrained"
)

const modelJob = `{"apiVersion":"fathom.dev/v1alpha1","kind":"TrainingJob","metadata":{"name":"looked-into"},"spec": {"defaults": "none", 
"data":{"format":"csv","train":["train.csv"],"fields":[{"name":"user"},{"name":"item"},{"name":"constant"}]},
"model":{"name":"deepfm","embedding_dim":6,"hidden":[12,12,5]},
"train":{"seed":3,"optimizer":{"name":"adam","learning_rate":0.001},"embedding_init":{"kind":"normal","scale":0.5}}}}`

// made writes a model whose weights are random, and records with the labels that it would give.
func made(t *testing.T, sets ...string) (*Model, *probe.Records) {
	t.Helper()
	j, err := job.Parse("job.json", []byte(modelJob), sets)
	if err != nil {
		t.Fatal(err)
	}
	records, _ := records(3000, []string{"user", "item", "constant"}, func(r *rand.Rand) ([]int, float64) {
		return []int{1 + r.IntN(40), 100 + r.IntN(60), 1000}, 0
	})
	dir := filepath.Join(t.TempDir(), "model")
	if _, err := untrained.Write(t.Context(), dir, j, slices.Values(records.Pieces)); err != nil {
		t.Fatal(err)
	}
	m := opened(t, dir)
	s, err := probe.ScoreOf(t.Context(), m.Job, m.Rows, m.Dense, records.Pieces)
	if err != nil {
		t.Fatal(err)
	}
	// All labels are 0, so a large loss is a large score.
	middle := slices.Sorted(slices.Values(s.Losses))[len(s.Losses)/2]
	for i, l := range s.Losses {
		if l > middle {
			records.Pieces[0].Labels[i] = 1
		}
	}
	return m, records
}

func opened(t *testing.T, dir string) *Model {
	t.Helper()
	a, j, err := trained.OpenSingle(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	m, err := Open(a, j)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// TestUse: a field whose value is always the same is not needed, the others are, and so is what a layer does.
func TestUse(t *testing.T) {
	m, records := made(t)
	use, err := m.Use(t.Context(), records)
	if err != nil {
		t.Fatal(err)
	}
	if use.Score.AUC < 0.999 {
		t.Errorf("AUC %v, want 1: the labels are the model's own", use.Score.AUC)
	}
	for i, needed := range []bool{true, true, false} {
		f := use.Fields[i]
		if f.Shuffled.hurts() != needed {
			t.Errorf("field %s: shuffled %+v, needed %v", f.Name, *f.Shuffled, needed)
		}
		if !needed && f.Advice == "" {
			t.Errorf("field %s: no advice", f.Name)
		}
	}
	if d := use.Fields[1].Dimensions; d.Width != 6 || d.Used != 6 || d.Effective < 5 {
		t.Errorf("dimensions of random vectors: %+v, want all 6", *d)
	}
	var names []string
	for _, l := range use.Layers {
		if l.Skipped != nil {
			names = append(names, l.Name)
		}
	}
	if !slices.Equal(names, []string{"mlp.1"}) || len(use.Layers) != 3 {
		t.Errorf("layers that can be left out: %v of %d, want the one whose width stays", names, len(use.Layers))
	}
	var b strings.Builder
	use.Write(&b)
	if !strings.Contains(b.String(), "constant: ") {
		t.Errorf("no advice in\n%s", b.String())
	}
	without, err := m.Use(t.Context(), nil)
	if err != nil || len(without.Fields) == 0 || without.Fields[0].Dimensions.Used != 6 {
		t.Errorf("without records: %+v, %v", without, err)
	}
}

// TestTwoNamesOfOneModel: hidden units in another order and embeddings in another frame are still the same model.
func TestTwoNamesOfOneModel(t *testing.T) {
	a, records := made(t)
	r := rand.New(rand.NewPCG(5, 5))
	random := matrix.NewSquare(6)
	for i := range random.V {
		random.V[i] = r.NormFloat64()
	}
	other := &mixed{a: a, b: a, share: 1, turn: matrix.Rotation(random)}
	for _, d := range a.Dense {
		other.dense = append(other.dense, slices.Clone(d))
	}
	of := newMLP(a.Artifact.Manifest.Tensors, other.dense)
	turnFirst(of.dense[of.at["mlp.0.weight"]], other.turn)
	for _, layer := range of.hidden() {
		of.permute(layer, r.Perm(of.shapes[layer+".weight"][0]))
	}
	dir := t.TempDir()
	if _, err := other.write(t.Context(), filepath.Join(dir, "other")); err != nil {
		t.Fatal(err)
	}
	b := opened(t, filepath.Join(dir, "other"))
	v, err := Between(t.Context(), a, b, records)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range v.Line {
		if math.Abs(p.LogLoss-v.Line[0].LogLoss) > 1e-4 {
			t.Errorf("at %v the log loss is %v, want that of both ends, %v", p.Share, p.LogLoss, v.Line[0].LogLoss)
		}
	}
	if !v.Matched || !v.One {
		t.Errorf("matched %v, one valley %v (barrier %v), want both", v.Matched, v.One, v.Barrier)
	}

	if _, err := v.WriteAverage(t.Context(), filepath.Join(dir, "average")); err != nil {
		t.Fatal(err)
	}
	average := opened(t, filepath.Join(dir, "average"))
	s, err := probe.ScoreOf(t.Context(), average.Job, average.Rows, average.Dense, records.Pieces)
	if err != nil || s.LogLoss != v.Line[2].LogLoss {
		t.Errorf("the average that was written has the log loss %v, want %v (%v)", s.LogLoss, v.Line[2].LogLoss, err)
	}

	frame, err := NewFrame(t.Context(), a.Artifact, b.Artifact)
	if err != nil || frame.After < 0.9999 || frame.Before > 0.9 || frame.Common != 101 {
		t.Errorf("frame %+v, %v: want agreement only when turned, by 101 rows", frame, err)
	}
}

// TestWorseOrderHurts also where the loss falls, as it does when a model that is too sure of itself knows less.
func TestWorseOrderHurts(t *testing.T) {
	for change, hurts := range map[Change]bool{
		{AUC: -0.15, LogLoss: -0.1, Error: 0.001}: true, {AUC: -0.15, LogLoss: 0.1, Error: 0.001}: true,
		{AUC: -0.001, LogLoss: 0.001, Error: 0.001}: false, {AUC: 0.01, LogLoss: 0.1, Error: 0.001}: false,
		{Metric: "rmse", LogLoss: 0.1, relative: 0.2, Error: 0.001}: true,
	} {
		if change.hurts() != hurts {
			t.Errorf("%+v: want %v", change, hurts)
		}
	}
}

// TestOtherFieldsAreNotCompared: the records are read for the first model.
func TestOtherFieldsAreNotCompared(t *testing.T) {
	a, records := made(t)
	for name, change := range map[string]func(d *job.Data){
		"order": func(d *job.Data) { d.Fields = slices.Clone(d.Fields); slices.Reverse(d.Fields) },
		"rules": func(d *job.Data) { d.Rules = job.RulesFirst },
	} {
		j, b := *a.Job, *a
		change(&j.Spec.Data)
		b.Job = &j
		if _, err := Between(t.Context(), a, &b, records); !errors.Is(err, ErrOther) {
			t.Errorf("%s: %v, want %v", name, err, ErrOther)
		}
	}
}

// TestSpread: vectors in a plane use 2 dimensions, whatever its place; the effective rank is by hand.
func TestSpread(t *testing.T) {
	s := newSpread(4)
	for i := range 8 { // variances 4 and 1
		x, y := float32(2*(i%2*2-1)), float32(i/2%2*2-1)
		s.add(1, []float32{3 + (x+y)/math.Sqrt2, (x - y) / math.Sqrt2, 7, 0})
	}
	d := s.dimensions(4)
	want := math.Exp(-0.8*math.Log(0.8) - 0.2*math.Log(0.2))
	if d.Used != 2 || math.Abs(d.Effective-want) > 1e-5 {
		t.Errorf("%+v, want 2 dimensions and an effective rank of %v", *d, want)
	}
}
