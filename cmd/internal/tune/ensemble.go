package tune

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// choosingRecords bounds the validation records by which members are chosen. Of a larger split, every k-th is taken.
const choosingRecords = 100_000

// scoring has the probabilities that the best trials give to the validation records. The split is opened once.
type scoring struct {
	job             *job.Job // of the model that it was opened for
	data            *dataset.Set
	labels, weights []float32
	groups          []uint64
	// of has the probabilities by the number of the trial; nil if its model reads other fields than job.
	of map[int][]float32
	// How long it took to open the split, and to score it with one model on average.
	openSeconds, memberSeconds float64
}

func (s *scoring) close() error {
	if s.data == nil {
		return nil
	}
	return s.data.Close()
}

// dataOf returns how a model reads the data of the tuning.
func (t *Tuner) dataOf(trained *job.Job) job.Data {
	d := trained.Spec.Data
	d.Root, d.CacheBytes = t.base.Spec.Data.Root, t.base.Spec.Data.CacheBytes
	d.Test, d.Synthetic = t.base.Spec.Data.Test, t.base.Spec.Data.Synthetic // the job of a trial lacks its test records
	return d
}

// scoreCandidates scores the validation split with the kept models that have not scored it yet.
func (t *Tuner) scoreCandidates(ctx context.Context) error {
	if t.unreadable != nil || t.base.Spec.Data.Retrieval() != nil {
		return nil
	}
	for _, trial := range t.candidatesKept() {
		if _, ok := t.scoring.of[trial.Number]; ok {
			continue
		}
		m, err := trained.Open(ctx, t.measuredOf(trial))
		if err != nil {
			return err
		}
		if err := errors.Join(t.score(ctx, trial.Number, m), m.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (t *Tuner) score(ctx context.Context, trial int, models *trained.Models) (err error) {
	s, m, began := t.scoring, models.Members[0], t.spent()
	if s.data == nil {
		parallel.SetThreads(runtime.GOMAXPROCS(0))
		if s.data, err = dataset.OpenScoring(ctx, t.dataOf(m.Job), "valid", slog.New(slog.DiscardHandler)); err != nil {
			return err
		}
		s.job, s.of, s.openSeconds, began = m.Job, map[int][]float32{}, t.spent()-began, t.spent()
	}
	if s.of[trial] = nil; !trained.ReadAlike(s.job, m.Job) {
		return nil
	}
	scorer, err := models.Scorer()
	if err != nil {
		return err
	}
	split, _ := s.data.Split("valid") // OpenScoring has opened it
	stride := (split.Rows() + choosingRecords - 1) / choosingRecords
	s.labels, s.weights, s.groups = s.labels[:0], s.weights[:0], s.groups[:0]
	err = scorer.Scan(ctx, split, 0, split.Rows(), func(first int64, probabilities []float32, b *dataset.Batch) error {
		width := len(probabilities) / b.N
		for i := range b.N {
			if (first+int64(i))%stride != 0 {
				continue
			}
			s.of[trial], s.labels = append(s.of[trial], probabilities[i*width:][:width]...), append(s.labels, b.Truth(i, i+1)...)
			if s.weights = append(s.weights, b.Weight(i)); len(b.Groups) > 0 {
				s.groups = append(s.groups, b.Groups[i])
			}
		}
		return nil
	})
	s.memberSeconds += (t.spent() - began - s.memberSeconds) / float64(len(s.of))
	return err
}

// gainKept is the share of the largest gain on the validation split that a larger ensemble must keep to be preferred.
// The split is noisy, and more members usually do better on new records.
const gainKept = 0.75

// lossAllowed is by what share the log loss of an ensemble may exceed that of its first member.
const lossAllowed = 0.002

// choose selects up to most members from candidates, of which the first is the best (greedy forward selection). It adds
// whichever improves the mean most, and returns the largest of these ensembles that is nearly as good as the best of them.
func (s *scoring) choose(candidates []*Trial, most int, value func(report.Quality) float64) []*Trial {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(t *Trial) bool { return s.of[t.Number] == nil })
	if len(candidates) == 0 {
		return nil
	}
	head, size := s.job.Head(), len(s.of[candidates[0].Number])
	sums, mean, acc := make([]float64, size), make([]float32, size), &eval.Accumulator{}
	var chosen []*Trial
	var values []float64
	with := func(t *Trial) report.Quality {
		for i, p := range s.of[t.Number] {
			mean[i] = float32((sums[i] + float64(p)) / float64(len(chosen)+1))
		}
		acc.Reset()
		head.Measure(acc, mean, s.labels, s.weights, s.groups)
		return report.Measured(head.Merge(acc))
	}
	alone := with(candidates[0])
	for len(chosen) < most {
		next, best := 0, value(alone)
		if len(chosen) > 0 {
			next, best = -1, math.Inf(-1)
			for i, t := range candidates {
				// A member with poor probabilities may improve the ranking, but spoils those of the mean.
				if q := with(t); q.LogLoss <= alone.LogLoss*(1+lossAllowed) && value(q) > best {
					next, best = i, value(q)
				}
			}
		}
		if next < 0 {
			break
		}
		for i, p := range s.of[candidates[next].Number] {
			sums[i] += float64(p)
		}
		chosen, values = append(chosen, candidates[next]), append(values, best)
		candidates = slices.Delete(candidates, next, next+1)
	}
	gain := slices.Max(values) - values[0]
	for n := len(chosen); n > 1 && gain > 0; n-- {
		if values[n-1]-values[0] >= float64(gainKept*gain) {
			return chosen[:n]
		}
	}
	return chosen[:1]
}
