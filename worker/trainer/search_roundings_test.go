package trainer_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
)

// A candidate is scored with the weights that its winner would be stored with.
func TestCandidatesAreScoredAsTheyWouldBeStored(t *testing.T) {
	cl := trained(t, "spec.search={sampling: none, precisions: [int4, int2]}")
	split, _ := cl.data.Split("valid")
	full, narrow := strategy.NewCandidate([]int{4, 4, 4, 4, 4, 4}), strategy.NewCandidate([]int{1, 2, 3, 4, 1, 1})
	each := func(precision string) []string {
		return []string{precision, precision, precision, precision, precision, precision}
	}
	request := strategy.ScoreRequest{Candidates: []strategy.Candidate{narrow, full, full, full}, Precisions: [][]string{each(embedding.Int2), each(embedding.Int4), each(embedding.F32), each(embedding.Int2)}, Share: 1}
	all, err := cl.trainer(t).EvaluateCandidates(context.Background(), "valid", cl.steps(), 0, split.Rows(), request)
	if err != nil {
		t.Fatal(err)
	}
	for i, precision := range []string{embedding.Int4, embedding.F32, embedding.Int2} {
		plain := *cl
		plain.job = parse(t, "spec.embedding={tables: per_field, precision: "+precision+"}")
		want, err := plain.trainer(t).Evaluate(context.Background(), "valid", cl.steps(), 0, split.Rows())
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(all[1+i].Append(nil), want.Append(nil)) {
			t.Errorf("the candidate in %s is not the model in %s", precision, precision)
		}
	}
	request.Precisions = request.Precisions[:1]
	if _, err := cl.trainer(t).EvaluateCandidates(context.Background(), "valid", cl.steps(), 0, 10, request); err == nil {
		t.Error("four candidates with the precisions of one were scored")
	}
}
