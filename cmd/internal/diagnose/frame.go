package diagnose

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// turnable are the models whose embeddings can be rotated: they use them only in dot products and in a first dense layer,
// whose weights can be rotated too.
var turnable = []string{"deepfm", "dnn", "wide_deep"}

// turns reports whether all embeddings of a model can be rotated together without changing its predictions.
func (m *Model) turns() bool {
	if !slices.Contains(turnable, m.Job.Spec.Model.Name) || m.Job.Spec.Model.Tower != "" && m.Job.Spec.Model.Tower != model.MLP {
		return false
	}
	if m.Job.Spec.Model.FieldScales { // they belong to single dimensions
		return false
	}
	for _, t := range m.Plan.Tables {
		if t.Precision != "" && t.Precision != embedding.F32 {
			return false
		}
	}
	for _, parts := range m.Plan.Fields {
		for _, p := range parts {
			for c, piece := range p.Pieces {
				if of := m.Plan.Columns[c]; of.Name == model.Embedding && (piece.Width != of.Width || p.Factor || len(p.Dims) > 0) && piece.Width != 0 {
					return false
				}
			}
		}
	}
	return true
}

// rotation is the one that brings the vectors of other closest to those of m, weighted by how often the records read them.
func (m *Model) rotation(ctx context.Context, other *Model, records *probe.Records) (matrix.Square, error) {
	column := slices.IndexFunc(m.Plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	products := matrix.NewSquare(m.Plan.Columns[column].Width)
	for field := range m.Plan.Fields {
		reads := records.Reads(field)
		a, err := m.Vectors(ctx, field, column, reads)
		if err != nil {
			return products, err
		}
		b, err := other.Vectors(ctx, field, column, reads)
		if err != nil {
			return products, err
		}
		for i, r := range reads {
			at, end := i*products.N, (i+1)*products.N
			products.AddOuter(float64(r.Times), a[at:end], b[at:end])
		}
	}
	return matrix.Rotation(products), nil
}

// commonRows is how many rows of a table say how one model is to be turned to another. Keys are hashes, so the first ones
// are as good as any.
const commonRows = 100_000

// Frame is the rotation that aligns the embeddings of a model with those of an earlier one (orthogonal Procrustes).
type Frame struct {
	turn matrix.Square
	// Common is the number of rows that both have. Before and After say how much their vectors agree, as they are and
	// turned: 1 is the same up to a scale, 0 nothing.
	Common        int64
	Before, After float64
}

// NewFrame looks at the rows that both models have. All vectors of a model are turned alike, so that their products
// stay what they are.
func NewFrame(ctx context.Context, earlier, now *artifact.Artifact) (*Frame, error) {
	f := &Frame{}
	var ofEarlier, ofNow float64
	for t, of := range now.Manifest.Tables {
		u := slices.IndexFunc(earlier.Manifest.Tables, func(e artifact.Table) bool { return e.Schema.Name == of.Schema.Name })
		at, width := trained.VectorIn(of.Schema)
		if u < 0 || width == 0 || width < f.turn.N {
			continue
		}
		was, same := trained.VectorIn(earlier.Manifest.Tables[u].Schema)
		if same != width {
			continue
		}
		if width > f.turn.N { // fields with narrower vectors do not tell where the others go
			*f, ofEarlier, ofNow = Frame{turn: matrix.NewSquare(width)}, 0, 0
		}
		seen := 0
		err := now.Scan(ctx, t, func(keys []shard.Key, weights []float32) error {
			keys = keys[:min(len(keys), commonRows-seen)]
			if len(keys) == 0 {
				return nil
			}
			seen += len(keys)
			has, err := earlier.Has(u, keys)
			if err != nil {
				return err
			}
			before := client.Rows{Table: uint16(u), Width: earlier.Manifest.Tables[u].Schema.Width(), Keys: keys}
			before.Values = make([]float32, len(keys)*before.Width)
			if err := earlier.Pull(ctx, 0, []client.Rows{before}, nil); err != nil {
				return err
			}
			row := of.Schema.Width()
			for i, ok := range has {
				if ok {
					a, b := before.Values[i*before.Width+was:][:width], weights[i*row+at:][:width]
					f.turn.AddOuter(1, a, b)
					f.Common, ofEarlier, ofNow = f.Common+1, ofEarlier+product(a, a), ofNow+product(b, b)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if f.Common == 0 || ofEarlier == 0 || ofNow == 0 {
		return nil, errors.New("the models have no embeddings of the same value and dimension in common, so they cannot be aligned")
	}
	products, whole := f.turn, math.Sqrt(ofEarlier*ofNow)
	f.turn = matrix.Rotation(products)
	for i, x := range products.V {
		if i%(products.N+1) == 0 {
			f.Before += x / whole
		}
		f.After += x * f.turn.V[i] / whole
	}
	return f, nil
}

// Width is that of the vectors it turns.
func (f *Frame) Width() int { return f.turn.N }

// Turn turns a vector.
func (f *Frame) Turn(v []float32) { f.turn.Apply(v, slices.Clone(v)) }

func product(a, b []float32) (sum float64) {
	for i, x := range a {
		sum += float64(x) * float64(b[i])
	}
	return sum
}

// turnFirst turns what the first layer of a network expects of every field.
func turnFirst(weight []float32, by matrix.Square) {
	before := slices.Clone(weight)
	for at := 0; at < len(weight); at += by.N {
		by.Apply(weight[at:at+by.N], before[at:at+by.N])
	}
}
