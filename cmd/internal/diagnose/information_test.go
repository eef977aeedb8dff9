package diagnose

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// records makes some whose fields and labels are drawn.
func records(n int, names []string, draw func(r *rand.Rand) (values []int, share float64)) (*probe.Records, []job.Field) {
	r := rand.New(rand.NewPCG(1, 2))
	b := &dataset.Batch{Fields: len(names), Offsets: []int32{0}}
	for range n {
		values, share := draw(r)
		for _, v := range values {
			b.Keys, b.Weights = append(b.Keys, shard.Key(v)), append(b.Weights, 1)
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		label := float32(0)
		if r.Float64() < share {
			label = 1
		}
		b.Labels, b.N = append(b.Labels, label), b.N+1
	}
	var fields []job.Field
	for _, name := range names {
		fields = append(fields, job.Field{Name: name})
	}
	return &probe.Records{Pieces: []*dataset.Batch{b}, N: int64(n), Total: int64(n)}, fields
}

// TestInformationIsWhatWasPlanted: the label follows a and, less, b; a copy of a, an id of every record and a coin
// tell nothing more, and x and y only together.
func TestInformationIsWhatWasPlanted(t *testing.T) {
	shares := []float64{0.1, 0.3, 0.6, 0.9}
	id := 0
	r, fields := records(40000, []string{"coin", "id", "b", "copy", "a", "x", "y"}, func(r *rand.Rand) ([]int, float64) {
		id++
		a, b, x, y := r.IntN(4), r.IntN(3), r.IntN(2), r.IntN(2)
		logit := math.Log(shares[a]/(1-shares[a])) + float64(b-1)*0.7 + float64(2*(x^y)-1)*0.7
		return []int{r.IntN(2), id, b, a, a, x, y}, sigmoid(logit)
	})
	got, err := Inform(t.Context(), r, fields)
	if err != nil {
		t.Fatal(err)
	}
	of := map[string]FieldInformation{}
	for _, f := range got.Fields {
		of[f.Name] = f
	}
	// The sum over the 48 cells, by hand: I(label; a) / H(label).
	if want := shareOfA(shares); math.Abs(of["a"].Alone-want) > 0.01 {
		t.Errorf("a alone tells %.4f of the label, want %.4f", of["a"].Alone, want)
	}
	if first := got.Fields[0].Name; first != "a" && first != "copy" {
		t.Errorf("the first field is %s, want a or its copy", first)
	}
	if got.Fields[1].Name != "b" || got.Fields[1].Adds < 0.02 {
		t.Errorf("the second field is %+v, want b", got.Fields[1])
	}
	for name, advised := range map[string]bool{"coin": true, "id": true, "x": false, "y": false} {
		if f := of[name]; f.Alone > leastShare || f.Adds > leastShare || (f.Advice != "") != advised {
			t.Errorf("%+v: want a field that tells nothing, to be left out unless a pair needs it", f)
		}
	}
	if last := min(of["a"].Adds, of["copy"].Adds); last > leastShare {
		t.Errorf("what says the same as another field adds %.4f", last)
	}
	if len(got.Pairs) != 1 || got.Pairs[0].Fields != [2]string{"x", "y"} && got.Pairs[0].Fields != [2]string{"y", "x"} {
		t.Errorf("pairs %+v, want x and y", got.Pairs)
	}
}

func TestAnUnusedFieldGetsNoAdvice(t *testing.T) {
	r, fields := records(4000, []string{"a", "coin", "time"}, func(r *rand.Rand) ([]int, float64) {
		a := r.IntN(2)
		return []int{a, r.IntN(2), r.IntN(2)}, sigmoid(float64(4*a - 2))
	})
	fields[2].Unused = true
	got, err := Inform(t.Context(), r, fields)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range got.Fields {
		if advised := f.Advice != ""; advised != (f.Name == "coin") {
			t.Errorf("the advice about %s is %q", f.Name, f.Advice)
		}
	}
}

// shareOfA is I(label; a) / H(label) of the planted labels.
func shareOfA(shares []float64) float64 {
	of := make([]float64, len(shares))
	whole := 0.0
	for a, s := range shares {
		for b := range 3 {
			for _, x := range []float64{-0.7, 0.7} {
				of[a] += sigmoid(math.Log(s/(1-s))+float64(b-1)*0.7+x) / 6
			}
		}
		whole += of[a] / 4
	}
	rest := 0.0
	for _, s := range of {
		rest += entropy(s) / 4
	}
	return 1 - rest/entropy(whole)
}

// TestNumbersTell: a number tells by its range, whatever its scale.
func TestNumbersTell(t *testing.T) {
	r, fields := records(20000, []string{"price"}, func(r *rand.Rand) ([]int, float64) { return []int{7}, 0.5 })
	p := r.Pieces[0]
	rnd := rand.New(rand.NewPCG(3, 4))
	for i := range p.N {
		p.Weights[i] = float32(math.Exp(3 * rnd.NormFloat64()))
		p.Labels[i] = 0
		if p.Weights[i] > 1 {
			p.Labels[i] = 1
		}
	}
	fields[0].Type = "numeric"
	got, err := Inform(t.Context(), r, fields)
	if err != nil {
		t.Fatal(err)
	}
	if f := got.Fields[0]; f.Alone < 0.9 || f.Advice == "" {
		t.Errorf("%+v: want nearly all, and a warning", f)
	}
}

// TestLongListsAreNotPaired: all pairs of their values would take far more memory than the records.
func TestLongListsAreNotPaired(t *testing.T) {
	fields := []job.Field{{Name: "x"}, {Name: "y"}}
	for length, pairs := range map[int]int{4: 1, 5: 0} {
		r := rand.New(rand.NewPCG(1, 2))
		b := &dataset.Batch{N: 4000, Fields: 2, Offsets: []int32{0}}
		for range b.N {
			x, y := r.IntN(2), r.IntN(2) // which tell the label only together
			for _, v := range []int{x, y} {
				b.Keys, b.Weights = append(b.Keys, slices.Repeat([]shard.Key{shard.Key(v)}, length)...), append(b.Weights, make([]float32, length)...)
				b.Offsets = append(b.Offsets, int32(len(b.Keys)))
			}
			b.Labels = append(b.Labels, float32(x^y))
		}
		got, err := Inform(t.Context(), &probe.Records{Pieces: []*dataset.Batch{b}, N: int64(b.N), Total: int64(b.N)}, fields)
		if err != nil || len(got.Pairs) != pairs {
			t.Errorf("lists of %d: %v, pairs %v, want %d", length, err, got.Pairs, pairs)
		}
	}
}

func TestInformIsInterrupted(t *testing.T) {
	r, fields := records(10, []string{"a"}, func(r *rand.Rand) ([]int, float64) { return []int{1}, 0.5 })
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if _, err := Inform(ctx, r, fields); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestOneLabelIsAnError(t *testing.T) {
	r, fields := records(10, []string{"a"}, func(*rand.Rand) ([]int, float64) { return []int{1}, 1 })
	if _, err := Inform(t.Context(), r, fields); err == nil {
		t.Error("no error")
	}
}

// TestManyFieldsAddUp: fields that have nothing to do with each other all add what they tell alone.
func TestManyFieldsAddUp(t *testing.T) {
	names := make([]string, 24)
	for i := range names {
		names[i] = string(rune('a' + i))
	}
	r, fields := records(20000, names, func(r *rand.Rand) ([]int, float64) {
		values, logit := make([]int, len(names)), 0.0
		for i := range values {
			values[i] = r.IntN(30)
			logit += 0.25 * float64(values[i]%2*2-1)
		}
		return values, sigmoid(logit)
	})
	got, err := Inform(t.Context(), r, fields)
	if err != nil {
		t.Fatal(err)
	}
	alone := 0.0
	for _, f := range got.Fields {
		alone += f.Alone
		if f.Advice != "" || f.Adds < f.Alone/2 {
			t.Errorf("%+v: want it to add what it tells alone", f)
		}
	}
	if got.Together < alone {
		t.Errorf("together %.3f, alone %.3f in all", got.Together, alone)
	}
}

func sigmoid(x float64) float64 { return 1 / (1 + math.Exp(-x)) }
