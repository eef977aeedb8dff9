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
	// products is the sum of the outer products of the rows [x, g, 1]. One matrix product costs far less than five narrow ones.
	products []float32
	// These are parts of it, which complete fills in: the sums of the vectors, and of their outer products.
	x, g, xx, gg, gx []float32
}

// add takes n vectors that are a stride apart. It returns its scratch memory for the next call.
func (m *moments) add(x, g []float32, n, stride int, rows []float32) []float32 {
	if m.n += float32(n); n == 0 || m.dim == 0 {
		return rows
	}
	width := 2*m.dim + 1
	rows = resized(rows, n*width)
	for i := range n {
		row := rows[i*width:][:width]
		copy(row[:m.dim], x[i*stride:])
		copy(row[m.dim:2*m.dim], g[i*stride:])
		row[2*m.dim] = 1
	}
	gemm.Gemm(true, false, width, width, n, rows, width, rows, width, m.products, width, true)
	return rows
}

// complete follows the last add.
func (m *moments) complete() {
	d := m.dim
	block := func(row, rows, column int) (part []float32) {
		for i := range rows {
			part = append(part, m.products[(row+i)*(2*d+1)+column:][:d]...)
		}
		return part
	}
	m.x, m.g = block(2*d, 1, 0), block(2*d, 1, d)
	m.xx, m.gg, m.gx = block(0, d, 0), block(d, d, d), block(d, d, 0)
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
			tables[i] = append(tables[i], &moments{dim: of.Columns[c].Width, products: make([]float32, (2*of.Columns[c].Width+1)*(2*of.Columns[c].Width+1))})
		}
	}
	copies := make([]*Net, min(threads(), len(t.exams)))
	for i := range copies {
		copies[i] = n.borrow()
		defer n.giveBack(copies[i])
	}
	scratch := make([][]float32, len(tables))
	// The threads first take a batch each, and then a table each, whose sums follow the order of the batches.
	for batches := range slices.Chunk(t.exams, len(copies)) {
		sideBySide(len(batches), func(i int) {
			b := batches[i]
			_, gradient := t.labelled(b, copies[i].forward(b))
			kernel.Scale(float32(float64(b.N)/max(b.weight(), tiny)), gradient)
			copies[i].backward(b, gradient)
		})
		sideBySide(len(tables), func(table int) {
			for i := 0; i < len(batches) && tables[table] != nil; i++ {
				scratch[table] = copies[i].addMoments(tables[table], table, scratch[table])
			}
		})
	}
	for _, b := range t.exams {
		total += float64(t.unit * float64(b.N))
	}
	for _, m := range slices.Concat(tables...) {
		m.complete()
	}
	return tables, total
}

// addMoments adds what the last batch has read from a table to the moments of its columns. It returns its scratch memory.
func (n *Net) addMoments(columns []*moments, table int, scratch []float32) []float32 {
	histories, pooled := model.Histories(n.network)
	add := func(field, column, matrix, at, fields int) {
		parts, width := n.Plan.Fields[field], n.Plan.Columns[column].Width
		if x := n.columns[matrix]; len(parts) > 0 && parts[0].Table == table && len(x) > 0 {
			scratch = columns[column].add(x[at*width:], n.dColumns[matrix][at*width:], len(x)/fields/width, fields*width, scratch)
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
	return scratch
}

// embeddingColumn is -1 for a model without embeddings.
func (n *Net) embeddingColumn() int {
	return slices.IndexFunc(n.Plan.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
}
