package diagnose

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/matrix"
	"github.com/fathom-train/fathom/ps/artifact"
)

// unitsMax is the width up to which hidden units are paired: it takes its third power of steps.
const unitsMax = 2048

// mlp names the tensors of an MLP by their place.
type mlp struct {
	dense  [][]float32
	shapes map[string][]int
	at     map[string]int
}

func newMLP(tensors []artifact.Tensor, dense [][]float32) *mlp {
	n := &mlp{dense: dense, shapes: map[string][]int{}, at: map[string]int{}}
	for i, t := range tensors {
		n.shapes[t.Name], n.at[t.Name] = t.Shape, i
	}
	return n
}

// hidden lists the hidden layers whose units may change places.
func (n *mlp) hidden() (layers []string) {
	for i := 0; ; i++ {
		layer := fmt.Sprintf("mlp.%d", i)
		shape := n.shapes[layer+".weight"]
		if shape == nil || n.shapes[next(layer)+".weight"] == nil {
			return layers
		}
		if shape[0] <= unitsMax {
			layers = append(layers, layer)
		}
	}
}

// own are the tensors with an element, or a row, for every unit of a layer.
func (n *mlp) own(layer string) (all [][]float32) {
	for _, name := range []string{".weight", ".bias", ".bn.weight", ".bn.bias", ".bn.running_mean", ".bn.running_var"} {
		if i, ok := n.at[layer+name]; ok {
			all = append(all, n.dense[i])
		}
	}
	return all
}

// permute puts the unit at places[i] of a layer into place i, which changes nothing of what the network says.
func (n *mlp) permute(layer string, places []int) {
	for _, t := range n.own(layer) {
		reorder(t, places, len(t)/len(places))
	}
	out := next(layer) + ".weight"
	to, width := n.dense[n.at[out]], n.shapes[out][0]
	turned := columns(to, len(places))
	reorder(turned, places, width)
	copy(to, columns(turned, width))
}

// match gives the hidden units of b the places of those of a that they are most like, by the weights to and from them:
// the order of units means nothing (Git Re-Basin, Ainsworth et al., 2023). The tensors of b are changed.
func match(a, b *mlp) {
	layers := a.hidden()
	const sweeps = 20
	for range sweeps {
		still := true
		for _, layer := range layers {
			units := a.shapes[layer+".weight"][0]
			likeness := matrix.NewSquare(units)
			others := b.own(layer)
			for i, t := range a.own(layer)[:2] { // weight and bias
				multiply(likeness, t, others[i], len(t)/units)
			}
			out := next(layer) + ".weight"
			multiply(likeness, columns(a.dense[a.at[out]], units), columns(b.dense[b.at[out]], units), a.shapes[out][0])
			places := matrix.Pairing(likeness)
			if slices.IsSorted(places) {
				continue
			}
			still = false
			b.permute(layer, places)
		}
		if still {
			return
		}
	}
}

// multiply adds the products of all rows of a with all rows of b.
func multiply(sum matrix.Square, a, b []float32, width int) {
	for i := range sum.N {
		row, x := sum.Row(i), a[i*width:(i+1)*width]
		for j := range row {
			s := float32(0)
			for k, y := range b[j*width : (j+1)*width] {
				s += float32(x[k] * y)
			}
			row[j] += float64(s)
		}
	}
}

// columns returns a matrix of so many columns column by column.
func columns(m []float32, n int) []float32 {
	rows := len(m) / n
	t := make([]float32, len(m))
	for i := range rows {
		for j := range n {
			t[j*rows+i] = m[i*n+j]
		}
	}
	return t
}

// reorder puts the row at places[i] into place i.
func reorder(m []float32, places []int, width int) {
	before := slices.Clone(m)
	for i, from := range places {
		copy(m[i*width:(i+1)*width], before[from*width:(from+1)*width])
	}
}
