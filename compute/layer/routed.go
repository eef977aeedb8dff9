package layer

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/random"
)

// The units of a routed layer are cut into RoutedGroups groups. Every sample uses the first sharedGroups, and
// chosenGroups of the others: half of the units.
const (
	RoutedGroups = 16
	sharedGroups = 6
	chosenGroups = 2
	activeGroups = sharedGroups + chosenGroups
	// closed is the score of a group that is not used: the softmax makes it 0.
	closed = -1e30
)

// Routed is a Tower whose hidden dimensions are partly shared and partly routed by sample, a reconstruction from the
// abstract of MoHD (Chen et al. 2024, arXiv:2412.05644). Of every layer, with h its output in a Tower:
//
//	s = R x + b                                 a score for every group of units
//	y = h * activeGroups * softmax(s)[group]    over the shared groups and the best others; 0 for the rest
//
// The factor is the paper's activation scaling; fusing the groups is left to the next layer. All units are computed:
// products of half of them, others for every sample, would not be faster on a CPU.
type Routed struct{ layers []routedLayer }

type routedLayer struct {
	units  *Tower
	router Linear
	// at is where the layer's tensors begin: those of the router, then those of the units.
	at int

	h, y          []float32 // [n, width], before and behind the gates
	gates, dGates []float32 // [n, RoutedGroups], the softmax
	dx, dRouter   []float32 // [n, in]
}

// NewRouted makes the layers for inputs of the given width.
func NewRouted(in int, hidden []int, dropout float32, batchNorm bool) *Routed {
	r, at := &Routed{}, 0
	for _, width := range hidden {
		units := NewTower(in, []int{width}, dropout, batchNorm)
		r.layers = append(r.layers, routedLayer{units: units, router: Linear{In: in, Out: RoutedGroups}, at: at})
		in, at = width, at+ofLinear+units.MLP.perHidden
	}
	return r
}

// FixStatistics is that of MLP.
func (r *Routed) FixStatistics() {
	for _, l := range r.layers {
		l.units.FixStatistics()
	}
}

// Width is that of the last layer.
func (r *Routed) Width() int { return r.layers[len(r.layers)-1].units.Width() }

// UseBF16 is that of MLP for the last layer only: behind a rounded one, a router would choose other groups.
func (r *Routed) UseBF16() { r.layers[len(r.layers)-1].units.UseBF16() }

// Params lists the tensors in the order Forward and Backward take them.
func (r *Routed) Params(prefix string) (params []Param) {
	for i := range r.layers {
		l, name := &r.layers[i], fmt.Sprintf("%s.%d", prefix, i)
		params = append(params, LinearParams(name+".router", l.router.In, RoutedGroups)...)
		for _, p := range l.units.Params("") {
			p.Name = name + ".units" + strings.TrimPrefix(p.Name, ".0")
			params = append(params, p)
		}
	}
	return params
}

// Forward is that of Tower.
func (r *Routed) Forward(p [][]float32, x []float32, n int, train bool, stream uint64) []float32 {
	for i := range r.layers {
		l := &r.layers[i]
		l.route(p[l.at:], x, n)
		l.h = l.units.Forward(p[l.at+ofLinear:], x, n, train, random.Stream(stream, random.Dropout, uint64(i), 0, 0))
		l.y = append(l.y[:0], l.h...)
		for g, gate := range l.gates {
			kernel.Scale(activeGroups*gate, l.group(l.y, g))
		}
		x = l.y
	}
	return x
}

// route sets the gates. Groups with equal scores are used alike.
func (l *routedLayer) route(p [][]float32, x []float32, n int) {
	l.gates = Grow(l.gates, n*RoutedGroups)
	l.router.Forward(l.gates, x, p[0], p[1], n)
	for i := range n {
		// Closing a group takes none of the best from those that the next ones are compared with.
		scores := l.gates[i*RoutedGroups+sharedGroups : (i+1)*RoutedGroups]
		for g, own := range scores {
			better := 0
			for _, s := range scores {
				if s > own {
					better++
				}
			}
			if better >= chosenGroups {
				scores[g] = closed
			}
		}
	}
	kernel.SoftmaxRows(l.gates, RoutedGroups)
}

// group returns the units of v [n, width] that belong to a gate, by its place among those of all samples.
func (l *routedLayer) group(v []float32, gate int) []float32 {
	width := l.units.Width()
	return v[gate*width/RoutedGroups : (gate+1)*width/RoutedGroups]
}

// Backward is that of Tower. The choice of groups has no gradient.
func (r *Routed) Backward(p, dp [][]float32, dx, dy []float32, share float32) {
	for i := len(r.layers) - 1; i >= 0; i-- {
		l := &r.layers[i]
		l.dGates = Grow(l.dGates, len(l.gates))
		for g, gate := range l.gates {
			l.dGates[g] = activeGroups * kernel.Dot(l.group(dy, g), l.group(l.h, g))
			kernel.Scale(activeGroups*gate, l.group(dy, g))
		}
		kernel.SoftmaxRowsGrad(l.dGates, l.gates, RoutedGroups)
		l.dx, l.dRouter = Grow(l.dx, len(l.router.x)), Grow(l.dRouter, len(l.router.x))
		l.router.Backward(l.dRouter, dp[l.at], dp[l.at+1], l.dGates, p[l.at])
		l.units.Backward(p[l.at+ofLinear:], dp[l.at+ofLinear:], l.dx, dy, share)
		kernel.Add(l.dx, l.dRouter)
		dy = l.dx
	}
	copy(dx, dy)
}

// Graph describes Forward.
func (r *Routed) Graph(g *onnx.Graph, p []onnx.Value, x onnx.Value) onnx.Value {
	rivals := make([]float32, RoutedGroups*RoutedGroups) // 1 for two groups that are not shared
	for i := range rivals {
		if min(i/RoutedGroups, i%RoutedGroups) >= sharedGroups {
			rivals[i] = 1
		}
	}
	for i := range r.layers {
		l := &r.layers[i]
		scores := l.router.Graph(g, x, p[l.at], p[l.at+1])
		beaten := g.Do("Greater", g.Reshape(scores, -1, 1, RoutedGroups), g.Reshape(scores, -1, RoutedGroups, 1))
		better := g.Sum(g.Do("Where", beaten, onnx.Numbers(g, rivals, RoutedGroups, RoutedGroups), g.Scalar(0)), 2)
		scores = g.Do("Where", g.Do("Greater", g.Scalar(chosenGroups), better), scores, g.Scalar(closed))
		gates := g.Do("Mul", g.With("Softmax", onnx.Attrs{"axis": -1}, scores), g.Scalar(activeGroups))
		groups := make([]int, l.units.Width())
		for unit := range groups {
			groups[unit] = ((unit+1)*RoutedGroups - 1) / len(groups)
		}
		x = g.Do("Mul", l.units.Graph(g, p[l.at+ofLinear:], x), g.Pick(gates, 1, groups))
	}
	return x
}
