// Package synthetic generates labelled records from a planted model, the teacher. They are bit-identical on every
// machine, and are read as a source like any file.
package synthetic

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/bitutil"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// tileRows is how many rows are generated together, field by field, so that
// their sums stay in the first cache.
const tileRows = 256

// generator makes rows of synthetic data. It is for one goroutine.
type generator struct {
	t *Teacher
	// words is how many random words a row takes: two per numeric field (level,
	// place in the level), one per categorical field, one for the label.
	words uint64

	values [][]int32 // [field][row of the block]; -1 is missing
	labels []uint8
	probs  []float32

	linear, fm [tileRows]float64
	sums       []float64 // [tileRows, dim]
}

func newGenerator(t *Teacher) *generator {
	g := &generator{t: t, values: make([][]int32, len(t.fields)),
		labels: make([]uint8, source.BlockRows), probs: make([]float32, source.BlockRows), sums: make([]float64, tileRows*t.dim)}
	for i := range g.values {
		g.values[i] = make([]int32, source.BlockRows)
	}
	g.words = uint64(2*t.Conf.Numeric + t.Conf.Categorical + 1)
	return g
}

// block generates the first rows rows of a block of a split. Rows depend on
// (seed, split, block, day, row) alone.
func (g *generator) block(split int, number int64, rows int) {
	stream := random.Stream(g.t.Conf.Seed, random.Synth, uint64(split), uint64(number), uint64(g.t.Conf.Day))
	for lo := 0; lo < rows; lo += tileRows {
		n := min(tileRows, rows-lo)
		g.tile(stream, lo, n)
		for r := range n {
			p := kernel.Sigmoid(float32(clampLogit(g.t.bias + g.linear[r] + g.fm[r])))
			g.probs[lo+r] = p
			g.labels[lo+r] = 0
			if random.Unit(random.Word(stream, uint64(lo+r)*g.words+g.words-1)) < p {
				g.labels[lo+r] = 1
			}
		}
	}
}

// tile generates the values of the rows lo to lo+n of a stream and both parts
// of their logits.
func (g *generator) tile(stream uint64, lo, n int) {
	clear(g.linear[:])
	clear(g.fm[:])
	clear(g.sums)
	word := uint64(lo) * g.words
	for i := range g.t.fields {
		f := &g.t.fields[i]
		out := g.values[i][lo%source.BlockRows:][:n]
		for r := range out {
			id, at := int32(0), word+uint64(r)*g.words
			if f.tail != nil {
				out[r] = g.addTail(f, r, random.Word(stream, at))
				continue
			}
			if f.numeric {
				out[r], id = count(f.ids.draw(random.Word(stream, at)), random.Word(stream, at+1))
			} else {
				id = f.ids.draw(random.Word(stream, at))
				out[r] = f.valueOf(id)
			}
			if f.width > 0 && int(id) < len(f.linear) {
				g.linear[r] += float64(f.linear[id])
				g.interact(r, f.latent[int(id)*f.width:][:f.width])
			}
		}
		if word++; f.numeric {
			word++
		}
	}
	// sum_{f<g} <v_f, v_g> = (|sum_f v_f|^2 - sum_f |v_f|^2) / 2
	for r := range n {
		s := 0.0
		for _, v := range g.sums[r*g.t.dim:][:g.t.dim] {
			s += float64(v * v)
		}
		g.fm[r] = (s - g.fm[r]) / 2
	}
}

// addTail draws the value of a field with a long tail, and adds its weights to the row's sums.
func (g *generator) addTail(f *teacherField, r int, word uint64) (value int32) {
	var room [1 + teacherDimMax]float32
	weights := room[:1+f.width]
	value = f.tail.lookUp(f.tail.draw(word), weights)
	if f.width > 0 {
		g.linear[r] += float64(weights[0])
		g.interact(r, weights[1:])
	}
	return value
}

// interact adds an id's latent vector to the row's sums.
func (g *generator) interact(r int, latent []float32) {
	sums := g.sums[r*g.t.dim:][:len(latent)]
	squares := 0.0
	for d, v := range latent {
		sums[d] += float64(v)
		squares += float64(float64(v) * float64(v))
	}
	g.fm[r] += squares
}

// count returns a value of a level of a numeric field and its id.
func count(level int32, word uint64) (value, id int32) {
	if level == 0 {
		return -1, 0
	}
	width := uint64(1) << (level - 1)
	place, _ := bits.Mul64(word, width)
	value = int32(width - 1 + place)
	if int(value) < len(smallBuckets) {
		return value, 1 + int32(smallBuckets[value])
	}
	return value, 1 + int32(schema.Bucket(float64(value)))
}

// smallBuckets are the buckets of most counts.
var smallBuckets = func() (b [4096]uint8) {
	for x := range b {
		b[x] = uint8(schema.Bucket(float64(x)))
	}
	return b
}()

// Generated is the source of one split of synthetic data.
type Generated struct {
	teacher *Teacher
	split   int
	Rows    int64
	columns []int // the generator's field of each column of the schema
	Schema  *arrow.Schema
	pool    sync.Pool
}

// NewGenerated finds the columns of the schema among the generated ones.
func NewGenerated(t *Teacher, split int, s *schema.Schema) (*Generated, error) {
	g := &Generated{teacher: t, split: split, Rows: [...]int64{t.Conf.TrainRows, t.Conf.ValidRows, t.Conf.TestRows}[split]}
	g.pool.New = func() any { return newGenerator(t) }
	var names []string
	for _, f := range t.fields {
		names = append(names, f.name)
	}
	fields := []arrow.Field{{Name: s.Label, Type: arrow.PrimitiveTypes.Uint8}}
	for _, c := range s.Columns {
		i := slices.Index(names, c)
		if i < 0 {
			return nil, &fault.InputError{Msg: "data.fields: " + fault.Unknown("generated column", c, names)}
		}
		g.columns = append(g.columns, i)
		fields = append(fields, arrow.Field{Name: c, Type: arrow.PrimitiveTypes.Int32, Nullable: t.fields[i].numeric})
	}
	g.Schema = arrow.NewSchema(fields, nil)
	return g, nil
}

func (g *Generated) Name() string { return "synthetic " + schema.SplitNames[g.split] }

// Scan implements source.
func (g *Generated) Scan(context.Context) ([]*source.Unit, error) {
	var units []*source.Unit
	for int64(len(units))*source.BlockRows < g.Rows {
		units = append(units, source.Rows(g, g.Rows, len(units)))
	}
	return units, nil
}

// Load implements source.
func (g *Generated) Load(_ context.Context, u *source.Unit, consume func(*cells.Records) error) error {
	gen := g.pool.Get().(*generator)
	defer g.pool.Put(gen)
	gen.block(g.split, u.Lo/source.BlockRows, u.Records)
	n := u.Records
	label := array.NewData(arrow.PrimitiveTypes.Uint8, n, []*memory.Buffer{nil, memory.NewBufferBytes(gen.labels[:n])}, nil, 0, 0)
	columns := []arrow.Array{array.NewUint8Data(label)}
	for _, c := range g.columns {
		columns = append(columns, int32Column(gen.values[c][:n], g.teacher.fields[c].numeric))
	}
	rec := array.NewRecord(g.Schema, columns, int64(n))
	return consume(&cells.Records{Rec: rec, At: func(row, _ int) fault.InputError {
		return fault.InputError{File: fmt.Sprintf("%s: row %d", g.Name(), u.Lo+int64(row)+1)}
	}})
}

// int32Column wraps values as an Arrow column; -1 is null if nullable.
func int32Column(values []int32, nullable bool) arrow.Array {
	var valid *memory.Buffer
	nulls := 0
	if nullable {
		bitmap := make([]byte, bitutil.BytesForBits(int64(len(values))))
		for r, v := range values {
			if v >= 0 {
				bitmap[r/8] |= 1 << (r % 8)
			} else {
				nulls++
			}
		}
		valid = memory.NewBufferBytes(bitmap)
	}
	data := memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(values))
	return array.NewInt32Data(array.NewData(arrow.PrimitiveTypes.Int32, len(values), []*memory.Buffer{valid, data}, nil, nulls, 0))
}

// Width is that of the teacher's embeddings of a column.
func (t *Teacher) Width(column string) int {
	return t.fields[slices.IndexFunc(t.fields, func(f teacherField) bool { return f.name == column })].width
}

// AUC is that of the teacher's own probabilities on the test split.
func (t *Teacher) AUC() float64 {
	g := newGenerator(t)
	acc := new(eval.Accumulator)
	labels := make([]float32, source.BlockRows)
	for lo := int64(0); lo < t.Conf.TestRows; lo += source.BlockRows {
		n := int(min(source.BlockRows, t.Conf.TestRows-lo))
		g.block(2, lo/source.BlockRows, n)
		for r, l := range g.labels[:n] {
			labels[r] = float32(l)
		}
		acc.Add(g.probs[:n], labels[:n], nil)
	}
	return eval.Merge([]*eval.Accumulator{acc}).AUC
}
