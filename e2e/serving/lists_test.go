//go:build linux

package serving

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// orders draws so many from a day on. Each has one of the first 40 items, and mostly also the item that is shift places later.
func orders(n, from, shift int) (all []event) {
	r := rand.New(rand.NewPCG(uint64(from), 1))
	for i := range n {
		user, item, at := fmt.Sprint("u", r.IntN(1000)), r.IntN(40), shopStart+int64(from)*day+int64(i)*day/50
		all = append(all, event{user, fmt.Sprint("p", item), "purchase", at})
		if r.IntN(3) > 0 {
			all = append(all, event{user, fmt.Sprint("p", item+shift), "purchase", at})
		}
	}
	return all
}

func TestACartGetsTheItemsOfItsBaskets(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, orders(1500, 0, 100))
	said := shop.train("run", 0, "--set=spec.train.epochs=1")
	if c := shop.result("run").Recommender.Carts; c == nil || c.Recall.Alone < 0.9 || c.LiveRecall.Alone < 0.9 || c.Recall.Popularity > 0.4 || !strings.Contains(said, "cart, live") {
		t.Errorf("the report on carts is %+v: %s", c, said)
	}
	writeEvents(t, shop.at("later.csv"), orders(400, 30, 150))
	shop.train("next", 0, "--from="+shop.at("run"), "--set=spec.data.train="+shop.at("later.csv"), "--fail-on-gate=false") // the towers only guess on these orders
	for model, shifts := range map[string][]int{"run": {100}, "next": {100, 150}} {
		s := serve(t, "--model", shop.at(model))
		for _, user := range []any{nil, "u1", "stranger"} {
			found := 0
			for item := range 40 {
				list := s.list(wish{"item": []string{fmt.Sprint("p", item)}, "user": user, "k": 3})
				if !slices.ContainsFunc(shifts, func(shift int) bool { return !slices.Contains(list, fmt.Sprint("p", item+shift)) }) {
					found++
				}
			}
			if found < 35 {
				t.Errorf("%s gives user %v the companions of %d of 40 items", model, user, found)
			}
		}
		if list := s.list(wish{"item": "p210"}); len(list) != 10 {
			t.Errorf("%s gives an item without baskets the list %v", model, list)
		}
	}
}

// readings draws those of so many new users, each of whom reads four items. The most popular item is first, and a reader
// tends to stay with one of ten topics.
func readings(users, from, first int) (all []event) {
	r := rand.New(rand.NewPCG(uint64(from), 1))
	for user := from; user < from+users; user++ {
		var read []int
		for len(read) < 4 {
			item := (first + int(shopItems*r.Float64()*r.Float64()*r.Float64()*r.Float64())) % shopItems
			strays := len(read) > 0 && item%10 != read[len(read)-1]%10
			if slices.Contains(read, item) || strays && r.IntN(6) > 0 {
				continue
			}
			all = append(all, event{fmt.Sprint("u", user), fmt.Sprint("p", item), []string{"view", "purchase"}[user%2], shopStart + int64(8*user+2*len(read))})
			read = append(read, item)
		}
	}
	return all
}

func TestKnownUsersFollowWhatRises(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const before, since, asked = 3000, 1500, 400
	shop := newShop(t, readings(before, 0, 0))
	shop.train("run", 0, "--set=spec.train.epochs=1")
	s := serve(t, "--model", shop.at("run"), "--events", shop.at("live"))
	s.send(false, readings(since, before, 105)...)
	var known, guests float64
	for visit := range slices.Chunk(readings(asked, before+since, 105), 4) {
		s.send(false, visit[:3]...)
		if slices.Contains(s.list(wish{"user": visit[3].User}), visit[3].Item) {
			known++
		}
		if slices.Contains(s.list(wish{"user": "guest", "exclude": []string{visit[0].Item, visit[1].Item, visit[2].Item}}), visit[3].Item) {
			guests++
		}
	}
	t.Logf("the recall is %.3f for known users, and %.3f for the same users as guests", known/asked, guests/asked)
	if known/asked < guests/asked-0.03 || guests/asked < 0.1 {
		t.Error("known users should get lists as good as those of guests")
	}
}
