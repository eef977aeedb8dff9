package gate

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/leak"
	"github.com/fathom-train/fathom/worker/report"
)

// flagged gives a day a field whose value is a function of an honest flag and of the label.
func flagged(seed uint64, value func(seen, clicked bool) bool) func(*measured) {
	r := rand.New(rand.NewPCG(seed, 0))
	b := &dataset.Batch{N: 2500, Fields: 2, Offsets: []int32{0}}
	for i := range b.N {
		seen := r.Float32() < 0.3
		clicked := r.Float32() < 0.1+0.03*indicator(seen)
		b.Labels, b.Offsets = append(b.Labels, indicator(clicked)), append(b.Offsets, int32(2*i+1), int32(2*i+2))
		b.Keys, b.Weights = append(b.Keys, shard.Key(indicator(value(seen, clicked))), shard.Key(r.IntN(5000))), append(b.Weights, 1, 1)
	}
	d := job.Data{Fields: []job.Field{{Name: "in_history"}, {Name: "user"}}}
	return func(m *measured) { m.setInputs(leak.InSample([]*dataset.Batch{b}, d, "")) }
}

func TestAColumnThatBecomesALeakIsDamage(t *testing.T) {
	honest := func(seen, _ bool) bool { return seen }
	equal := func(_, clicked bool) bool { return clicked }
	for name, c := range map[string]struct {
		before, now func(*measured)
		damaged     bool
	}{
		"an honest flag":                 {flagged(1, honest), flagged(2, honest), false},
		"a flag that equals the label":   {flagged(1, honest), flagged(2, equal), true},
		"a flag that includes the click": {flagged(1, honest), flagged(2, func(seen, clicked bool) bool { return seen || clicked }), true},
		"a sale that raises the clicks":  {flagged(1, honest), flagged(2, func(seen, clicked bool) bool { return !seen || clicked }), false},
		"a leak that was accepted":       {flagged(1, equal), flagged(2, equal), false},
		"a flag that was constant":       {flagged(1, func(_, _ bool) bool { return false }), flagged(2, equal), false},
		"days of an earlier release":     {func(*measured) {}, flagged(2, equal), false},
	} {
		before := day(c.before)
		before.Digest = "another"
		gate := checks{Gate: new(job.Gate).Filled(), verdict: &report.Verdict{}}
		found := gate.damage(day(c.now), history{files: []report.FileStats{before.FileStats}}, ofNewPeriods(false))
		if damaged := len(found) == 1 && found[0].Check == job.CheckLeak && found[0].Field == "in_history"; damaged != c.damaged || len(found) > 1 {
			t.Errorf("%s: the damage is %v", name, found)
		}
	}
}
