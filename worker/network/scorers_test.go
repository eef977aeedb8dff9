package network

import (
	"fmt"
	"testing"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
)

func TestLongHistoriesAreScoredByFewerThreads(t *testing.T) {
	defer parallel.SetThreads(parallel.Threads())
	parallel.SetThreads(96)
	threads := func(events int) int {
		j, err := job.Parse("job.yaml", fmt.Appendf(nil, `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: j}, spec: {defaults: none, 
data: {format: csv, train: [a.csv], fields: [{name: user}, {name: item}, {name: seen, sequence: history, share: item, separator: "|"}]},
model: {name: deepfm, hidden: [64], embedding_dim: 32, history: din, history_length: %d}}}`, events), nil)
		if err != nil {
			t.Fatal(err)
		}
		s, err := NewScorer(j, computedRows{}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return s.Team().Threads()
	}
	// The embeddings of 200 events alone take 50 MiB for a piece.
	if short, long := threads(2), threads(200); short < 16 || short > scorersMax || long < 1 || long > 7 {
		t.Errorf("%d threads score histories of 2 events, and %d those of 200", short, long)
	}
}
