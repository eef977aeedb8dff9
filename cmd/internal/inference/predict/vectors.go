package predict

import (
	"bufio"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Vectors are the embeddings that a model has learned for values of one field.
type Vectors struct {
	model  *export.Artifact
	plan   embedding.Plan // of this field alone
	column int            // the embedding's
	width  int            // of a vector
	source job.Data
	field  string
	data   *dataset.Set

	// turn, if any, is applied to every vector.
	turn  func(vector []float32)
	reads string // the field's column

	// Formulas watches the values that are written as CSV.
	Formulas Formulas

	// Known values were written, Unknown ones left out: the model has no row of them.
	Known, Unknown int64
}

// NewVectors opens the files of d, which need only the column of the field.
func NewVectors(ctx context.Context, of *export.Artifact, j *job.Job, d job.Data, field string, log *slog.Logger) (*Vectors, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	fields := j.Spec.Data.ResolvedFields()
	at := slices.IndexFunc(fields, func(f job.Field) bool { return f.Name == field })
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

// Turn makes Write write vectors that turn was applied to, which are as wide as the model has them.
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
	w, err := newVectorWriter(to, format, v.field, v.width, &v.Formulas)
	if err != nil {
		return err
	}
	width := v.plan.Columns[v.column].Width
	err = v.each(ctx, func(b *dataset.Batch, ids []string) error {
		vectors, known, err := v.gather(ctx, b)
		if err != nil {
			return err
		}
		for i, has := range known {
			if !has {
				v.Unknown++
				continue
			}
			v.Known++
			vector := vectors[i*width:][:v.width]
			if v.turn != nil {
				v.turn(vector)
			}
			if err := w.Add(ids[i], vector); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(w.Close(), to.Flush())
}

// WriteGone writes, as CSV, the values that an earlier model knows and this one does not, once each:
// their rows have left. It returns their number.
func (v *Vectors) WriteGone(ctx context.Context, to *bufio.Writer, before *Vectors) (int, error) {
	w := csv.NewWriter(to)
	if err := w.Write([]string{v.field}); err != nil {
		return 0, err
	}
	gone := map[string]bool{}
	err := v.each(ctx, func(b *dataset.Batch, ids []string) error {
		_, had, err := before.gather(ctx, b)
		if err != nil {
			return err
		}
		_, has, err := v.gather(ctx, b)
		if err != nil {
			return err
		}
		for i, id := range ids {
			if had[i] && !has[i] && !gone[id] {
				gone[id] = true
				if err := w.Write([]string{v.Formulas.cell(id)}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	w.Flush()
	return len(gone), errors.Join(err, w.Error(), to.Flush())
}

// each calls f for all records, some at a time, with the texts of their values.
func (v *Vectors) each(ctx context.Context, f func(b *dataset.Batch, ids []string) error) error {
	next, stop := iter.Pull2(dataset.Texts(ctx, v.source, []string{v.reads}))
	defer stop()
	records, _ := v.data.Split("test") // OpenScoring has opened it
	var b dataset.Batch
	var ids []string
	for lo := int64(0); lo < records.Rows(); lo += job.EvaluationBlockRows {
		if err := records.Read(ctx, &b, lo, min(lo+job.EvaluationBlockRows, records.Rows())); err != nil {
			return err
		}
		ids = ids[:0]
		for range b.N {
			text, err, ok := next()
			if err != nil || !ok {
				return errors.Join(err, ctx.Err())
			}
			ids = append(ids, text[0])
		}
		if err := f(&b, ids); err != nil {
			return err
		}
	}
	return nil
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

// vectorWriter writes an id with its vector.
type vectorWriter interface {
	Add(id string, vector []float32) error
	Close() error
}

func newVectorWriter(to *bufio.Writer, format, id string, width int, formulas *Formulas) (vectorWriter, error) {
	switch format {
	case "arrow":
		return export.NewVectors(to, id, width)
	case "json":
		return jsonVectors{json.NewEncoder(to), id}, nil
	}
	w := csvVectors{csv.NewWriter(to), formulas}
	header := []string{id}
	for i := range width {
		header = append(header, "v"+strconv.Itoa(i))
	}
	return w, w.Write(header)
}

// keptVectors is an Arrow file with a vector for every record. It takes the ids from the data, so that they keep their type.
type keptVectors struct {
	file *export.Vectors
	ids  *dataset.Copier
}

func newKeptVectors(ctx context.Context, to *bufio.Writer, d job.Data, id string, width int) (w keptVectors, err error) {
	if w.ids, err = dataset.NewCopier(ctx, d, []string{id}); err != nil {
		return w, err
	}
	if w.file, err = export.NewTypedVectors(to, w.ids.Fields[0], width); err != nil {
		w.ids.Close()
	}
	return w, err
}

func (w keptVectors) Add(_ string, vector []float32) error {
	if _, err := w.ids.Next(w.file.IDs()); err != nil {
		return err
	}
	return w.file.AddVector(vector)
}

func (w keptVectors) Close() error {
	w.ids.Close()
	return w.file.Close()
}

// csvVectors has a column for every dimension.
type csvVectors struct {
	*csv.Writer
	formulas *Formulas
}

func (w csvVectors) Add(id string, vector []float32) error {
	row := []string{w.formulas.cell(id)}
	for _, x := range vector {
		row = append(row, strconv.FormatFloat(float64(x), 'g', -1, 32))
	}
	return w.Write(row)
}

func (w csvVectors) Close() error {
	w.Flush()
	return w.Error()
}

// jsonVectors has an object on every line.
type jsonVectors struct {
	*json.Encoder
	field string
}

func (w jsonVectors) Add(id string, vector []float32) error {
	return w.Encode(map[string]any{w.field: id, "vector": vector})
}

func (jsonVectors) Close() error { return nil }
