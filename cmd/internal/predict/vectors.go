package predict

import (
	"bufio"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Vectors are the embeddings that a model has learned for values of one field.
type Vectors struct {
	model  *artifact.Artifact
	plan   embedding.Plan // of this field alone
	column int            // the embedding's
	width  int            // of a vector
	source job.Data
	field  string
	data   *dataset.Set

	// turn, if any, is applied to every vector.
	turn  func(vector []float32)
	reads string // the field's column

	// Formulas escapes the values that are written as CSV.
	Formulas Formulas

	// Known values were written, Unknown ones left out: the model has no row of them.
	Known, Unknown int64
}

// NewVectors opens the files of d, which need only the column of the field.
func NewVectors(ctx context.Context, of *artifact.Artifact, j *job.Job, d job.Data, field string, log *slog.Logger) (*Vectors, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	fields := j.Spec.Data.ResolvedFields()
	at := slices.IndexFunc(fields, func(f job.Field) bool { return f.Name == field })
	if e := j.Spec.Data.Events; at < 0 && e != nil && field == e.User {
		return nil, errors.New("the model describes users by their histories, so their vectors are those of --tower user")
	}
	if at < 0 {
		var names []string
		for _, f := range fields {
			names = append(names, f.Name)
		}
		return nil, fmt.Errorf("the model has no field %q: it has %v", field, names)
	}
	if fields[at].Statistic != "" {
		return nil, fmt.Errorf("field %s is a statistic, so its values have no embeddings of their own", field)
	}
	if fields[at].Crossed() {
		return nil, fmt.Errorf("field %s is a cross, which has no column of values to list: choose one of %v", field, fields[at].Cross)
	}
	v := &Vectors{model: of, plan: *plan.Only(at), source: d, field: field, reads: fields[at].Column}
	v.column = slices.IndexFunc(plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	if v.column < 0 || len(plan.Fields[at]) == 0 {
		return nil, fmt.Errorf("field %s has no embedding in this model", field)
	}
	v.width = plan.Columns[v.column].Width
	if own := fields[at].Vectors; own != nil {
		v.width = own.Width // as long as they came in: the embedding may be wider
	}
	d.Fields, d.Dense = fields[at:at+1], nil
	d.Fields[0].ScoringValue = "" // every value has its own embedding
	if v.data, err = dataset.OpenScoring(ctx, d, "test", log); err != nil {
		return nil, err
	}
	return v, nil
}

// Turn makes Write write vectors that turn was applied to, which are as wide as the model has them. Several goroutines
// call it at once.
func (v *Vectors) Turn(width int, turn func(vector []float32)) error {
	v.width = v.plan.Columns[v.column].Width
	if width != v.width {
		return fmt.Errorf("the vectors of field %s have %d dimensions, those in common have %d", v.field, v.width, width)
	}
	v.turn = turn
	return nil
}

// Close closes the data.
func (v *Vectors) Close() error { return v.data.Close() }

// Write writes a line or, as arrow, a row for every record whose value the model knows, in the order
// of the files.
func (v *Vectors) Write(ctx context.Context, to *bufio.Writer, format string) error {
	w := &vectorFile{to: to, format: format, id: v.field, formulas: v.Formulas}
	if err := w.begin(v.width); err != nil {
		return err
	}
	width := v.plan.Columns[v.column].Width
	err := v.each(ctx, func(ctx context.Context, c *embedded) error {
		vectors, known, err := v.gather(ctx, &c.Batch)
		if err != nil {
			return err
		}
		for i, has := range known {
			if !has {
				continue
			}
			c.found = append(c.found, c.values[i])
			vector := vectors[i*width:][:v.width]
			if v.turn != nil {
				v.turn(vector)
			}
			if err := w.add(&c.output, c.values[i], vector); err != nil {
				return err
			}
		}
		return nil
	}, func(c *embedded) error {
		v.Known += int64(len(c.found))
		v.Unknown += int64(c.N - len(c.found))
		return w.write(&c.output)
	})
	if err != nil {
		return err
	}
	return w.close()
}

// WriteGone writes, as CSV, the values that an earlier model knows and this one does not, once each:
// their rows have left. It returns their number.
func (v *Vectors) WriteGone(ctx context.Context, to *bufio.Writer, before *Vectors) (int, error) {
	w := csv.NewWriter(to)
	if err := w.Write([]string{v.Formulas.cell(v.field)}); err != nil {
		return 0, err
	}
	gone := map[string]bool{}
	err := v.each(ctx, func(ctx context.Context, c *embedded) error {
		_, had, err := before.gather(ctx, &c.Batch)
		if err != nil {
			return err
		}
		_, has, err := v.gather(ctx, &c.Batch)
		if err != nil {
			return err
		}
		for i, id := range c.values {
			if had[i] && !has[i] {
				c.found = append(c.found, id)
			}
		}
		return nil
	}, func(c *embedded) error {
		for _, id := range c.found {
			if gone[id] {
				continue
			}
			gone[id] = true
			if err := w.Write([]string{v.Formulas.cell(id)}); err != nil {
				return err
			}
		}
		return nil
	})
	w.Flush()
	return len(gone), errors.Join(err, w.Error(), to.Flush())
}

// embedded is some records on their way from the files to the output.
type embedded struct {
	dataset.Batch
	// values are the texts of the records, and found those that are to be written.
	values, found []string
	output
}

// embeddedRows is how many records are looked up at a time.
const embeddedRows = 8192

// each calls work side by side for all records, some at a time, and then take in their order.
func (v *Vectors) each(ctx context.Context, work func(context.Context, *embedded) error, take func(*embedded) error) error {
	next, stop := iter.Pull2(dataset.Texts(ctx, v.source, []string{v.reads}))
	defer stop()
	records, _ := v.data.Split("test") // OpenScoring has opened it
	return parallel.Ordered[embedded]{Threads: threads(), Read: func(i int, c *embedded) error {
		left := records.Rows() - int64(i)*embeddedRows
		if left <= 0 {
			return io.EOF
		}
		c.values, c.found = c.values[:0], c.found[:0]
		c.reset()
		for range min(left, embeddedRows) {
			text, err, ok := next()
			if err != nil || !ok {
				return cmp.Or(err, ctx.Err(), dataset.ErrChanged)
			}
			c.values = append(c.values, text[0])
		}
		return nil
	}, Work: func(ctx context.Context, _, i int, c *embedded) error {
		lo := int64(i) * embeddedRows
		if err := records.Read(ctx, &c.Batch, lo, lo+int64(len(c.values))); err != nil {
			return err
		}
		return work(ctx, c)
	}, Stages: []func(int, *embedded) error{func(_ int, c *embedded) error { return take(c) }}}.Run(ctx)
}

// gather returns the vectors [n, width] of a batch, and of which records the value has a row.
func (v *Vectors) gather(ctx context.Context, b *dataset.Batch) (vectors []float32, known []bool, err error) {
	samples := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
	samples, read, tables, err := probe.Occurrences(ctx, &v.plan, probe.NewRows(v.model, len(v.plan.Tables)), samples)
	if err != nil {
		return nil, nil, err
	}
	found := make([]bool, len(b.Keys))
	for at, keys := range read {
		if len(keys) != len(found)+len(v.plan.Tables[at].Common) { // the table has not one row for each value
			continue
		}
		different := slices.Compact(slices.Sorted(slices.Values(keys)))
		has, err := v.model.Has(at, different)
		if err != nil {
			return nil, nil, err
		}
		for o := range found {
			i, _ := slices.BinarySearch(different, keys[o])
			found[o] = found[o] || has[i]
		}
	}
	known = make([]bool, b.N)
	for i := range known {
		known[i] = slices.Contains(found[b.Offsets[i]:b.Offsets[i+1]], true)
	}
	return probe.Columns(&v.plan, samples, tables)[v.column], known, nil
}
