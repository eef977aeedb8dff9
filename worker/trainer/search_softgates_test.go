package trainer_test

import (
	"context"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// Gates are trained on the validation split, by whichever workers and shards, only
// after the warm-up, and stay about where they mean something.
func TestGatesAreTrained(t *testing.T) {
	for _, strategy := range []string{"dnis", "autodim"} {
		sets := []string{"spec.search={strategy: " + strategy + ", gates: {learning_rate: 0.1, warmup: 0.1}}"}
		cl, _ := sameAnywhere(t, sets...)
		survey, err := cl.trainer(t).Survey(context.Background(), cl.steps(), 0)
		if err != nil {
			t.Fatal(err)
		}
		moved := 0
		for f, gates := range survey.Gates {
			for _, v := range gates {
				if strategy == "dnis" && (v < -0.6 || v > 4.6 /* one update of six times the mean */) {
					t.Errorf("dnis: the soft width of field %d is %v", f, v)
				}
				if v != 4 && v != 0 {
					moved++
				}
			}
		}
		if len(survey.Gates) != 6 || moved < 4 {
			t.Errorf("%s: gates %v, %d moved", strategy, survey.Gates, moved)
		}
		// The network's gradients, whose norm is below 5, are not clipped by those of the gates.
		costly := "spec.search={strategy: " + strategy + ", gates: {learning_rate: 0.001, penalty: 100, warmup: 0.1}}"
		if trained(t, costly, "spec.train.clip_norm=5").hash() != trained(t, costly).hash() {
			t.Errorf("%s: gradients of gates count in the norm of all", strategy)
		}
		warm := trained(t, "spec.search={strategy: "+strategy+", gates: {warmup: 1}}")
		if survey, err = warm.trainer(t).Survey(context.Background(), warm.steps(), 0); err != nil {
			t.Fatal(err)
		}
		if first := survey.Gates[0][0]; first != 4 && first != 0 {
			t.Errorf("%s: gates %v moved in the warm-up", strategy, survey.Gates)
		}
	}
}

// Gates of dimensions are trained by whichever workers and shards, all are at 1 first,
// and candidates of single dimensions are scored as such.
func TestGatesOfDimensions(t *testing.T) {
	ctx := context.Background()
	spec := "spec.search={strategy: dnis, gates: {kind: dimension, learning_rate: 0.1, warmup: 0.1}}"
	cl, _ := sameAnywhere(t, spec)
	tr := cl.trainer(t)
	survey, err := tr.Survey(ctx, cl.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	first := newCluster(t, parse(t, spec), 1)
	before, err := first.trainer(t).Survey(ctx, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	moved := 0
	for f, gates := range survey.Gates {
		if !slices.Equal(before.Gates[f], []float32{1, 1, 1, 1}) {
			t.Errorf("field %d begins with gates %v", f, before.Gates[f])
		}
		for _, v := range gates {
			if v < -0.5 || v > 1.5 { // one update of four times the mean and the penalty
				t.Errorf("field %d has gates %v", f, gates)
			}
			if v != 1 {
				moved++
			}
		}
	}
	if !survey.ByDimension || len(survey.Gates) != 6 || moved < 12 {
		t.Errorf("gates %v, %d moved", survey.Gates, moved)
	}

	split, _ := cl.data.Split("valid")
	widths := strategy.NewCandidate([]int{2, 2, 2, 2, 2, 2})
	dims := func(d ...int) [][]int { return [][]int{d, d, d, d, d, d} }
	score := func(o strategy.ScoreRequest) []string {
		t.Helper()
		o.Share = 1
		all, err := tr.EvaluateCandidates(ctx, "valid", cl.steps(), 0, split.Rows(), o)
		if err != nil {
			t.Fatal(err)
		}
		var text []string
		for _, a := range all {
			text = append(text, string(a.Append(nil)))
		}
		return text
	}
	prefix := score(strategy.ScoreRequest{Candidates: []strategy.Candidate{widths}})
	single := score(strategy.ScoreRequest{Candidates: []strategy.Candidate{widths, widths, widths}, Dims: [][][]int{dims(0, 1), dims(1, 3), dims(0, 1)}})
	if single[0] != prefix[0] || single[2] != prefix[0] || single[1] == prefix[0] {
		t.Error("dimensions 0 and 1 are not the prefix of width 2, or 1 and 3 are")
	}
	for _, bad := range [][][][]int{{dims(0)[:2]}, {dims(0), dims(0)}} {
		if _, err := tr.EvaluateCandidates(ctx, "valid", cl.steps(), 0, 10, strategy.ScoreRequest{Candidates: []strategy.Candidate{widths}, Share: 1, Dims: bad}); err == nil {
			t.Errorf("dimensions %v of one candidate for six tables were taken", bad)
		}
	}
}

// Of a supernet whose gates cost much, those of the fields without influence close
// first: dnis finds the planted ones.
func TestSoftWidthsOfUselessFieldsShrink(t *testing.T) {
	cl := trained(t, "spec.data.synthetic={train_rows: 20000, valid_rows: 5000, numeric: 0, categorical: 6, vocabulary: 30, teacher_dim: 4, seed: 3}",
		"spec.train.batch_size=200", "spec.train.epochs=2", "spec.search={strategy: dnis, gates: {learning_rate: 0.05, penalty: 0.3, warmup: 0.3}}")
	survey, err := cl.trainer(t).Survey(context.Background(), cl.steps(), 0)
	if err != nil {
		t.Fatal(err)
	}
	var useless, useful, n float32
	for f, planted := range survey.Planted {
		if planted == 0 {
			useless += survey.Gates[f][0]
			n++
		} else {
			useful += survey.Gates[f][0]
		}
	}
	if n == 0 || useless/n > 0.75*useful/(6-n) {
		t.Errorf("planted %v, soft widths %v", survey.Planted, survey.Gates)
	}
}
