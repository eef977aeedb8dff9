package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/network"
)

// Request has the values of N records. A column with one value applies to all records, and a column
// with none is missing. A Request is not safe for concurrent use.
type Request struct {
	*request.Values
	N int
	// Strict refuses values that the model has not met in training.
	Strict bool
	Stages Stages
	// Shifts has what the function of Model.Correct has added to the logit of each record, or is empty.
	Shifts []float32
	// Fault is set if scoring this request, or the batch that it was in, panicked.
	Fault *Fault
	// Unfilled is set by Read and Score, and filled says that it has used some ids.
	Unfilled Unfilled
	filled   bool

	model      *Model
	catalog    *Catalog
	sideTables []*request.Lookup
	records    request.Records
	scores     []float32
	tally      tally
	users      []*User // by record, if the model is of an event log
	// retrieved has the candidates of the first record, before the ranker and the boosts.
	retrieved []Hit
	// ranked is the user whose candidates the request ranks, or nil.
	ranked *User

	scored chan error // receives the outcome when the request has been scored in a batch
}

// Model returns the model that scores the request.
func (r *Request) Model() *Model { return r.model }

// Scores returns the result of Score.
func (r *Request) Scores() []float32 { return r.scores }

// Reset forgets all records.
func (r *Request) Reset() {
	r.Values.Reset()
	r.LookUp(r.sideTables...)
	r.users = nil
	r.ranked = nil
	r.Shifts = r.Shifts[:0]
	r.Unfilled, r.filled = Unfilled{}, false
	r.retrieved = r.retrieved[:0]
	r.N, r.Strict, r.Fault, r.Stages = 0, false, nil, Stages{Begun: time.Now()}
}

// Score returns the predictions for the records, [N, Head.Width], valid until Reset or Close.
func (r *Request) Score(ctx context.Context) ([]float32, error) {
	if err := r.take(); err != nil {
		return nil, err
	}
	if err := r.score(ctx); err != nil {
		return nil, err
	}
	if correct := r.model.correct; correct != nil {
		correct(r)
	}
	return r.scores, nil
}

// take turns the values into records.
func (r *Request) take() error {
	if err := r.complete(); err != nil {
		return err
	}
	if n := r.Total(r.N) + r.N*(r.model.Head.Width-1); n > request.ValuesMax {
		return fmt.Errorf("the request has %d values, counting the context once for each record, but the limit is %d: send fewer candidates", n, request.ValuesMax)
	}
	if r.Take(&r.records, r.N); r.records.Fault != nil {
		return r.records.Fault
	}
	if r.Strict {
		if err := r.Unread(); err != nil {
			return err
		}
		if err := r.model.cache.guard(r.checkKnown); err != nil {
			return err
		}
	}
	r.Stages.Read = time.Now()
	return nil
}

// score scores the request, with others if it is small.
func (r *Request) score(ctx context.Context) error {
	if r.N <= smallMax && len(r.records.Keys) <= smallValuesMax {
		return r.scoreTogether(ctx)
	}
	s, err := r.model.scorer(ctx)
	if err != nil {
		return err
	}
	defer func() { r.model.scorers <- s }()
	return r.scoreWith(s)
}

// scoreWith scores the request alone.
func (r *Request) scoreWith(s *network.Scorer) error {
	r.Stages.Taken = time.Now()
	scores, err := r.model.guard(func() ([]float32, error) { return s.Score(context.Background(), &r.records) })
	if err != nil {
		errors.As(err, &r.Fault)
		return err
	}
	r.scores = append(r.scores[:0], scores...)
	r.Stages.Scored = time.Now()
	return nil
}

// Close ends the request.
func (r *Request) Close() error {
	m := r.model
	if !r.Stages.Scored.IsZero() && len(r.scores) > 0 {
		_ = m.cache.guard(func() error { r.count(); return nil }) // the next request reports the damage
	}
	if m.Done != nil && !r.Stages.Read.IsZero() {
		m.Done(r)
	}
	r.catalog, r.sideTables = nil, nil
	m.requests.Put(r)
	return m.Close()
}

// tryRecords is the number of empty records in a warm-up request.
const tryRecords = 64

// Try warms up every scorer, and fails if the model's scores are NaN.
func (m *Model) Try(ctx context.Context) error {
	for range cap(m.scorers) { // they take turns
		r := m.requests.Get().(*Request)
		r.Reset()
		r.N = tryRecords
		_, err := r.Score(ctx)
		m.requests.Put(r)
		if err != nil {
			return err
		}
	}
	return nil
}
