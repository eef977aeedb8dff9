package quantize

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// split is an artifact.Source: a model in the tables of its rounded job, which may have heads and lack embeddings.
type split struct {
	artifact.Source
	from   *artifact.Artifact
	tables []derived
	// changes says that the tables are not those of the model before.
	changes bool
}

// derived is a table, and where its rows come from.
type derived struct {
	schema table.Schema
	from   int
	// head is the form that it is the head of, or nil.
	head *Form
}

func newSplit(from *artifact.Artifact, j, rounded *job.Job, forms []Form) (*split, error) {
	before, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	now, err := rounded.Embedding()
	if err != nil {
		return nil, err
	}
	s := &split{Source: artifact.FromArtifact(from), from: from}
	for id, t := range now.Tables {
		d := derived{from: slices.IndexFunc(before.Tables, func(o embedding.Table) bool { return o.Name == t.Name })}
		added := d.from < 0
		if added {
			d.from, s.changes = before.Fields[t.Fields[0]][0].Table, true
		}
		d.schema = from.Manifest.Tables[d.from].Schema
		d.schema.ID, d.schema.Name = uint16(id), t.Name
		d.schema.Columns = slices.DeleteFunc(slices.Clone(d.schema.Columns), func(c table.Column) bool {
			return !slices.Contains(t.Columns, model.Column{Name: c.Name, Width: c.Width})
		})
		if added && t.Head {
			i := slices.IndexFunc(forms, func(f Form) bool { return f.Head != "" && groupOf(j, before, f.Field).Tables[0] == d.from })
			d.head, d.schema.Closed = &forms[i], true
		}
		s.tables = append(s.tables, d)
	}
	for c := range now.Counters { // they stay as they are
		d := derived{from: len(before.Tables) + c}
		d.schema = from.Manifest.Tables[d.from].Schema
		d.schema.ID = uint16(len(s.tables))
		s.tables = append(s.tables, d)
	}
	s.changes = s.changes || len(now.Tables) != len(before.Tables)
	return s, nil
}

// Head implements artifact.Source.
func (s *split) Head(ctx context.Context) (artifact.Head, error) {
	h, err := s.Source.Head(ctx)
	h.Schema.Tables = nil
	for _, d := range s.tables {
		h.Schema.Tables = append(h.Schema.Tables, d.schema)
	}
	return h, err
}

// Read implements artifact.Source.
func (s *split) Read(ctx context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for i, d := range s.tables {
		of := s.from.Manifest.Tables[d.from].Schema
		err := s.from.Scan(ctx, d.from, func(keys []shard.Key, weights []float32) error {
			if d.head != nil || d.schema.Width() != of.Width() {
				keys, weights = d.rows(of, keys, weights)
			}
			return rows(i, keys, weights)
		})
		if err != nil {
			return err
		}
	}
	for id := range s.from.Manifest.Tensors {
		if err := dense(uint16(id), s.from.Dense(id)); err != nil {
			return err
		}
	}
	return nil
}

// rows makes those of a head, or those without their embeddings, out of rows of another table.
func (d derived) rows(of table.Schema, keys []shard.Key, weights []float32) (kept []shard.Key, values []float32) {
	at, width := trained.VectorIn(of)
	for i, k := range keys {
		row := weights[i*of.Width():][:of.Width()]
		if d.head == nil {
			kept, values = append(kept, k), append(append(values, row[:at]...), row[at+width:]...)
		} else if _, frequent := slices.BinarySearch(d.head.Frequent, k); frequent {
			kept, values = append(kept, k), d.head.AppendRest(values, row[at:at+width])
		}
	}
	return kept, values
}

// AppendRest appends what the first row of a value lacks of its embedding.
func (f *Form) AppendRest(dst, vector []float32) []float32 {
	dst = append(dst, vector...)
	if f.Precision == embedding.None {
		return dst
	}
	rest := dst[len(dst)-len(vector):]
	embedding.Round(embedding.WithScales(f.Precision, f.Scales), rest)
	for d, v := range vector {
		rest[d] = v - rest[d]
	}
	return dst
}
