package budget

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// samples reads records of a job's data, and keeps them for all candidates.
type samples struct {
	data job.Data
	read perKey[string, lazy[*probe.Records]]
	// seen are the held-out splits that the model has trained on.
	seen []string
}

func samplesOf(j *job.Job, place dataPlace) *samples {
	s := &samples{data: place.dataOf(j)}
	if j.Spec.Data.Events != nil { // the validation split stands for the newest events
		s.seen = []string{"test"}
	}
	return s
}

// trainedSplits names the splits of a job's Records that its model has trained on, with or without its final stage.
func trainedSplits(j *job.Job, final bool) []string {
	switch e := j.Spec.Data.Events; {
	case !final || e != nil && e.Continues:
		return []string{"train"}
	case e != nil:
		return []string{"train", "test"}
	}
	return append([]string{"train"}, j.FinalSplits()...)
}

// has reports whether there are held-out records of a split.
func (s *samples) has(split string) bool { return s.data.Has(split) && !slices.Contains(s.seen, split) }

// quiet is the log of reading the data: training has logged it all.
var quiet = slog.New(slog.DiscardHandler)

// A split in files of more than wholeRecords is read only until it has given excerptRecords. That is more than the lessons
// or the judge take.
const wholeRecords, excerptRecords = 1 << 22, 200_000

func (s *samples) excerpt(ctx context.Context) dataset.Excerpt {
	return dataset.Excerpt{Inventory: dataset.FindInventory(ctx, s.data, control.Build()), Rows: excerptRecords, WholeUpTo: wholeRecords}
}

// records reads a sample of the first of some splits that the job has, or else of its training records, and names that split.
func (s *samples) records(ctx context.Context, most int64, splits ...string) (*probe.Records, string, error) {
	split := append(slices.DeleteFunc(splits, func(name string) bool { return !s.has(name) }), "train")[0]
	records, err := s.read.of(fmt.Sprint(split, most)).get(func() (*probe.Records, error) {
		data, err := s.excerpt(ctx).OpenScoring(ctx, s.data, split, quiet)
		if err != nil {
			return nil, fmt.Errorf("a budget is measured on the %s split: %w", split, err)
		}
		records, err := probe.Read(ctx, data, split, most)
		return records, errors.Join(err, data.Close())
	})
	return records, split, err
}
