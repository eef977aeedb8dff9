package quantize

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// Form is how the embeddings of a field are stored after rounding.
type Form struct {
	// Field is empty for all fields.
	Field string
	// Precision is embedding.None where only the rows of the head stay.
	Precision string
	// Scales are those that all rows share; empty: every row has its own.
	Scales []float32
	// Head is the precision of the second rows that the values with the keys Frequent get, ascending: they hold what
	// rounding takes from their first ones. Empty: there are none. Only for a Group that Splits.
	Head     string
	Frequent []shard.Key
}

// Round writes a model to dir with its embeddings in other forms.
func Round(ctx context.Context, from *artifact.Artifact, j *job.Job, forms []Form, dir string) (*artifact.Manifest, error) {
	rounded, err := InForms(j, forms)
	if err != nil {
		return nil, err
	}
	about := from.Manifest.About
	about.Job = rounded.JSON()
	if about.Precision, err = trained.PrecisionOf(rounded); err != nil {
		return nil, err
	}
	src, err := newSplit(from, j, rounded, forms)
	if err != nil {
		return nil, err
	}
	if about.Precision != from.Manifest.Precision || src.changes { // another model, which has no scores yet
		about.StateHash, about.Scores, about.MeasuredScores = roundedHash(about, forms), []checkpoint.Score{}, nil
	}
	return trained.WriteAs(ctx, dir, about, src, j, rounded)
}

// roundedHash follows from all that makes a rounded model out of the one before.
func roundedHash(about artifact.About, forms []Form) string {
	text := []byte(about.StateHash + " " + about.Precision)
	for _, f := range forms {
		if f.Head != "" || f.Precision == embedding.None {
			text = fmt.Appendf(text, " %q %s %d ", f.Field, f.Precision, len(f.Frequent))
		}
		for _, k := range f.Frequent {
			text = binary.LittleEndian.AppendUint64(text, uint64(k))
		}
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// InForms returns the job of the model that Round writes. Later forms count.
func InForms(j *job.Job, forms []Form) (*job.Job, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	next := *j
	e := &next.Spec.Embedding
	e.Fields = slices.Clone(e.Fields)
	for _, f := range forms {
		var head *embedding.Head
		if f.Head != "" {
			head = &embedding.Head{Precision: f.Head, Width: plan.Tables[groupOf(j, plan, f.Field).Tables[0]].EmbeddingWidth()}
		}
		if f.Field != "" {
			own := fieldOf(e, f.Field)
			if own.Precision, own.Scales = f.Precision, f.Scales; f.Precision == embedding.None {
				*own = embedding.Field{Name: f.Field, Method: embedding.None}
			}
			if head != nil {
				own.Head = head
			}
			continue
		}
		if head != nil {
			e.Head = head
		}
		if f.Precision == embedding.None {
			withoutEmbeddings(e, j)
			continue
		}
		e.Precision, e.Scales = f.Precision, f.Scales
		for i := range e.Fields {
			e.Fields[i].Precision, e.Fields[i].Scales = "", nil
		}
	}
	return &next, next.Validate()
}

// fieldOf returns the settings of a field, which it adds if need be.
func fieldOf(e *embedding.Spec, name string) *embedding.Field {
	i := slices.IndexFunc(e.Fields, func(f embedding.Field) bool { return f.Name == name })
	if i < 0 {
		i, e.Fields = len(e.Fields), append(e.Fields, embedding.Field{Name: name})
	}
	return &e.Fields[i]
}

// withoutEmbeddings leaves all fields their first-order weights only.
func withoutEmbeddings(e *embedding.Spec, j *job.Job) {
	e.Fields = nil
	for _, f := range j.Spec.Data.ResolvedFields() {
		if f.Share == "" {
			e.Fields = append(e.Fields, embedding.Field{Name: f.Name, Method: embedding.None})
		}
	}
}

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
