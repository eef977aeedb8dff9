package blend

import (
	"math"

	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// unorderedEvents is how many items of a history bring their neighbors, which bounds the cost of a list.
const unorderedEvents = 200

// tallyUnordered is tally for a log without a time. All items of a history count alike.
// The second sum trusts an item by the square root of its users, as the cosine of two items' users does.
func (b *Blender) tallyUnordered(t *tallies, history []int32) (scale [2]float32) {
	for _, n := range history {
		if place := b.places[n]; place >= 0 {
			t.of(place).own = [4]float32{1, 1, 1, 1}
		}
	}
	for _, n := range events.Last(history, unorderedEvents) {
		trust := float32(math.Sqrt(float64(b.stored(n)[ofTotal])))
		for other := range b.counts.Neighbors(n) {
			if place := b.places[other.Item]; place >= 0 {
				to := &t.of(place).neighbors
				to[0] += other.Share
				to[1] += float32(trust * other.Share)
			}
		}
		scale[0]++
		scale[1] += trust
	}
	return scale
}
