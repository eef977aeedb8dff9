package budget

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Costs tells by how much errors in a model's embeddings raise its mean loss: the weight of the row times Of the error.
type Costs struct {
	model  *full
	tables []*vectors
}

// WithCosts counts the values of some records and probes the model on others. The Costs are valid until do returns.
func WithCosts(ctx context.Context, model *probe.Model, counted []*dataset.Batch, probed *probe.Records, do func(Costs) error) error {
	return trained.InScratch(func(scratch string) (err error) {
		census, err := newCensus(ctx, model.Artifact, model.Plan, scratch)
		for i := 0; i < len(counted) && err == nil; i++ {
			err = census.add(counted[i])
		}
		if err == nil {
			err = census.flush()
		}
		dir := filepath.Join(scratch, "frequencies")
		if err == nil {
			_, err = artifact.Write(ctx, dir, artifact.About{}, censusSource{census: census, perStep: 1})
		}
		if err != nil {
			return err
		}
		m, err := newFull(model)
		if err == nil {
			err = m.openFrequencies(ctx, dir)
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, m.counted.Close()) }()
		c := Costs{m, make([]*vectors, len(m.Plan.Tables))}
		var measured []*sensitivity
		for t := range c.tables {
			if c.tables[t], err = m.newVectors(ctx, t); err != nil {
				return err
			}
			measured = append(measured, c.tables[t].sensitivity)
		}
		if err := m.measure(ctx, probed, measured, nil); err != nil {
			return err
		}
		for _, v := range c.tables {
			v.settle(probed.N, true, false)
		}
		return do(c)
	})
}

// Scan calls f for the embeddings of a table, by ascending key.
func (c Costs) Scan(ctx context.Context, table int, f func(k shard.Key, vector []float32, weight float64)) error {
	at, width := trained.VectorIn(c.model.Artifact.Manifest.Tables[table].Schema)
	v, of := c.tables[table], &c.model.Plan.Tables[table]
	return c.model.scan(ctx, table, func(k shard.Key, row []float32, frequency float32) {
		if slices.Contains(of.Common, k) || of.OOV && k == embedding.OOVKey { // values without a row read it
			f(k, row[at:at+width], v.unknown/float64(max(1, len(of.Common))))
		} else {
			f(k, row[at:at+width], v.classes[octave(frequency)].weight)
		}
	})
}

// Of returns the cost of an error in an embedding of weight 1.
func (c Costs) Of(table int, e []float32) (sum float64) {
	at, _ := trained.VectorIn(c.model.Artifact.Manifest.Tables[table].Schema)
	v := c.tables[table]
	for i, x := range e {
		sum += float64(v.diagonal[at+i] * square(float64(x)))
		for j := 0; j < i && v.curvature.N > 0; j++ {
			sum += float64(2 * v.curvature.Row(at + i)[at+j] * float64(x) * float64(e[j]))
		}
	}
	return sum
}
