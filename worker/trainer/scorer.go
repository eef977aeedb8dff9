package trainer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Scorer scores samples with an exported model or an ensemble, with the bits of Predict. It is for one goroutine,
// but its methods for many pieces use all cores.
type Scorer struct {
	t *Trainer
	s slot
	// dense and packed are the arguments of NewScorer, and team has the Scorer of each thread (scorers.go).
	dense  [][]float32
	packed model.Weights
	team   []*Scorer
	// others are the further members of an ensemble.
	others []*Scorer
	sums   []float64
	// rows and decode are nil without CacheRows. index has the place in rows of each occurrence.
	rows   *rowCache
	decode func(table int, dst []float32, keys []shard.Key)
	index  []int32
}

// NewScorer returns a Scorer of a model with the given dense tensors. Weights answers it with rows
// of keys in any order. All Scorers of a model share packed. If that is nil, the weights are not packed, and
// the threads of the process share each product, which suits large batches.
func NewScorer(j *job.Job, w Weights, dense [][]float32, packed model.Weights) (*Scorer, error) {
	t, err := build(Config{Job: j, Weights: w}, nil)
	if err != nil {
		return nil, err
	}
	if packed != nil {
		model.OnlyScores(t.net, dense, packed)
	}
	s := &Scorer{t: t, s: slot{dense: &denseSet{values: dense}}, dense: dense, packed: packed}
	t.makeRoom(&s.s)
	return s, nil
}

// Join adds a member to an ensemble, and returns the ensemble. A nil Scorer has no members yet.
func (s *Scorer) Join(member *Scorer) *Scorer {
	if s == nil {
		return member
	}
	s.others = append(s.others, member)
	return s
}

// notFinite is the number of a record without a usable score.
type notFinite int

func (n notFinite) Error() string {
	return fmt.Sprintf("the score of record %d is not a number: check its numeric fields for extreme values", int(n))
}

// Score returns the predictions for the samples, [n, Width of the job's Head], valid until the next call.
func (s *Scorer) Score(ctx context.Context, r *dataset.Records) ([]float32, error) {
	gathered, err := s.load(ctx, r)
	if err != nil {
		return nil, err
	}
	var scores []float32
	if gathered {
		scores = s.t.score(&s.s, s.t.head)
	} else {
		scores = s.t.gatherAndScore(&s.s, s.t.head)
	}
	for i, p := range scores {
		if p-p != 0 {
			return nil, notFinite(i / s.t.head.Width)
		}
	}
	if len(s.others) == 0 {
		return scores, nil
	}
	return scores, s.average(ctx, r, scores)
}

// average replaces the first member's scores by the mean of all members, which are added in their order.
func (s *Scorer) average(ctx context.Context, r *dataset.Records, scores []float32) error {
	s.sums = grow(s.sums, len(scores))
	for i, p := range scores {
		s.sums[i] = float64(p)
	}
	for _, member := range s.others {
		more, err := member.Score(ctx, r)
		if err != nil {
			return err
		}
		for i, p := range more {
			s.sums[i] += float64(p)
		}
	}
	for i, sum := range s.sums {
		scores[i] = float32(sum / float64(1+len(s.others)))
	}
	return nil
}

// Scored is some records with their predictions.
type Scored struct {
	dataset.Records
	Predictions []float32
}

// ScoreRows reads and scores some rows of a split, in the memory of to.
func (s *Scorer) ScoreRows(ctx context.Context, data *dataset.Split, rows Range, to *Scored) error {
	if err := data.Read(ctx, &to.Batch, rows.Lo, rows.Hi); err != nil {
		return fmt.Errorf("read rows %d to %d: %w", rows.Lo, rows.Hi, err)
	}
	scores, err := s.Score(ctx, &to.Records)
	if n := notFinite(0); errors.As(err, &n) {
		err = notFinite(rows.Lo) + n
		if where, unknown := data.LocateRow(ctx, rows.Lo+int64(n)); unknown == nil {
			err = fmt.Errorf("the score of %s is not a number: check the numeric fields for extreme values", where)
		}
	}
	to.Predictions = append(to.Predictions[:0], scores...)
	return err
}

// load gets the rows that some records read. It reports whether it has put them into the model's input already.
func (s *Scorer) load(ctx context.Context, r *dataset.Records) (gathered bool, err error) {
	s.s.statistics.read = s.s.samples() // expand writes there, which must not be the memory of earlier records
	s.s.data, s.s.shared, s.s.context = r.Batch, r.Shared, r.Context
	if s.t.lines == nil && s.t.plain && !s.serves() {
		s.s.data.Keys = slices.Clip(r.Keys) // find appends to them, and others may score the same batch meanwhile
	}
	if len(s.t.ofInput) > 0 { // they change the values of single samples
		s.s.shared, s.s.context = 0, nil
	}
	if s.rows != nil {
		s.gatherCached()
		return true, ctx.Err()
	}
	if s.fill(r) {
		return true, nil
	}
	s.find(r)
	if err := s.t.cfg.Weights.Pull(ctx, 0, s.s.request(), nil); err != nil {
		return false, err
	}
	s.t.readCommon(&s.s)
	s.t.round(&s.s)
	s.t.weigh(&s.s)
	return false, nil
}

// Filler is Weights that can write the input of a model, which costs less than copying rows twice.
type Filler interface {
	// Fill overwrites the columns, [len(keys), width] each, where entry i is the row of keys[i] in the only
	// table, whose embeddings have the precision. The keys are those of records with so many fields, of which
	// the first shared are the same in all. It reports whether it could.
	Fill(columns [][]float32, keys []shard.Key, fields, shared int, precision string) bool
}

// serves reports whether the weights are the tables of an inference server.
func (s *Scorer) serves() bool {
	_, is := s.t.cfg.Weights.(Filler)
	return is
}

// fill leaves the model's input to the weights, if that is nothing but rows as they are.
func (s *Scorer) fill(r *dataset.Records) bool {
	t, entries := s.t, r.N*r.Fields
	w, ok := t.cfg.Weights.(Filler)
	if !ok || !t.plain || t.search.super != nil || len(t.ofRows)+len(t.ofInput)+len(t.plan.Counters)+len(t.plan.Tables[0].Common) > 0 ||
		kernel.Singles(r.Offsets, r.Weights) != entries {
		return false
	}
	for c, of := range t.columns {
		t.input[c] = grow(t.input[c], entries*of.Width)
	}
	return w.Fill(t.input, r.Keys, r.Fields, r.Shared, t.plan.Tables[0].Precision)
}

// find is Trainer.find for few samples: sorting their keys would take longer than reading some
// rows twice.
func (s *Scorer) find(r *dataset.Records) {
	// Events repeat too often for that, and only the tables of a server find a row so cheaply.
	if !s.serves() || s.t.plan.HasSequences() {
		s.t.find(&s.s)
		return
	}
	lookups, places := r.Lookups, r.Index
	if len(s.t.plan.Counters) > 0 {
		s.t.expand(&s.s)
		lookups, places = nil, nil
		for i, keys := range s.s.statistics.keys {
			s.s.statistics.counters[i].oneByOne(keys, embedding.CounterWidth, nil, 0)
		}
	}
	if len(lookups) == 0 {
		lookups = s.s.data.Keys
	}
	if s.t.plain {
		s.s.keys = append(s.s.keys[:0], append(lookups, s.t.plan.Tables[0].Common...))
	} else {
		s.s.keys = s.t.plan.Keys(s.s.keys, s.s.samples())
	}
	for i := range s.s.tables {
		of, to := &s.t.plan.Tables[i], &s.s.tables[i]
		to.oov = -1
		if of.OOV {
			to.oov = len(s.s.keys[i])
			s.s.keys[i] = append(s.s.keys[i], embedding.OOVKey)
		}
		if s.t.plain && len(places) > 0 {
			to.oneByOne(s.s.keys[i], of.Width, places, len(lookups))
		} else {
			to.oneByOne(s.s.keys[i], of.Width, nil, 0)
		}
	}
}

// oneByOne sets the rows to those of keys, repeated or not. The first occurrences read the given places, and
// those behind them the keys from one on, in their order.
func (r *tableRows) oneByOne(keys []shard.Key, width int, places []int32, from int) {
	index := append(r.unique.Index[:0], places...)
	for at := from; at < len(keys); at++ {
		index = append(index, int32(at))
	}
	r.unique.Keys, r.unique.Index, r.unique.Counts = keys, index, grow(r.unique.Counts, len(keys))
	r.width, r.values = width, grow(r.values, len(keys)*width)
}
