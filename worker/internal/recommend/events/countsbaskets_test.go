package events

import (
	"math"
	"slices"
	"testing"
)

// Item 0 was chosen once with item 1 alone, and once with items 2 to 5. A pair counts 1 over the square root of the number of
// other items in its basket.
func TestAPairCountsLessInALargeBasket(t *testing.T) {
	var chosen []weighed
	for at, basket := range [][]int32{{0, 1}, {0, 2, 3, 4, 5}} {
		for _, item := range basket {
			chosen = append(chosen, weighed{Event{Time: int64(at), Item: item}, 1})
		}
	}
	c := &Counted{Items: make([]Item, 6)}
	if err := c.findCompanions(t.Context(), appendBaskets(nil, chosen), slices.Repeat([]bool{true}, len(c.Items))); err != nil {
		t.Fatal(err)
	}
	shares := make([]float64, len(c.Items))
	for _, companion := range c.Items[0].Companions {
		shares[companion.Item] = float64(companion.Share)
	}
	if ratio := shares[1] / shares[2]; !(math.Abs(ratio-2) < 1e-6) {
		t.Errorf("the companion from the basket of two counts %v times as much as one from the basket of five, want 2", ratio)
	}
}
