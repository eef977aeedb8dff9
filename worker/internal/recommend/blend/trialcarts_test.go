package blend

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// The items of a cart are never listed, so a trial could not find a held-out item that is in its own cart.
func TestACartHasOnlyTheOtherItemsOfTheBasket(t *testing.T) {
	const heldOut, companion, later, notInCatalog = 0, 1, 2, 3
	newest := []events.Event{{Time: 5, Item: heldOut}, {Time: 5, Item: companion}, {Time: 6, Item: later}, {Time: 5, Item: notInCatalog}}
	a := &asking{Blender: &Blender{places: []int32{0, 1, 2, -1}, counts: &events.Counts{}}}
	for user := range uint64(20) { // the user decides the size of the cart
		q := &question{user: user, choice: newest[:1]}
		if cart := a.cartOf(q, newest, []float32{1}); !slices.Equal(cart, []int32{companion}) {
			t.Fatalf("user %d has the cart %v, want only item %d", user, cart, companion)
		}
	}
}
