package distill

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// mappedWidthMax bounds the rows that get a map, which costs their width squared.
const mappedWidthMax = 260

// Supernet returns the full model with a map behind each table that can become narrower. It has the same outputs.
//
// A field that only fully connected layers read can be rotated by itself. Fields that are multiplied with each other need one
// rotation for all, and some networks allow none. Rather than knowing every block, it tries a rotation and compares the outputs.
func (t *Teacher) Supernet() (*Net, error) {
	n, err := Whole(t.Job, t.Dense)
	if err != nil {
		return nil, err
	}
	fields := t.Job.Spec.Data.ResolvedFields()
	special := func(f int) bool {
		return len(t.Plan.Fields[f]) != 1 || len(t.Plan.Fields[f][0].Dims) > 0 || fields[f].Vectors != nil || t.unseen[f]
	}
	for i, of := range t.Plan.Tables {
		if of.Width <= mappedWidthMax && cmp.Or(of.Precision, embedding.F32) == embedding.F32 && !slices.ContainsFunc(of.Fields, special) {
			n.Maps[i] = identity(of.Width)
		}
	}
	if n, err = n.withoutScales(); err != nil {
		return nil, err
	}
	c := n.embeddingColumn()
	if c < 0 {
		return n, nil
	}
	all, _ := t.importance(n)
	axes := model.NestedAxes(n.network)
	try := func(tolerance float64, tables ...int) bool {
		var of []*moments
		for _, i := range tables {
			of = append(of, all[i][c])
		}
		before := n.Shape
		n.rotate(axes, tables, principal(of))
		if _, divergence := t.examine(n, t.lessons[:1]); divergence < tolerance {
			return true
		}
		n.Shape = before
		return false
	}
	var together []int
	for i := range all {
		if all[i] != nil && all[i][c].dim == n.Plan.Columns[c].Width && !try(1e-10*t.loss, i) {
			together = append(together, i)
		}
	}
	if len(together) > 1 {
		try(1e-6*t.unit, together...)
	}
	return n, nil
}

// principal returns a rotation whose first rows span the directions that matter most. They are those of the leading eigenvectors
// of the curvature times the covariance, and orthogonal iteration finds them.
func principal(of []*moments) []float32 {
	d := of[0].dim
	product, covariance := make([]float32, d*d), make([]float32, d*d)
	for _, m := range of {
		for i := range covariance {
			covariance[i] = m.covariance(i/d, i%d)
		}
		gemm.Gemm(false, false, d, d, d, covariance, d, m.gg, d, product, d, true)
	}
	kernel.Scale(1/max(slices.Max(product), -slices.Min(product), tiny), product)
	kernel.Axpy(1e-3, identity(d), product) // so that it has full rank
	q, next := identity(d), make([]float32, d*d)
	for range 40 {
		gemm.Gemm(false, false, d, d, d, q, d, product, d, next, d, false)
		q, next = next, q
		for i := range d {
			row := q[i*d:][:d]
			for k := range 2 * i { // the second pass removes the rounding errors of the first
				earlier := q[k%i*d:][:d]
				kernel.Axpy(-kernel.Dot(row, earlier), earlier, row)
			}
			kernel.Scale(1/sqrt(kernel.SumSquares(row)), row)
		}
	}
	return q
}

// rotate turns the embeddings of some tables, and the weights that read them or are added to them. It copies what it changes.
func (n *Net) rotate(axes model.Axes, tables []int, q []float32) {
	c, fields := n.embeddingColumn(), n.Job.Spec.Data.ResolvedFields()
	d, begins := n.Plan.Columns[c].Width, map[string]bool{}
	// turn multiplies d positions from one on by q, along an axis of a tensor [outer, size, inner].
	turn := func(x []float32, first, size, inner int) {
		v := make([]float32, d)
		for line := range len(x) / size {
			at := x[(line/inner*size+first)*inner+line%inner:]
			for k := range v {
				v[k] = at[k*inner]
			}
			for k := range v {
				at[k*inner] = kernel.Dot(q[k*d:][:d], v)
			}
		}
	}
	n.Dense, n.Maps = cloned(n.Dense), cloned(n.Maps)
	for _, i := range tables {
		of := &n.Plan.Tables[i]
		turn(n.Maps[i], n.Plan.Fields[of.Fields[0]][0].Pieces[c].Off, of.Width, 1)
		for _, f := range of.Fields {
			begins[model.Embedding+" "+fields[f].Name+"/0"] = true
		}
	}
	summed := len(tables) > 1 || len(n.Plan.Tables) == 1
	for i, p := range n.network.Params() {
		for axis, size := range p.Shape {
			for at, name := range axes.Of(p.Name, axis) {
				if at+d <= size && (begins[name] || summed && strings.HasPrefix(name, "sum ") && strings.HasSuffix(name, "/0")) {
					turn(n.Dense[i], at, size, model.Param{Shape: p.Shape[axis+1:]}.Size())
				}
			}
		}
	}
}
