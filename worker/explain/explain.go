// Package explain adds to the result of a run what tells whether its model is any good, and why: the scores of a logistic
// regression on the same fields, the importance of every column, and the miscalibrated segments. All take a bounded sample
// of the data, and read only the model's rows that the sample needs.
package explain

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/eval"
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
	// The linear baseline is trained on between so many records, if there are as many. It takes fewer after a short training,
	// which it is not to prolong.
	trainMin, trainMax = 30_000, 250_000
	// trainValuesMax bounds the values of those records, so that a wide table takes fewer. Only a baseline that gets all records is
	// an equal contest, so one that does not is bounded by sampledValuesMax.
	trainValuesMax, sampledValuesMax = 4_000_000, 1_250_000
	// scoredRecords is the most records of a split on which the models are compared.
	scoredRecords = 200_000
	// choosingRecords is the most validation records by which the baseline's penalty is chosen.
	choosingRecords = 20_000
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
	s := &samples{data, r.Splits, trained.Spec.Data.Holdout, map[string]*dataset.Sample{}, int64(math.Round(r.SamplesPerSecond * r.TrainSeconds))}
	if j.Spec.From != nil {
		s.work = int64(r.Splits["train"])
	}
	// The baseline begins first, because it is prepared and fitted on one core.
	prepared := prepareBaseline(ctx, r, j, trained, s)
	defer prepared() // compare may fail before it waits
	segmented := beginSegments(ctx, r, a, trained, s)
	compared := compare(ctx, r, a, trained, s, prepared)
	err = cmp.Or(segmented(), compared, addLoggedOrder(ctx, r, trained.Spec.Data))
	r.Warnings = append(r.Warnings, newIDWarnings(r, j)...)
	return errors.Join(err, data.Close())
}

// beside runs f on another goroutine. wait returns its error, any number of times.
func beside(f func() error) (wait func() error) {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return sync.OnceValue(func() error { return <-done })
}

// samples draws from the data of a result.
type samples struct {
	*dataset.Sampler
	rows    map[string]uint64
	holdout *job.Holdout
	drawn   map[string]*dataset.Sample
	// work is how many samples were trained on.
	work int64
}

// held returns the sample of the validation or the test split.
func (s *samples) held(ctx context.Context, split string) (_ *dataset.Sample, err error) {
	rows, want := int64(s.rows[split]), int64(scoredRecords)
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

// training returns the sample on which the linear baseline is trained.
func (s *samples) training(ctx context.Context, d job.Data) (*dataset.Sample, error) {
	rows := int64(float64(s.rows["train"]) / max(d.NegativeRate, 1e-9))
	fields := int64(len(d.ResolvedFields()))
	want := min(s.work/2, trainMax, trainValuesMax/fields)
	if want < rows {
		want = min(want, sampledValuesMax/fields)
	}
	return s.Sample(ctx, "train", rows, max(trainMin, want))
}

// comparedSplits returns those on which the model has scores that can be compared.
func comparedSplits(r *report.Result) []string {
	return slices.DeleteFunc([]string{"valid", "test"}, func(split string) bool { q, ok := r.Measured()[split]; return !ok || !q.Informative() })
}

// prepareBaseline draws the training records of the linear baseline, and prepares them beside the caller. wait returns nil if the
// job gets no baseline.
func prepareBaseline(ctx context.Context, r *report.Result, j, trained *job.Job, data *samples) (wait func() (*baseline, error)) {
	d, splits := trained.Spec.Data, comparedSplits(r)
	if len(splits) == 0 || j.Spec.From != nil || len(d.Tasks)+len(d.Dense) > 0 { // it would see less than the model, or predict something else
		return func() (*baseline, error) { return nil, nil }
	}
	var train *dataset.Sample
	var err error
	if d.Holdout != nil { // the first sample from the training files chooses the files of all others
		_, err = data.held(ctx, cmp.Or(segmentedSplit(r, trained), splits[0]))
	}
	if err == nil {
		train, err = data.training(ctx, d)
	}
	var l *baseline
	built := beside(func() error {
		if err == nil && bothLabels(train.Labels()) {
			l = newBaseline(train.All())
			l.whole = train.Whole
		}
		return err
	})
	return func() (*baseline, error) {
		err := built()
		return l, err
	}
}

// compare adds the feature importance, and the linear baseline if one is prepared.
func compare(ctx context.Context, r *report.Result, a *artifact.Artifact, trained *job.Job, data *samples, prepared func() (*baseline, error)) (err error) {
	splits := comparedSplits(r)
	if len(splits) == 0 {
		return nil
	}
	m, err := probe.Open(a, trained)
	if err != nil {
		return err
	}
	held := map[string]*dataset.Sample{}
	for _, split := range splits {
		if held[split], err = data.held(ctx, split); err != nil {
			return err
		}
	}
	measured := beside(func() (err error) {
		r.Importance, err = importance(ctx, m, splits[0], held[splits[0]], data.work)
		return err
	})
	defer func() { err = cmp.Or(measured(), err) }()
	l, err := prepared()
	if l == nil {
		return err
	}
	return addLinear(ctx, r, m, l, maps.Clone(held), measured)
}

// addLinear trains the linear baseline and compares the model with it. measured waits for the importance.
func addLinear(ctx context.Context, r *report.Result, m *probe.Model, l *baseline, held map[string]*dataset.Sample, measured func() error) error {
	maps.DeleteFunc(held, func(_ string, s *dataset.Sample) bool { return !bothLabels(s.Labels()) })
	var valid func() (eval.Result, error)
	if s := held["valid"]; s != nil {
		valid = l.scorer(ctx, s, drawRows(s, choosingRecords))
	}
	penalty, err := l.fit(ctx, valid)
	if err != nil {
		return err
	}
	measured() // what is scored beside it would get only a share of the cores; the caller reports its error
	compared := map[string]report.Comparison{}
	for split, s := range held {
		q, n := r.Measured()[split], len(s.Labels())
		c := report.Comparison{Samples: uint64(n), Model: report.Scores{AUC: float64(q.AUC), LogLoss: q.LogLoss}}
		if !s.Whole {
			score, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, mixed(s, numbering.UpTo(n), numbering.UpTo(n), ""))
			if err != nil {
				return err
			}
			c.Model = report.Scores{AUC: score.AUC, LogLoss: score.LogLoss}
		}
		linear, err := l.scoreAll(ctx, s)
		if err != nil {
			return err
		}
		c.Linear, c.Constant = &report.Scores{AUC: linear.AUC, LogLoss: linear.LogLoss}, report.ConstantScores(linear.MeanLabel)
		if c.LinearLead() != "" { // otherwise the model need not score the records again
			if c.Chance, err = l.chance(ctx, m, s); err != nil {
				return err
			}
		}
		compared[split] = c
	}
	r.AddLinear(report.Linear{Samples: uint64(len(l.Records)), Sampled: !l.whole, L2: penalty}, compared, m.Job.Spec.Model.Name, m.Job.Spec.Budget.Serves())
	return nil
}

// chanceErrors is how many standard errors of a difference chance explains. Two metrics are compared on two splits, so it is more than two.
const chanceErrors = 3

// chance returns the differences between the scores of the baseline and of a model that the choice of a sample's records can cause.
func (l *baseline) chance(ctx context.Context, m *probe.Model, s *dataset.Sample) (report.Scores, error) {
	all := numbering.UpTo(len(s.Labels()))
	batches := mixed(s, all, all, "")
	ofModel, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, batches)
	if err != nil {
		return report.Scores{}, err
	}
	var predictions, weights []float32
	var c coded
	for _, b := range batches {
		l.code(&c, b)
		predictions = l.predict(predictions, c)
		weights = append(weights, b.Samples...)
	}
	own := probe.NewScore(m.Job.Head(), predictions, s.Labels(), weights...)
	return report.Scores{AUC: chanceErrors * own.AUCError(ofModel), LogLoss: chanceErrors * own.LogLossError(ofModel)}, nil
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
