package network

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// Weights is a model that can be read. Several threads pull from it at a time.
type Weights interface {
	// Pull fills the values of rows and of the dense tensors that are not nil, by id,
	// as they are at a version.
	Pull(ctx context.Context, version uint64, rows []client.Rows, dense [][]float32) error
}

// Scorer scores samples with an exported model or an ensemble. It is for one goroutine,
// but its methods for many pieces use all cores.
type Scorer struct {
	net     *Network
	weights Weights
	slot    Slot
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
	_, serves := w.(Filler) // a server's requests are too small for an index
	net, err := New(Config{Job: j, Unindexed: serves})
	if err != nil {
		return nil, err
	}
	if packed != nil {
		model.OnlyScores(net.model, dense, packed)
	}
	s := &Scorer{net: net, weights: w, slot: Slot{Dense: dense}, dense: dense, packed: packed}
	net.makeRoom(&s.slot)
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
func (s *Scorer) Score(ctx context.Context, r *request.Records) ([]float32, error) {
	gathered, err := s.load(ctx, r)
	if err != nil {
		return nil, err
	}
	var scores []float32
	if gathered {
		scores = s.net.score(&s.slot, s.net.Head)
	} else {
		scores = s.net.Predict(&s.slot, s.net.Head)
	}
	for i, p := range scores {
		if p-p != 0 {
			return nil, notFinite(i / s.net.Head.Width)
		}
	}
	if len(s.others) == 0 {
		return scores, nil
	}
	return scores, s.average(ctx, r, scores)
}

// average replaces the first member's scores by the mean of all members, which are added in their order.
func (s *Scorer) average(ctx context.Context, r *request.Records, scores []float32) error {
	s.sums = Grow(s.sums, len(scores))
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
	request.Records
	Predictions []float32
}

// ScoreRows reads and scores some rows of a split, in the memory of to.
func (s *Scorer) ScoreRows(ctx context.Context, data *dataset.Split, rows Range, to *Scored) error {
	if err := data.Read(ctx, &to.Batch, rows.Lo, rows.Hi); err != nil {
		return fmt.Errorf("read rows %d to %d: %w", rows.Lo, rows.Hi, err)
	}
	scores, err := s.Score(ctx, &to.Records)
	if n, ok := errors.AsType[notFinite](err); ok {
		err = notFinite(rows.Lo) + n
		if where, unknown := data.LocateRow(ctx, rows.Lo+int64(n)); unknown == nil {
			err = fmt.Errorf("the score of %s is not a number: check the numeric fields for extreme values", where)
		}
	}
	to.Predictions = append(to.Predictions[:0], scores...)
	return err
}

// load gets the rows that some records read. It reports whether it has put them into the model's input already.
func (s *Scorer) load(ctx context.Context, r *request.Records) (gathered bool, err error) {
	s.slot.statistics.read = s.slot.samples() // expand writes there, which must not be the memory of earlier records
	s.slot.Data, s.slot.shared, s.slot.context = r.Batch, r.Shared, r.Context
	if s.net.lines == nil && s.net.plain && !s.serves() {
		s.slot.Data.Keys = slices.Clip(r.Keys) // find appends to them, and others may score the same batch meanwhile
	}
	if len(s.net.ofInput) > 0 { // they change the values of single samples
		s.slot.shared, s.slot.context = 0, nil
	}
	if s.rows != nil {
		s.gatherCached()
		return true, ctx.Err()
	}
	if s.fill(r) {
		return true, nil
	}
	s.find(r)
	if err := s.weights.Pull(ctx, 0, s.slot.Request(), nil); err != nil {
		return false, err
	}
	s.net.PrepareScoring(&s.slot)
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
	_, is := s.weights.(Filler)
	return is
}

// fill leaves the model's input to the weights, if that is nothing but rows as they are.
func (s *Scorer) fill(r *request.Records) bool {
	net, entries := s.net, r.N*r.Fields
	w, ok := s.weights.(Filler)
	if !ok || !net.plain || net.search.super != nil || len(net.ofRows)+len(net.ofInput)+len(net.Plan.Counters)+len(net.Plan.Tables[0].Common) > 0 ||
		kernel.Singles(r.Offsets, r.Weights) != entries {
		return false
	}
	for c, of := range net.columns {
		net.input[c] = Grow(net.input[c], entries*of.Width)
	}
	return w.Fill(net.input, r.Keys, r.Fields, r.Shared, net.Plan.Tables[0].Precision)
}

// find is Network.Find for few samples: sorting their keys would take longer than reading some
// rows twice.
func (s *Scorer) find(r *request.Records) {
	// Events repeat too often for that, and only the tables of a server find a row so cheaply.
	if !s.serves() || s.net.Plan.HasSequences() {
		s.net.Find(&s.slot)
		return
	}
	lookups, places := r.Lookups, r.Index
	if len(s.net.Plan.Counters) > 0 {
		s.net.expand(&s.slot)
		lookups, places = nil, nil
		for i, keys := range s.slot.statistics.keys {
			s.slot.statistics.counters[i].oneByOne(keys, embedding.CounterWidth, nil, 0)
		}
	}
	if len(lookups) == 0 {
		lookups = s.slot.Data.Keys
	}
	if s.net.plain {
		s.slot.keys = append(s.slot.keys[:0], append(lookups, s.net.Plan.Tables[0].Common...))
	} else {
		s.slot.keys = s.net.Plan.Keys(s.slot.keys, s.slot.samples())
	}
	for i := range s.slot.tables {
		of, to := &s.net.Plan.Tables[i], &s.slot.tables[i]
		to.oov = -1
		if of.OOV {
			to.oov = len(s.slot.keys[i])
			s.slot.keys[i] = append(s.slot.keys[i], embedding.OOVKey)
		}
		if s.net.plain && len(places) > 0 {
			to.oneByOne(s.slot.keys[i], of.Width, places, len(lookups))
		} else {
			to.oneByOne(s.slot.keys[i], of.Width, nil, 0)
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
	r.unique.Keys, r.unique.Index, r.unique.Counts = keys, index, Grow(r.unique.Counts, len(keys))
	r.width, r.values = width, Grow(r.values, len(keys)*width)
}
