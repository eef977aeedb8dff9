// Package explain adds to the result of a run what tells whether its model is any good, and why: the scores of a logistic
// regression on the same fields, the importance of every column, and the miscalibrated segments. The regression reads all records
// of a small job. The others take a bounded sample of the data, and read only the model's rows that the sample needs.
package explain

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

const (
	// scoredRecords is the most records that are drawn from a split.
	scoredRecords = 200_000
	// To find held-out records, the others must be decoded, too. About a decodedShare of the trained samples are, unless that
	// is less than decodedMin or yields less than heldMin.
	decodedShare, decodedMin, heldMin = 8, 300_000, 20_000
)

// Add explains the result of the job j with a model that has not seen the held-out records, and whose job says where the data
// are. It needs a validation or a test split.
func Add(ctx context.Context, r *report.Result, j *job.Job, a *artifact.Artifact, trained *job.Job) error {
	if j.Spec.Data.Retrieval() != nil || r.Splits["valid"]+r.Splits["test"] == 0 { // the baseline of retrieval is popularity
		return nil
	}
	data, err := dataset.NewSampler(trained.Spec.Data, dataset.FindInventory(ctx, j.Spec.Data, control.Build()))
	if err != nil {
		return err
	}
	s := &samples{Sampler: data, rows: r.Splits, holdout: trained.Spec.Data.Holdout, drawn: map[string]*dataset.Sample{}}
	s.work = int64(math.Round(r.SamplesPerSecond * r.TrainSeconds))
	if len(trained.Spec.Data.Tasks) == 0 {
		s.scores = r.Measured()
	}
	if j.Spec.From != nil {
		s.work = int64(r.Splits["train"])
	}
	var segments errgroup.Group
	var undrawn error
	if r.Calibration != nil && trained.Head().Plain {
		var sample *dataset.Sample
		if sample, undrawn = s.held(ctx, r.Calibration.Split); undrawn == nil { // only one goroutine may draw samples
			segments.Go(func() error { return addSegments(ctx, r, a, trained, s, sample) })
		}
	}
	measured := addImportance(ctx, r, a, trained, s)
	err = cmp.Or(undrawn, segments.Wait(), measured, addLoggedOrder(ctx, r, trained.Spec.Data))
	r.Warnings = append(r.Warnings, newIDWarnings(r, j)...)
	return errors.Join(err, data.Close())
}

// samples draws from the data of a result.
type samples struct {
	*dataset.Sampler
	rows    map[string]uint64
	holdout *job.Holdout
	drawn   map[string]*dataset.Sample
	// work is how many samples were trained on.
	work int64
	// scores has those of each split, if the job has one binary label.
	scores map[string]report.Quality
}

// needed returns how many records of a split serve the segments, and give the importance half of its records of each label.
func (s *samples) needed(split string) int64 {
	rate, weighted := s.scores[split].MeanLabel, s.scores[split].Effective != 0
	if rate == nil || weighted || !(0 < *rate && *rate < 1) { // the share of the rarer label is not known
		return scoredRecords
	}
	// This is twice as many as it takes on average, because the labels may come in runs.
	forLabels := float64(permutedRecords(s.work, len(s.Columns()))) / min(*rate, 1-*rate)
	return int64(min(max(forLabels, float64(segmentedRecords(s.work))), scoredRecords))
}

// held returns the sample of the validation or the test split.
func (s *samples) held(ctx context.Context, split string) (_ *dataset.Sample, err error) {
	rows, want := int64(s.rows[split]), s.needed(split)
	if split == "valid" && s.holdout.Validates() || split == "test" && s.holdout.Tests() {
		share := float64(rows) / float64(s.rows["train"]+s.rows[split])
		if some := max(heldMin, int64(share*float64(max(decodedMin, s.work/decodedShare)))); 2*some < rows { // else a sample saves too little
			want = min(want, some)
		}
	}
	if s.drawn[split] == nil {
		s.drawn[split], err = s.Sample(ctx, split, rows, want)
	}
	return s.drawn[split], err
}

// comparedSplits returns those on which the model has scores that can be compared.
func comparedSplits(r *report.Result) []string {
	return slices.DeleteFunc([]string{"valid", "test"}, func(split string) bool { q, ok := r.Measured()[split]; return !ok || !q.Informative() })
}

// addImportance adds the feature importance, if the model has scores on a split.
func addImportance(ctx context.Context, r *report.Result, a *artifact.Artifact, trained *job.Job, data *samples) error {
	splits := comparedSplits(r)
	if len(splits) == 0 {
		return nil
	}
	m, err := probe.Open(a, trained)
	if err != nil {
		return err
	}
	held, err := data.held(ctx, splits[0])
	if err != nil {
		return err
	}
	r.Importance, err = importance(ctx, m, splits[0], held, data.work)
	return err
}

// spare has batches that have been scored. New memory costs more than filling them.
var spare = sync.Pool{New: func() any { return new(dataset.Batch) }}

// mixed is dataset.Sample.Mixed in pieces, which the caller may put into spare. Several goroutines may call it.
func mixed(s *dataset.Sample, rows, donors []int, column string) []*dataset.Batch {
	n := (len(rows) + probe.PieceRows - 1) / probe.PieceRows
	pieces, _ := parallel.Map(n, parallel.Threads(), func(i int) (*dataset.Batch, error) { // it cannot fail
		lo, hi := i*probe.PieceRows, min((i+1)*probe.PieceRows, len(rows))
		return s.Mixed(spare.Get().(*dataset.Batch), rows[lo:hi], donors[lo:hi], column), nil
	})
	return pieces
}

// drawRows returns up to so many records of a sample, ascending.
func drawRows(s *dataset.Sample, most int) []int {
	drawn := make([]uint64, min(len(s.Labels()), most))
	if len(drawn) == len(s.Labels()) {
		return numbering.UpTo(len(drawn))
	}
	random.PermuteRange(drawn, 0, uint64(len(s.Labels())), 0)
	rows := make([]int, len(drawn))
	for i, r := range drawn {
		rows[i] = int(r)
	}
	slices.Sort(rows)
	return rows
}

func bothLabels(labels []float32) bool {
	return slices.Contains(labels, 0) && slices.Contains(labels, 1)
}
