package leak

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// drawn returns n records with skewed ids, whose labels have one rate for even ids and another for odd ones.
func drawn(r *rand.Rand, n, values int, even, odd float64) (ids Coded, l *Label) {
	ids, labels := Coded{make([]int32, n), values}, Coded{make([]int32, n), 2}
	for i := range n {
		ids.Codes[i] = int32(float64(values) * r.Float64() * r.Float64())
		labels.Codes[i] = int32(indicator(r.Float64() < []float64{even, odd}[ids.Codes[i]%2]))
	}
	return ids, NewLabel("y", labels, nil, nil)
}

func TestOnlyLabelsThatAreNotScrambledDependOnAField(t *testing.T) {
	const sigmas = 4
	r := rand.New(rand.NewPCG(1, 2))
	for _, values := range []int{2, 10, 300, 3000} {
		for _, rate := range []float64{0, 0.003, 0.03, 0.5} {
			for range 200 {
				ids, l := drawn(r, 3000, values, rate, rate)
				if z := l.dependence(ids); z > sigmas {
					t.Errorf("random labels at a rate of %v depend on %d values by %.1f standard errors", rate, values, z)
				}
			}
		}
		ids, l := drawn(r, 3000, values, 0.1, 0.5)
		if z := l.dependence(ids); z < sigmas {
			t.Errorf("the labels depend on %d values by only %.1f standard errors", values, z)
		}
	}
}

func TestChanceExplainsNothingOfASmallDay(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{60, 300} {
		for range 2000 {
			ids, l := drawn(r, n, groupsMax, 25/float64(n), 25/float64(n))
			if e := l.explainedBy(mostFrequent(ids)); e.FarAbove(0) {
				t.Errorf("a random field explains %.2f of %d labels", e.Share, n)
			}
		}
	}
}

// record has the number x of a user.
type record struct {
	user             int
	x, label, weight float32
}

func explainedByX(records []record, timeColumn string) Explained {
	b := &dataset.Batch{N: len(records), Fields: 2, Offsets: []int32{0}}
	for i, r := range records {
		b.Labels, b.Samples = append(b.Labels, r.label), append(b.Samples, r.weight)
		b.Keys, b.Weights = append(b.Keys, 1, shard.Key(r.user)), append(b.Weights, r.x, 1)
		b.Offsets = append(b.Offsets, int32(2*i+1), int32(2*i+2))
	}
	d := job.Data{Fields: []job.Field{{Name: "x", Type: "numeric"}, {Name: "user"}}}
	return InSample([]*dataset.Batch{b}, d, timeColumn)[""].Explained["x"]
}

// Records that are merged into weighted ones, and negatives that are sampled, must not look like a change of the fields.
func TestTheShareDependsNeitherOnMergingNorOnTheLabelRate(t *testing.T) {
	for _, negatives := range []float32{1, 30} {
		var merged []record
		for user := range 100 {
			merged = append(merged, record{user, 0, 0, 9 * negatives}, record{user, 0, 1, 1}, record{user, 1, 0, negatives}, record{user, 1, 1, 9})
		}
		if share := explainedByX(merged, "").Share; math.Abs(share-0.64) > 0.01 {
			t.Errorf("with negatives of weight %v, the share is %.3f", negatives, share)
		}
		if e := explainedByX(merged, "x"); e.FarAbove(0) {
			t.Errorf("the time explains %.3f", e.Share)
		}
	}
}

func TestAGroupThatCancelsIsNoLeak(t *testing.T) {
	for _, together := range []bool{false, true} {
		var day []record
		for user := range 200 {
			day = append(day, record{user, 0, float32(indicator(user < 30)), 1}, record{user, 1, 1, 1})
			if together {
				day[len(day)-1].user = -1
			}
		}
		if e := explainedByX(day, ""); e.FarAbove(0.1) == together {
			t.Errorf("with a group: %v, the field explains %+v", together, e)
		}
	}
}
