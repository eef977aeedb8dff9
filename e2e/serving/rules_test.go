//go:build linux

package serving

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

func numbers(items []string) (all []int) {
	for _, item := range items {
		n, _ := strconv.Atoi(item[1:]) // the shop has no other ids
		all = append(all, n)
	}
	return all
}

func count(items []string, test func(item int) bool) int {
	return len(slices.DeleteFunc(numbers(items), func(item int) bool { return !test(item) }))
}

func TestRulesOfAList(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	log := append(shopEvents(1, 3000, 0, 30), event{"u3", "p60", "dislike", shopStart + 29*day}, event{"u3", "p61", "purchase", shopStart + 29*day})
	shop := newShop(t, log)
	shop.train("run", 0)
	impressions := "item,label\n"
	for i := range 3000 {
		impressions += fmt.Sprintf("p%d,%t\n", i%shopItems, i%4 == 0)
	}
	writeText(t, shop.at("ranker.csv"), impressions)
	cli(t, 0, "run", shop.at("ranker.csv"), "--workdir", shop.at("ranker"), "--page=off", "--set=spec.train.epochs=1", "--type=item=categorical")
	s := serve(t, "--model", shop.at("run"), "--model", "ranker="+shop.at("ranker"), "--catalog", shop.at("items.csv"))

	for _, ranker := range []wish{nil, {"model": "ranker", "candidates": 20}} {
		list := func(w wish) []string {
			w["user"], w["rank"] = "u3", ranker
			return s.list(w)
		}
		filter := wish{"price": []string{">= 10", "< 20.5"}, "brand": "!= b0", "aisle": []string{"a3", "a4", "a5"}}
		passes := func(i int) bool { return i%50 >= 10 && i%50 < 20 && i%7 != 0 && i/20 >= 3 && i/20 <= 5 && i != 60 }
		if got := list(wish{"filter": filter, "k": 20}); count(got, passes) != len(got) || len(got) != 16 {
			t.Errorf("ranker %v: the filter gives %v", ranker, got)
		}
		if got := list(wish{"boost": []wish{{"filter": wish{"aisle": "a9"}, "by": 1e6}}}); count(got, func(i int) bool { return i/20 == 9 }) != 10 {
			t.Errorf("ranker %v: the boost gives %v", ranker, got)
		}
		var pages []string
		for offset := 0; offset < 70; offset += 7 {
			page := list(wish{"k": 7, "offset": offset, "limit": wish{"brand": 2}, "explore": 1})
			for brand := range 7 {
				if count(page, func(i int) bool { return i%7 == brand }) > 2 || len(page) != 7 || offset == 0 && numbers(page)[6] < 15 {
					t.Errorf("ranker %v: the page at %d is %v", ranker, offset, page)
				}
			}
			pages = append(pages, page...)
		}
		if len(slices.Compact(slices.Sorted(slices.Values(pages)))) != 70 || slices.Contains(pages, "p60") || count(pages, func(i int) bool { return i >= shopItems }) == 0 {
			t.Errorf("ranker %v: the pages overlap, have a disliked item, or no new one: %v", ranker, pages)
		}
	}

	all, unbought := s.list(wish{"user": "u3", "k": 300, "seen": "allow"}), s.list(wish{"user": "u3", "k": 300, "seen": []string{"purchase"}})
	for _, e := range log {
		if e.User == "u3" && e.Action == "purchase" {
			all = slices.DeleteFunc(all, func(item string) bool { return item == e.Item })
		}
	}
	if !slices.Equal(all, unbought) || slices.Contains(all, "p61") || len(all) < shopItems {
		t.Errorf("without the purchases, the list is %v, want %v", unbought, all)
	}
	if got := s.list(wish{"item": []string{"p1", "p101"}, "user": "u3", "k": 20}); count(got, func(i int) bool { return i/20 == 0 || i/20 == 5 }) < 12 || slices.Contains(got, "p1") {
		t.Errorf("a cart with items of two aisles is like %v", got)
	}
	for want, w := range map[string]wish{
		"no number":   {"filter": wish{"price": "< cheap"}},
		"no numbers":  {"filter": wish{"brand": "< 3"}},
		"view":        {"seen": "bought"},
		"a factor":    {"boost": []wish{{"filter": wish{"brand": "b1"}}}},
		"at least 1":  {"limit": wish{"brand": 0}},
		"has no item": {"item": "p999"},
	} {
		if _, _, err := s.tryList(w); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want an error with %q", w, err, want)
		}
	}

	best := s.list(wish{"user": "u3"})[0]
	similar := s.list(wish{"item": best})
	writeCatalog(t, shop.at("items.csv"), best)
	s.until("the item is sold out", func() bool { return !slices.Contains(s.list(wish{"user": "u3"}), best) })
	if got := s.list(wish{"item": best}); !slices.Equal(got, similar) {
		t.Errorf("a sold-out item is like %v, and was like %v", got, similar)
	}
	before := s.list(wish{"user": "u3"})
	writeText(t, shop.at("items.csv"), "item,aisle,brand,price\np1,a0,b0,1\np1,a0,b0,1\n")
	s.until("it tells of the bad catalog", func() bool { return s.shows(s.http+"/v1/models", "list each item once") })
	if got := s.list(wish{"user": "u3"}); !slices.Equal(got, before) {
		t.Errorf("a bad catalog changes the list from %v to %v", before, got)
	}
}
