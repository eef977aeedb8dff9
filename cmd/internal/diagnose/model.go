// Package diagnose examines data and trained models: which fields predict the label, which fields, embedding dimensions
// and layers a model needs, and whether the weights of two models can be averaged. Findings come with advice.
package diagnose

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Model is a trained model to look into.
type Model struct{ probe.Model }

// Open prepares a model and the job in it.
func Open(a *artifact.Artifact, j *job.Job) (*Model, error) {
	m, err := probe.Open(a, j)
	if err != nil {
		return nil, err
	}
	return &Model{*m}, nil
}

// Use is the analysis of one model: how much it depends on each field, embedding dimension and layer.
type Use struct {
	Job       string `json:"job"`
	StateHash string `json:"state_hash"`
	// What follows up to Fields needs records.
	Records int64        `json:"records,omitempty"`
	Total   int64        `json:"total_records,omitempty"`
	Score   *probe.Score `json:"score,omitempty"`
	// Fields are those of the model; without records, its tables.
	Fields []FieldUse `json:"fields"`
	Layers []LayerUse `json:"layers,omitempty"`
}

// FieldUse is the analysis of one field.
type FieldUse struct {
	Name string `json:"name"`
	// Dimensions is nil where the field has no embedding.
	Dimensions *Dimensions `json:"dimensions,omitempty"`
	// Shuffled is the permutation importance: the change of the metrics when the field's values are shuffled.
	Shuffled *Change `json:"shuffled,omitempty"`
	Advice   string  `json:"advice,omitempty"`
}

// LayerUse is the change of the metrics when a layer is skipped.
type LayerUse struct {
	Name string `json:"name"`
	// Skipped is nil where the layer cannot be left out, as its output is not as wide as its input.
	Skipped *Change `json:"skipped,omitempty"`
	Advice  string  `json:"advice,omitempty"`
}

// Use looks into a model; records may be nil.
func (m *Model) Use(ctx context.Context, records *probe.Records) (*Use, error) {
	u := &Use{Job: m.Artifact.Manifest.Name, StateHash: m.Artifact.Manifest.StateHash}
	if records == nil {
		tables, err := m.tables(ctx)
		u.Fields = tables
		return u, err
	}
	if _, err := records.Labels(); err != nil {
		return nil, err
	}
	u.Records, u.Total = records.N, records.Total
	var err error
	if u.Score, err = probe.ScoreOf(ctx, m.Job, m.Rows, m.Dense, records.Pieces); err != nil {
		return nil, err
	}
	fields := m.Job.Spec.Data.ResolvedFields()
	u.Fields, err = probe.Importances(ctx, &m.Model, m.Rows, len(fields), 1,
		func(f int) []*dataset.Batch { return records.Shuffled(fields, f) },
		func(f int, after *probe.Score) FieldUse {
			return FieldUse{Name: fields[f].Name, Shuffled: new(changeOf(after, u.Score))}
		})
	if err != nil {
		return nil, err
	}
	var spreads []*spread
	for f := range fields {
		s, err := m.spread(ctx, records, f)
		if err != nil {
			return nil, err
		}
		if spreads = append(spreads, s); s != nil {
			u.Fields[f].Dimensions = s.dimensions(m.width(f))
		}
	}
	if u.Layers, err = m.layers(ctx, records, u.Score); err != nil {
		return nil, err
	}
	return u, m.advise(ctx, u, records, spreads)
}

// spread sums the embeddings of a field, weighted by how often they are read; nil: it has none.
func (m *Model) spread(ctx context.Context, records *probe.Records, field int) (*spread, error) {
	column := slices.IndexFunc(m.Plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	if column < 0 || len(m.Plan.Fields[field]) == 0 {
		return nil, nil
	}
	width := m.Plan.Columns[column].Width
	s, reads := newSpread(width), records.Reads(field)
	vectors, err := m.Vectors(ctx, field, column, reads)
	if err != nil {
		return nil, err
	}
	for i, r := range reads {
		s.add(float64(r.Times), vectors[i*width:(i+1)*width])
	}
	return s, nil
}

// width is that of a field's vectors, which may be narrower than the model's.
func (m *Model) width(field int) int {
	most := 0
	for _, part := range m.Plan.Fields[field] {
		for c, p := range part.Pieces {
			if m.Plan.Columns[c].Name == model.Embedding {
				most = max(most, p.At+p.Width)
			}
		}
	}
	return most
}

// tables says which dimensions the rows of every table use, all alike.
func (m *Model) tables(ctx context.Context) (all []FieldUse, err error) {
	for t, of := range m.Artifact.Manifest.Tables {
		at, width := trained.VectorIn(of.Schema)
		if width == 0 {
			continue
		}
		s, every, next := newSpread(width), max(1, int(of.Rows/probe.MostRead)), 0
		err := m.Artifact.Scan(ctx, t, func(keys []shard.Key, weights []float32) error {
			row := of.Schema.Width()
			for i := range keys {
				if next++; next%every == 0 {
					s.add(1, weights[i*row+at:i*row+at+width])
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		all = append(all, FieldUse{Name: of.Schema.Name, Dimensions: s.dimensions(width)})
	}
	return all, nil
}
