package distill

import (
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// moments sums up the vectors x that the network reads from one column of a table, and the gradients g of the loss by them.
type moments struct {
	dim int
	n   float32
	// xx, gg and gx are sums of outer products.
	x, g, xx, gg, gx []float32
}

func newMoments(dim int) *moments {
	zeros := func(n int) []float32 { return make([]float32, n) }
	return &moments{dim: dim, x: zeros(dim), g: zeros(dim), xx: zeros(dim * dim), gg: zeros(dim * dim), gx: zeros(dim * dim)}
}

// add takes n vectors that are a stride apart.
func (m *moments) add(x, g []float32, n, stride int) {
	if m.n += float32(n); n == 0 || m.dim == 0 {
		return
	}
	ones := slices.Repeat([]float32{1}, n)
	gemm.Gemm(false, false, 1, m.dim, n, ones, n, x, stride, m.x, m.dim, true)
	gemm.Gemm(false, false, 1, m.dim, n, ones, n, g, stride, m.g, m.dim, true)
	gemm.Gemm(true, false, m.dim, m.dim, n, x, stride, x, stride, m.xx, m.dim, true)
	gemm.Gemm(true, false, m.dim, m.dim, n, g, stride, g, stride, m.gg, m.dim, true)
	gemm.Gemm(true, false, m.dim, m.dim, n, g, stride, x, stride, m.gx, m.dim, true)
}

// covariance is that of two numbers of x.
func (m *moments) covariance(i, j int) float32 {
	return (m.xx[i*m.dim+j] - m.x[i]*m.x[j]/max(1, m.n)) / max(1, m.n)
}

// loss estimates how much the sum of the losses rises if the numbers from one on are replaced by their means. The second-order
// term is the divergence, and the first-order term is what the labels add.
func (m *moments) loss(first int, trust float64) (sum float64) {
	for i := first; i < m.dim; i++ {
		sum -= float64(trust * float64(m.gx[i*m.dim+i]-m.g[i]*m.x[i]/max(1, m.n)))
		for j := first; j < m.dim; j++ {
			sum += float64(m.gg[i*m.dim+j] * m.covariance(i, j) / 2)
		}
	}
	return sum
}

// importance returns the moments of each column of each table that has a map, and the sum of the losses that they refer to.
func (t *Teacher) importance(n *Net) (tables [][]*moments, total float64) {
	tables = make([][]*moments, len(n.Plan.Tables))
	for i, of := range n.Plan.Tables {
		for c := 0; c < len(of.Columns) && len(n.Maps[i]) > 0; c++ {
			tables[i] = append(tables[i], newMoments(of.Columns[c].Width))
		}
	}
	histories, pooled := model.Histories(n.network)
	for _, b := range t.exams {
		_, gradient := t.labelled(b, n.forward(b))
		kernel.Scale(float32(float64(b.N)/max(b.weight(), tiny)), gradient)
		n.backward(b, gradient)
		add := func(field, column, matrix, at, fields int) {
			parts, width := n.Plan.Fields[field], n.Plan.Columns[column].Width
			if x := n.columns[matrix]; len(parts) > 0 && tables[parts[0].Table] != nil && len(x) > 0 {
				tables[parts[0].Table][column].add(x[at*width:], n.dColumns[matrix][at*width:], len(x)/fields/width, fields*width)
			}
		}
		for f := range n.Plan.Fields {
			for c := 0; c < len(n.Plan.Columns) && pooled[f]; c++ {
				add(f, c, c, f, len(pooled))
			}
		}
		for h, of := range histories {
			for at, f := range of.Fields {
				add(f, n.embeddingColumn(), len(n.Plan.Columns)+h, at, len(of.Fields))
			}
		}
		total += float64(t.unit * float64(b.N))
	}
	return tables, total
}

// embeddingColumn is -1 for a model without embeddings.
func (n *Net) embeddingColumn() int {
	return slices.IndexFunc(n.Plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
}
