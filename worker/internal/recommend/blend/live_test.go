package blend

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

func TestLiveCountsFollowFromTheSetOfChoices(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	all := make([]Choice, 3000)
	for i := range all {
		all[i] = Choice{User: r.Uint64N(200), Item: r.Uint64N(1 + r.Uint64N(60)), Time: r.Int64N(7200) * tick, Weight: 1}
	}
	all = append(all, Choice{User: 7, Item: 1000, Time: 80_000 * tick, Weight: 1}) // from a fast clock
	counted := func(batch int) *present {
		l := NewLive(&events.Counts{Span: &events.Span{From: -1e12}})
		sent := slices.Concat(all, all[:500])
		r.Shuffle(len(sent), func(a, b int) { sent[a], sent[b] = sent[b], sent[a] })
		for some := range slices.Chunk(sent, batch) {
			l.Add(some)
		}
		return l.present()
	}
	whole, pieces := counted(2*len(all)), counted(3)
	if whole.now > 7200*tick || whole.now < 7100*tick {
		t.Errorf("the present is at %d s", whole.now/tick)
	}
	every := func(uint64) bool { return true }
	if a, b := whole.best(0, 10, every), pieces.best(0, 10, every); !slices.Equal(a, b) || len(a) != 10 {
		t.Errorf("the candidates are %v or %v", a, b)
	}
	for item := range uint64(60) {
		first := map[uint64]int64{}
		for _, c := range all {
			if at, again := first[c.User]; c.Item == item && (!again || c.Time < at) {
				first[c.User] = c.Time
			}
		}
		var want float64
		for _, at := range first {
			if at <= whole.now && len(first) > 1 {
				want += math.Exp2(float64(at-whole.now) / float64(events.HalfLives[1]))
			}
		}
		got, other := whole.countsOf(item, new(counts)), pieces.countsOf(item, new(counts))
		if got != other || math.Abs(float64(got[ofTrend+1])-want) > 1e-3 {
			t.Errorf("item %d has the counts %v or %v, want %v at the second half-life", item, got, other, want)
		}
	}
}
