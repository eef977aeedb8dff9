package budget

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/dataset"
)

// samples reads records of a job's data, and keeps them for all candidates.
type samples struct {
	data job.Data
	read map[string]*probe.Records
}

func samplesOf(j *job.Job, root string) *samples {
	s := &samples{j.Spec.Data.Records(root), map[string]*probe.Records{}}
	if j.Spec.Data.Events != nil && len(s.data.Test) > 0 { // the model has trained on the newest events too
		s.data.Train, s.data.Test = append(s.data.Train, s.data.Test...), nil
	}
	return s
}

// quiet is the log of reading the data: training has logged it all.
var quiet = slog.New(slog.DiscardHandler)

// records reads a sample of the first of some splits that the job has, or else of its training records, and names that split.
func (s *samples) records(ctx context.Context, most int64, splits ...string) (*probe.Records, string, error) {
	split := append(slices.DeleteFunc(splits, func(name string) bool { return !s.data.Has(name) }), "train")[0]
	key := fmt.Sprint(split, most)
	if r := s.read[key]; r != nil {
		return r, split, nil
	}
	data, err := dataset.OpenScoring(ctx, s.data, split, quiet)
	if err != nil {
		return nil, "", fmt.Errorf("a budget is measured on the %s split: %w", split, err)
	}
	s.read[key], err = probe.Read(ctx, data, split, most)
	return s.read[key], split, errors.Join(err, data.Close())
}
