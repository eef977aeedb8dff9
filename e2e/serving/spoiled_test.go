//go:build linux

package serving

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// nextDay replays events through a server, and returns the recall of the users' lists and of the list for guests.
func nextDay(s *server, events []event) (known, guests float64) {
	popular, lists := s.list(wish{"user": "guest"}), map[string][]string{}
	for _, e := range events {
		if lists[e.User] == nil {
			lists[e.User] = s.list(wish{"user": e.User})
		}
		if slices.Contains(lists[e.User], e.Item) {
			known++
		}
		if slices.Contains(popular, e.Item) {
			guests++
		}
	}
	return known / float64(len(events)), guests / float64(len(events))
}

// The bestsellers of the log's last season come only within its newest tenth.
func TestASpoiledLogGivesTheListsOfTheCleanOne(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	const days, events = 51.5, 6000
	clean, later := shopEvents(1, events, 0, days), shopEvents(2, 4000, days, days+1)
	moved := func(to func(r *rand.Rand, at int64) int64) []event {
		r, all := rand.New(rand.NewPCG(3, 3)), slices.Clone(clean)
		for _, i := range r.Perm(events)[:events/100] {
			all[i].Time = to(r, all[i].Time)
		}
		return all
	}
	added := func(n int, of func(i int) event) []event {
		all := slices.Clone(clean)
		for i := range n {
			all = append(all, of(i))
		}
		return all
	}
	measure := func(t *testing.T, log []event, notice string) (known, guests float64) {
		shop := newShop(t, log)
		if said := shop.train("run", 0); !strings.Contains(said, notice) {
			t.Errorf("the run does not say %q:\n%s", notice, said)
		}
		known, guests = nextDay(serve(t, "--model", shop.at("run")), later)
		// The report has 600 events, so its standard error is 0.02, and a fifth of them come just after the bestsellers change.
		if reported := shop.result("run").Recommender.Methods[0].Recall; math.Abs(reported-known) > 0.1 {
			t.Errorf("the report has a recall of %.3f, and the next day %.3f", reported, known)
		}
		return known, guests
	}
	known, guests := measure(t, clean, "half-life of 25 hours")
	if known < guests+0.15 || guests < 0.3 {
		t.Fatalf("the clean log gives a recall of %.3f, and %.3f for guests", known, guests)
	}
	for name, c := range map[string]struct {
		log    []event
		notice string
	}{
		"clocks that are off by up to a year":     {moved(func(r *rand.Rand, at int64) int64 { return at + r.Int64N(730*day) - 365*day }), "far outside the log's span"},
		"clocks that are a month ahead, or unset": {moved(func(r *rand.Rand, at int64) int64 { return (at + 30*day) * r.Int64N(2) }), "far outside the log's span"},
		"a crawler that goes on after the log": {added(3000, func(i int) event {
			return event{"crawler", fmt.Sprint("p", 19+20*(i%10)), "view", shopStart + 50*day + 200*int64(i)}
		}), "one user has 33% of the events"},
		"an item that many dislike": {added(60, func(i int) event {
			return event{fmt.Sprint("u", i), "p19", "dislike", shopStart + 51*day + 600*int64(i)}
		}), "recall by action"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if k, g := measure(t, c.log, c.notice); k < 0.95*known || g < 0.95*guests {
				t.Errorf("the recall is %.3f, and %.3f for guests; the clean log has %.3f and %.3f", k, g, known, guests)
			}
		})
	}
}

func TestUpdatesOfAnEventLog(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	shop := newShop(t, shopEvents(1, 3000, 0, 30))
	shop.train("first", 0, "--set=spec.data.events.actions={purchase: 3}")
	shop.publish("first")
	from := "--from=" + shop.at("first")

	next := shopEvents(2, 300, 30, 33)
	for i := range next {
		next[i].Time += 3650 * day * int64(min(1, i%3))
	}
	writeEvents(t, shop.at("ahead.csv"), next)
	if said := shop.train("ahead", 65, from, "--set=spec.data.train="+shop.at("ahead.csv"), "--fail-on-gate"); !strings.Contains(said, "column time jumps from 2023-12") {
		t.Errorf("the gate does not name the times:\n%s", said)
	}

	writeText(t, shop.at("gone.csv"), "user\nu1\nnobody\n")
	said := shop.train("second", 0, from, "--set=spec.data.events.forget=["+shop.at("gone.csv")+"]", "--fail-on-gate")
	shop.publish("second")
	if !strings.Contains(said, "2 listed, 1 found and removed") {
		t.Errorf("the run does not confirm the removal:\n%s", said)
	}
	s := serve(t, "--model", shop.at("store"), "--events", shop.at("live"))
	s.send(false, event{"u1", "p1", "view", shopStart + 31*day})
	if own := s.list(wish{"user": "u1", "seen": "only"}); len(own) > 0 {
		t.Errorf("the removed user has %v", own)
	}
	if _, warned := cli(t, 0, "store", "back", shop.at("store")); !strings.Contains(warned, "had removed (2)") {
		t.Errorf("the rollback says %q", warned)
	}
	s.until("it warns of the rollback", func() bool { return s.shows(s.http+"/v1/models", "had removed (2)") })

	// The next job neither lists the user nor leaves the user's events out.
	writeEvents(t, shop.at("next.csv"), append(shopEvents(1, 3000, 0, 30), shopEvents(2, 300, 30, 33)...))
	shop.train("third", 0, "--from="+shop.at("second"), "--set=spec.data.train="+shop.at("next.csv"))
	writeText(t, shop.at("asked.csv"), "user\nu1\nu2\n")
	if out, _ := cli(t, 0, "recommend", "--model", shop.at("third"), "--data", shop.at("asked.csv"), "-k1"); strings.Count(out, ",false\n2,") != 1 || !strings.HasSuffix(out, ",true\n") {
		t.Errorf("want only the second user to be known:\n%s", out)
	}
}
