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
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Vectors are the embeddings that a model has learned for values of one field.
type Vectors struct {
	model  *artifact.Artifact
	plan   embedding.Plan // of this field alone
	column int            // the embedding's
	dims   []int          // the places of that column that are written
	source job.Data
	field  string
	data   *dataset.Set

	// turn, if any, is applied to every vector.
	turn  func(vector []float32)
	reads string // the field's column

	// Formulas escapes the values that are written as CSV.
	Formulas Formulas

	// Rare is the name under which Write first writes the vector of the values without a row, or empty.
	Rare string

	// Known counts the values that were written, and Unknown the records whose value has no row.
	Known, Unknown int64
	// Gone counts the values that WriteGone has written.
	Gone int64

	// distinctMax bounds the distinct values that the model knows, and atOnce how many of them are remembered.
	distinctMax, atOnce int64
}

// valuesAtOnce take about 200 MB.
const valuesAtOnce = 1 << 23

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
	v := &Vectors{model: of, plan: *plan.Only(at), source: d, field: field, reads: fields[at].Column, dims: plan.Dimensions(at), atOnce: valuesAtOnce}
	v.column = slices.IndexFunc(plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	if len(v.dims) == 0 {
		return nil, fmt.Errorf("field %s has no embedding in this model: its dimension is 0", field)
	}
	if own := fields[at].Vectors; own != nil {
		v.dims = v.dims[:min(len(v.dims), own.Width)] // as long as they came in: the embedding may be wider
	}
	d.Fields, d.Dense = fields[at:at+1], nil
	d.Fields[0].ScoringValue = "" // every value has its own embedding
	if v.data, err = dataset.OpenScoring(ctx, d, "test", log); err != nil {
		return nil, err
	}
	records, _ := v.data.Split("test") // OpenScoring has opened it
	v.distinctMax = records.Rows()
	if f := d.Fields[0]; f.Type == "categorical" && f.Separator == "" && !v.hashed() { // else many texts may read one row
		v.distinctMax = min(v.distinctMax, of.Manifest.Tables[plan.Fields[at][0].Table].Rows)
	}
	return v, nil
}

// hashed reports whether the values of the field share rows.
func (v *Vectors) hashed() bool { return v.plan.Fields[0][0].Key.Buckets > 0 }

// Turn makes Write write vectors that turn was applied to, which are as wide as the model has them. Several goroutines
// call it at once.
func (v *Vectors) Turn(width int, turn func(vector []float32)) error {
	if own := v.plan.Columns[v.column].Width; width != own {
		return fmt.Errorf("the vectors of field %s have %d dimensions, those in common have %d", v.field, own, width)
	}
	v.dims = make([]int, width)
	for i := range v.dims {
		v.dims[i] = i
	}
	v.turn = turn
	return nil
}

// Close closes the data.
func (v *Vectors) Close() error { return v.data.Close() }

// Write writes every value that the model knows once, with its vector.
func (v *Vectors) Write(ctx context.Context, to *bufio.Writer, format string) error {
	w := &vectorFile{to: to, format: format, id: v.field, formulas: v.Formulas}
	if err := w.begin(len(v.dims)); err != nil {
		return err
	}
	if v.Rare != "" {
		if err := v.writeRare(ctx, w); err != nil {
			return err
		}
	}
	var unknown atomic.Int64
	width := v.plan.Columns[v.column].Width
	err := v.distinct(ctx, func(ctx context.Context, c *embedded, choose func(int) bool) error {
		vectors, known, err := v.gather(ctx, &c.Batch)
		if err != nil {
			return err
		}
		for i, has := range known {
			if !has && c.firstPass {
				unknown.Add(1)
			}
			if has && choose(i) {
				if err := w.add(&c.output, c.values[i], v.written(vectors[i*width:][:width])); err != nil {
					return err
				}
			}
		}
		return nil
	}, func(c *embedded, i int) error {
		if v.Known++; c.chosen[i] == v.Rare && v.Rare != "" {
			return fault.Input(fmt.Errorf("--rare %s: the field has such a value: choose another name", v.Rare))
		}
		return w.writeOne(&c.output, i)
	})
	if v.Unknown = unknown.Load(); err != nil {
		return err
	}
	return w.close()
}

// written turns an embedding into the vector that is written, in place.
func (v *Vectors) written(vector []float32) []float32 {
	if v.turn != nil {
		v.turn(vector)
	}
	for i, at := range v.dims {
		vector[i] = vector[at]
	}
	return vector[:len(v.dims)]
}

// writeRare writes what the model reads for a key without a row. The short keys of a compact model match some keys by chance,
// so it tries several.
func (v *Vectors) writeRare(ctx context.Context, w *vectorFile) error {
	b := dataset.Batch{N: 64, Fields: 1, Offsets: []int32{0}}
	for i := range b.N {
		b.Keys, b.Weights, b.Offsets = append(b.Keys, shard.Key(random.Mix(uint64(i+1)))), append(b.Weights, 1), append(b.Offsets, int32(i+1))
	}
	vectors, known, err := v.gather(ctx, &b)
	if err != nil {
		return err
	}
	at, width := slices.Index(known, false), v.plan.Columns[v.column].Width
	if at < 0 || v.hashed() {
		return fault.Input(fmt.Errorf("--rare: field %s is hashed, so its rare values share no single row", v.field))
	}
	var o output
	if err := w.add(&o, v.Rare, v.written(vectors[at*width:][:width])); err != nil {
		return err
	}
	return w.write(&o)
}

// WriteGone writes, as CSV, the values that an earlier model knows and this one does not, once each:
// their rows have left.
func (v *Vectors) WriteGone(ctx context.Context, to *bufio.Writer, before *Vectors) error {
	w := csv.NewWriter(to)
	if err := w.Write([]string{v.Formulas.cell(v.field)}); err != nil {
		return err
	}
	v.distinctMax = before.distinctMax
	err := v.distinct(ctx, func(ctx context.Context, c *embedded, choose func(int) bool) error {
		_, had, err := before.gather(ctx, &c.Batch)
		if err != nil {
			return err
		}
		_, has, err := v.gather(ctx, &c.Batch)
		for i := range has {
			if had[i] && !has[i] {
				choose(i)
			}
		}
		return err
	}, func(c *embedded, i int) error {
		v.Gone++
		return w.Write([]string{v.Formulas.cell(c.chosen[i])})
	})
	w.Flush()
	return errors.Join(err, w.Error(), to.Flush())
}

// distinct calls take once for each distinct value that work chooses, with its place among the chosen ones of its piece. choose
// takes the place of a record, and reports whether it has added the value to those. The values come in the order of the files,
// unless there may be more than atOnce. The files are then read several times, each time for a part of the values.
func (v *Vectors) distinct(ctx context.Context, work func(context.Context, *embedded, func(int) bool) error, take func(*embedded, int) error) error {
	passes, hash := uint64(max(1, (v.distinctMax+v.atOnce-1)/v.atOnce)), shard.NewHasher(v.field)
	for pass := range passes {
		taken := map[shard.Key]struct{}{}
		err := v.each(ctx, func(ctx context.Context, c *embedded) error {
			c.firstPass = pass == 0
			inPiece := map[shard.Key]bool{} // repeated values are not worth formatting
			return work(ctx, c, func(i int) bool {
				key := hash.Bytes([]byte(c.values[i]))
				if uint64(key)%passes != pass || inPiece[key] {
					return false
				}
				inPiece[key] = true
				c.chosen, c.keys = append(c.chosen, c.values[i]), append(c.keys, key)
				return true
			})
		}, func(c *embedded) error {
			for i, key := range c.keys {
				if _, repeated := taken[key]; repeated {
					continue
				}
				taken[key] = struct{}{}
				if err := take(c, i); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// embedded is some records on their way from the files to the output.
type embedded struct {
	dataset.Batch
	// values are the texts of the records, chosen those that may be written, and keys their hashes.
	values, chosen []string
	keys           []shard.Key
	firstPass      bool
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
		c.values, c.chosen, c.keys = c.values[:0], c.chosen[:0], c.keys[:0]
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
