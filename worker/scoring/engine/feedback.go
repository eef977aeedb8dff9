package engine

import (
	"context"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// Member returns the model's artifact and job, or those of the first member of an ensemble.
func (m *Model) Member() trained.Member { return m.members.Members[0] }

// SideTables returns a comparable value that changes when they are replaced.
func (m *Model) SideTables() any { return m.sideTables.Load() }

// Correct lets a function change the Scores of every request, and set its Shifts. The requests then know the times in a column, unless
// that is empty. Call it before the first request, and while none is open.
func (m *Model) Correct(timeColumn string, correct func(*Request)) {
	if timeColumn != "" {
		m.values = m.values.WithTimes(timeColumn)
		m.Accept(nil)
	}
	m.correct = correct
}

// Batch returns the records of a scored request, as the network has read them.
func (r *Request) Batch() *dataset.Batch { return &r.records.Batch }

// Check refuses the records that Score would refuse. The model does not count the request.
func (r *Request) Check() error {
	defer func() { r.Stages = Stages{} }()
	return r.take()
}

// Frozen is Score without a correction. The model does not count the request.
func (r *Request) Frozen(ctx context.Context) ([]float32, error) {
	defer func() { r.Stages = Stages{} }()
	if err := r.take(); err != nil {
		return nil, err
	}
	err := r.score(ctx)
	return r.scores, err
}
