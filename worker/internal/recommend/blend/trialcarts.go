package blend

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

const (
	// cartsMax bounds the carts of a trial.
	cartsMax = 2000
	// A cart has 1, 2, 4 or more items, in so many sizes, as far as its basket has them.
	cartSizes = 6
)

// newestEvents returns the held-out events of the sample's users. It returns none for a folder of release 0.4, which cannot be replayed.
func (t *Trial) newestEvents(ctx context.Context, c *events.Counts) (map[uint64][]events.Event, error) {
	if c.Span == nil {
		return nil, nil
	}
	users := map[uint64]bool{}
	for _, step := range t.steps {
		for i := range step.Len() {
			users[step.User(i)] = true
		}
	}
	return t.folder.NewestOf(ctx, c, users)
}

// askCarts asks again for at most n of the step's questions, now with other items of their baskets as a cart.
func (a *asking) askCarts(asked []question, newest map[uint64][]events.Event, n int) (carts []question) {
	for _, q := range asked {
		if q.Cart = a.cartOf(&q, newest[q.user], a.weights); len(q.Cart) > 0 {
			carts = append(carts, q)
		}
	}
	if all := len(carts); all > n {
		for i := range n {
			carts[i] = carts[i*all/n]
		}
		carts = carts[:n]
	}
	for i := range carts {
		a.fillCart(&carts[i])
	}
	a.searchAgain(carts)
	for i := range carts {
		a.answer(&carts[i], nil)
	}
	return carts
}

// cartOf draws other items that the user has chosen at the same time as that of a question. It leaves out those that the
// catalog lacks, which have no vector.
func (a *asking) cartOf(q *question, newest []events.Event, weights []float32) []int32 {
	var others []int32
	if !a.counts.Span.Timed() { // all of a user's items are one basket
		others = slices.DeleteFunc(slices.Clone(q.History), func(n int32) bool { return a.Place(n) < 0 })
	}
	for _, e := range newest {
		together := slices.ContainsFunc(q.choice, func(own events.Event) bool { return own.Time == e.Time })
		if together && weights[e.Action] > 0 && e.Item != q.choice[0].Item && a.Place(e.Item) >= 0 {
			others = append(others, e.Item)
		}
	}
	slices.Sort(others)
	others = slices.Compact(others)
	seed := random.Word(q.user, uint64(q.choice[0].Item))
	cart := make([]int32, min(len(others), 1<<(seed%cartSizes)))
	for i := range cart {
		cart[i] = others[random.Permute(seed, uint64(len(others)), uint64(i))]
	}
	return cart
}

// fillCart gives both queries of a question its cart, whose own items are never listed.
func (a *asking) fillCart(q *question) {
	var vectors [][]float32
	inCart := make(map[int]bool, len(q.Cart))
	for _, n := range q.Cart {
		vectors = append(vectors, a.index.Vector(a.Place(n)))
		inCart[a.Place(n)] = true
	}
	allows := q.Allows
	q.CartVector = Direction(vectors)
	q.Allows = func(place int) bool { return !inCart[place] && allows(place) }
	q.guest.Cart, q.guest.CartVector = q.Cart, q.CartVector
	q.guest.Allows = func(place int) bool { return !inCart[place] }
}

// withoutUsers returns the questions as guests would ask them.
func withoutUsers(all []question) []question {
	all = slices.Clone(all)
	for i := range all {
		all[i].Query, all[i].candidates = all[i].guest, all[i].ofGuest
	}
	return all
}
