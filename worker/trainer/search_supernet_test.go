package trainer_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

const supernetJob = `spec.search={pruning: {learning_rate: 0.1, weight: 0.01}}`

// trained is a cluster of one shard behind all steps of a job, by one worker.
func trained(t *testing.T, sets ...string) *cluster {
	t.Helper()
	cl := newCluster(t, parse(t, sets...), 1)
	cl.trainAll(t, [][]int{{0, 1, 2, 3}}, cl.steps())
	return cl
}

// sameAnywhere trains a job on one shard by one worker, and on three by three, which must
// give the same model.
func sameAnywhere(t *testing.T, sets ...string) (one, three *cluster) {
	t.Helper()
	one, three = trained(t, sets...), newCluster(t, parse(t, sets...), 3)
	three.trainAll(t, [][]int{{3}, {1, 2}, {0}}, three.steps())
	if one.hash() != three.hash() {
		t.Errorf("%v: another model on other workers and shards", sets)
	}
	return one, three
}

func TestSupernetIsTheSameForAnyNumberOfWorkersAndShards(t *testing.T) {
	cl, _ := sameAnywhere(t, supernetJob)
	for _, sets := range [][]string{{`spec.search={}`}, {`spec.search={sampling: none}`}, {`spec.search={sampling: batch}`}, {`spec.search={full_width: 0.9}`}} {
		if trained(t, sets...).hash() == cl.hash() {
			t.Errorf("%v trains the same model", sets)
		}
	}
}

// Without masks a supernet is the model itself.
func TestSupernetWithoutMasksIsThePlainModel(t *testing.T) {
	plain, bare := trained(t, "spec.embedding.tables=per_field"), trained(t, "spec.search={sampling: none}")
	if plain.hash() != bare.hash() {
		t.Error("the models differ")
	}
}

func TestCandidatesAreScoredAsPrefixesOfTheSupernet(t *testing.T) {
	cl := newCluster(t, parse(t, supernetJob), 2)
	cl.trainAll(t, [][]int{{0, 1, 2, 3}}, cl.steps())
	tr := cl.trainer(t)
	split, _ := cl.data.Split("valid")
	full, none := strategy.NewCandidate([]int{4, 4, 4, 4, 4, 4}), strategy.NewCandidate([]int{1, 2, 3, 4, 1, 1})
	order := strategy.ScoreRequest{Candidates: []strategy.Candidate{none, full, none}, Share: 1}
	all, err := tr.EvaluateCandidates(context.Background(), "valid", cl.steps(), 0, split.Rows(), order)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := tr.Evaluate(context.Background(), "valid", cl.steps(), 0, split.Rows())
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(all[1].Append(nil), whole.Append(nil)) {
		t.Error("the candidate of the full widths is not the supernet")
	}
	if !bytes.Equal(all[0].Append(nil), all[2].Append(nil)) || bytes.Equal(all[0].Append(nil), whole.Append(nil)) {
		t.Error("equal candidates differ, or different ones do not")
	}
	if _, err := tr.EvaluateCandidates(context.Background(), "valid", cl.steps(), 0, 10, strategy.ScoreRequest{Candidates: []strategy.Candidate{strategy.NewCandidate([]int{1})}, Share: 1}); err == nil {
		t.Error("a candidate of one width for six tables was scored")
	}
	if _, err := newCluster(t, parse(t), 1).trainer(t).EvaluateCandidates(context.Background(), "valid", 0, 0, 10, strategy.ScoreRequest{Share: 1}); err == nil {
		t.Error("a job without a search scored candidates")
	}
}

// Every width is trained in every step: with one width that is the plain model,
// and what the full width teaches makes another one.
func TestEveryWidthIsTrained(t *testing.T) {
	hash := func(sets ...string) string {
		cl := trained(t, sets...)
		return cl.hash()
	}
	if plain, one := hash("spec.embedding.tables=per_field"), hash("spec.search={sampling: all, widths: [4]}"); plain != one {
		t.Error("with one width it is not the plain model")
	}
	several := hash("spec.search={sampling: all, widths: [1, 2, 4]}")
	for _, other := range []string{"{sampling: all, widths: [4]}", "{sampling: all, widths: [1, 2, 4], distillation: 1}", "{sampling: all, widths: [1, 2, 4], progressive: 0.5}"} {
		if hash("spec.search="+other) == several {
			t.Errorf("%s trains the same model", other)
		}
	}
}

// A share of the rows is the same whoever scores which block, and about as large
// as was asked for.
func TestAShareOfTheRowsIsScored(t *testing.T) {
	cl := newCluster(t, parse(t, supernetJob, "spec.data.synthetic.valid_rows=9000"), 2)
	tr := cl.trainer(t)
	order := strategy.ScoreRequest{Candidates: []strategy.Candidate{strategy.NewCandidate([]int{1, 2, 3, 4, 1, 1})}, Share: 0.3}
	scored := func(from ...int64) eval.Result {
		var all []*eval.Accumulator
		for i, lo := range from[:len(from)-1] {
			part, err := tr.EvaluateCandidates(context.Background(), "valid", 0, lo, from[i+1], order)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, part...)
		}
		return eval.Merge(all)
	}
	whole := scored(0, 9000)
	if n := whole.Samples; n < 2200 || n > 3200 {
		t.Errorf("%d of 9000 samples are 0.3 of them", n)
	}
	if halves := scored(0, 4096, 9000); halves.AUC != whole.AUC || halves.Samples != whole.Samples {
		t.Errorf("in two blocks %+v, in one %+v", halves, whole)
	}
}
