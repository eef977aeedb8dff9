package budget

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/shard"
)

// vectors is a table of embeddings and first-order weights. They are stored by transform coding: a row is turned so that
// its first components matter most, and it keeps as many of them, with as many bits, as it is worth.
type vectors struct {
	*sensitivity
	sample []sampled
	frames []*frame
}

// sampled is a row that stands for some of its class.
type sampled struct {
	row []float32
	*class
}

// sampledRows is how many rows of each class the forms are fitted on.
const sampledRows = 256

// copies is how many rows it stands for.
func (s sampled) copies() float64 { return max(1, s.rows/sampledRows) }

func (m *full) newVectors(ctx context.Context, table int) (*vectors, error) {
	of := &m.Plan.Tables[table]
	v, shared := &vectors{sensitivity: newSensitivity(of.Width)}, sharedKeys(m.Plan, table)
	rows, err := pull(ctx, m.Rows, table, of.Width, shared)
	if err != nil {
		return nil, err
	}
	v.absent = make([]float32, of.Width)
	for row := range slices.Chunk(rows, of.Width) {
		kernel.Axpy(1/float32(len(shared)), row, v.absent)
	}
	all, err := m.summary(ctx, table)
	if err != nil {
		return nil, err
	}
	for class, s := range all.Strata {
		v.count(class, float64(s.Rows), all.frequency(class))
	}
	return v, m.scanKeys(ctx, table, all.least(sampledRows), func(_ shard.Key, row []float32, frequency float32) {
		v.sample = append(v.sample, sampled{slices.Clone(row), v.classes[octave(frequency)]})
	})
}

// frame is a system of coordinates for rows.
type frame struct {
	// into has a row for each component, and basis leads back. Both are nil where the components are the weights themselves.
	into, basis [][]float32
	// scales are the curvatures along the components.
	scales []float64
	// sample has the components of the sampled rows.
	sample [][]float32
}

func (f *frame) components(dst, row []float32) []float32 {
	dst = append(dst[:0], row...)
	for i, axis := range f.into {
		dst[i] = kernel.Dot(axis, row)
	}
	return dst
}

// prepare implements coder. A small table does not pay for a basis, so both frames are tried.
func (v *vectors) prepare() {
	v.frames = []*frame{{scales: v.diagonal}}
	if v.curvature.N > 1 {
		v.frames = append(v.frames, v.principal())
	}
	for _, f := range v.frames {
		for _, s := range v.sample {
			f.sample = append(f.sample, f.components(nil, s.row))
		}
	}
}

// principal returns the frame in which errors cost the same in all directions, and the rows vary most along the first.
func (v *vectors) principal() *frame {
	n := v.curvature.N
	curvatures, axes := matrix.Eigen(v.curvature)
	spread, white := matrix.NewSquare(n), make([]float32, n)
	for _, s := range v.sample {
		axes.Apply(white, s.row)
		for i, c := range curvatures {
			white[i] *= float32(math.Sqrt(c))
		}
		spread.AddOuter(s.copies()*s.weight, white, white)
	}
	_, turns := matrix.Eigen(spread)
	f := &frame{scales: slices.Repeat([]float64{1}, n)}
	for k := range n {
		into, basis := make([]float32, n), make([]float32, n)
		for j := range n {
			var there, back float64
			for i, c := range curvatures {
				x := turns.Row(k)[i] * axes.Row(i)[j]
				there, back = there+float64(x*math.Sqrt(c)), back+x/math.Sqrt(c)
			}
			into[j], basis[j] = float32(there), significant(float32(back), bf16Bits)
		}
		f.into, f.basis = append(f.into, into), append(f.basis, basis)
	}
	return f
}

// plan implements coder.
func (v *vectors) plan(price float64) *plan {
	plans, _ := eachTable(len(v.frames), func(i int) (*plan, error) { return v.fitForms(v.frames[i], price), nil }) // which cannot fail
	return slices.MinFunc(plans, func(a, b *plan) int { return cmp.Compare(a.cost(price), b.cost(price)) })
}
