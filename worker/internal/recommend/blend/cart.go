package blend

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// UserShare is the weight of the user's vector beside that of a cart, where the towers alone find its items.
const UserShare = 0.5

// fromCompanions is how many candidates the companions of a cart give at least.
const fromCompanions = 60

// Direction returns the mean direction of some vectors of length 1, or nil for none.
func Direction(vectors [][]float32) []float32 {
	if len(vectors) == 0 {
		return nil
	}
	mean := slices.Clone(vectors[0])
	for _, vector := range vectors[1:] {
		for d, x := range vector {
			mean[d] += x
		}
	}
	if len(vectors) > 1 {
		kernel.Scale(1/float32(math.Sqrt(float64(kernel.SumSquares(mean))+1e-20)), mean)
	}
	return mean
}

// Accompanies reports whether any item of a cart has been in a basket with another one. Otherwise the log does not tell what
// goes with the cart, and the nearest vectors are the best answer.
func (b *Blender) Accompanies(cart []int32) bool {
	return slices.ContainsFunc(cart, func(n int32) bool {
		for range b.counts.Companions(n) {
			return true
		}
		return false
	})
}

// cartTally is what a cart says of an item: the sum and the largest of its shares as a companion, and their sum as a neighbor.
type cartTally struct{ companions, closest, neighbors float32 }

// tallyCart adds up a cart, and returns the k allowed items with the highest shares.
func (b *Blender) tallyCart(t *tallies, cart []int32, k int, allows func(place int) bool) []int32 {
	for _, n := range cart {
		for other := range b.counts.Companions(n) {
			if place := b.places[other.Item]; place >= 0 {
				to := &t.of(place).cart
				to.companions += other.Share
				to.closest = max(to.closest, other.Share)
			}
		}
		for other := range b.counts.Neighbors(n) {
			if place := b.places[other.Item]; place >= 0 {
				t.of(place).cart.neighbors += other.Share
			}
		}
	}
	var places []int32
	for _, x := range t.all[1:] {
		if x.cart != (cartTally{}) && allows(int(x.place)) {
			places = append(places, x.place)
		}
	}
	return events.Best(places, k, func(place int32) float32 { return t.of(place).cart.companions + t.of(place).cart.neighbors })
}

// put writes the inputs that stand for a cart with so many items.
func (c cartTally) put(x *Weights, items int) {
	x[companions] = quickLog(1 + 1000*c.companions/float32(items))
	x[closestCompanion] = quickLog(1 + float32(1000*c.closest))
	x[cartNeighbors] = quickLog(1 + 1000*c.neighbors/float32(items))
}
