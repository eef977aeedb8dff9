package eval

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
)

var all = Segment{Number: 1}

// The values are those of scikit-learn's ndcg_score with the gains 2^grade - 1, which shares the gains of equal scores.
func TestNDCGOfKnownLists(t *testing.T) {
	for _, c := range []struct {
		scores, grades []float32
		want           float64
	}{
		{[]float32{.9, .5, .1}, []float32{2, 1, 0}, 1},
		{[]float32{.1, .5, .9}, []float32{1, 0, 0}, 0.5},
		{[]float32{.1, .5, .9}, []float32{2, 1, 0}, (1/math.Log2(3) + 1.5) / (3 + 1/math.Log2(3))},
		{[]float32{.5, .5}, []float32{0, 1}, (1 + 1/math.Log2(3)) / 2},
		{[]float32{0, .1, .2, .3, .4, .5, .6, .7, .8, .9, 1}, []float32{3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 0},
	} {
		a := new(Accumulator)
		for i, score := range c.scores {
			a.AddGraded(score, min(c.grades[i], 1), c.grades[i], 1, []uint64{7})
			a.AddGraded(score, 1, 2, 1, []uint64{8}) // a group of equal grades does not count
		}
		parsed, err := Parse(a.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		if got, has := Merge([]*Accumulator{parsed}).Values[NDCG]; !has || math.Abs(got-c.want) > 1e-12 {
			t.Errorf("%v: the NDCG is %v, want %v", c.grades, got, c.want)
		}
		a.AddGraded(0.5, 1, 2.5, 1, []uint64{9})
		if got, has := Merge([]*Accumulator{a}).Values[NDCG]; has {
			t.Errorf("the NDCG is %v with a label that is no grade", got)
		}
	}
}

// drawn returns groups of five samples. What a group has in common raises its labels and, without being right about that, its
// scores. A larger noise makes the scores worse.
func drawn(seed uint64, groups int, noise float64) (samples []Sample) {
	r := rand.New(rand.NewPCG(seed, 1))
	for group := range groups {
		shared, bias, bucket := r.NormFloat64(), r.NormFloat64(), uint8(r.IntN(Buckets))
		for range 5 {
			z := shared + r.NormFloat64() - 1
			s := Sample{Group: uint64(group), Bucket: bucket, Weight: float32(1 + r.IntN(3)), Segments: [Divisions]uint8{1, uint8(1 + group%2)}}
			s.Score = math.Round(8*(z+bias+noise*r.NormFloat64())) / 8
			if r.Float64() < 1/(1+math.Exp(-z)) {
				s.Positive, s.Label = true, 1
			}
			samples = append(samples, s)
		}
	}
	return samples
}

func ranked(t *testing.T, samples []Sample, memory int) map[Segment]*Ranking {
	r := &Ranker{Grouped: true, Memory: memory, Create: func() (Scratch, error) { return os.CreateTemp(t.TempDir(), "") }}
	for _, s := range samples {
		if err := r.Add(s); err != nil {
			t.Fatal(err)
		}
	}
	found, err := r.Result()
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestARankerAgreesWithTrainingInAnyMemory(t *testing.T) {
	samples := drawn(1, 600, 1)
	odd := new(Accumulator)
	for _, s := range samples {
		if s.Segments[1] == 2 {
			odd.AddWeighted(float32(0.5+s.Score/64), s.Label, s.Weight, []uint64{s.Group})
		}
	}
	want := Merge([]*Accumulator{odd})
	for _, memory := range []int{0, 5000} {
		r := ranked(t, samples, memory)[Segment{1, 2}]
		if off := math.Abs(r.AUC.Value-want.AUC) + math.Abs(r.GAUC.Value-want.GAUC) + math.Abs(r.NDCG.Value-want.Values[NDCG]); !(off < 1e-12) {
			t.Errorf("with %d bytes: %v, %v and %v, want %+v", memory, r.AUC.Value, r.GAUC.Value, r.NDCG.Value, want)
		}
	}
}

func TestIntervalsCoverTheTruth(t *testing.T) {
	names := []string{"auc", "average precision", "gauc", "ndcg", "auc difference", "ndcg difference", "mean", "root"}
	measure := func(seed uint64, groups int) []Statistic {
		samples := drawn(seed, groups, 0.5)
		a, b := ranked(t, samples, 0)[all], ranked(t, drawn(seed, groups, 1.5), 0)[all]
		var mean, squares Ratio
		for _, s := range samples {
			mean.AddValue(s.Bucket, float64(s.Label), float64(s.Weight))
			squares.AddValue(s.Bucket, s.Score*s.Score, float64(s.Weight))
		}
		return []Statistic{a.AUC, a.AveragePrecision, a.GAUC, a.NDCG, a.AUC.Minus(b.AUC), a.NDCG.Minus(b.NDCG), mean.Statistic(true), squares.Statistic(false).Root()}
	}
	const trials = 500
	truth, covered := measure(0, 60_000), make([]int, len(names))
	for seed := range uint64(trials) {
		for i, s := range measure(1+seed, 150) {
			if low, high := s.Interval(); low <= truth[i].Value && truth[i].Value <= high {
				covered[i]++
			}
		}
	}
	t.Log(names, covered)
	if slices.Min(covered) < 0.92*trials || slices.Max(covered) > 0.98*trials {
		t.Errorf("of %d intervals of %v, %v cover the truth", trials, names, covered)
	}
}

func TestFewSamplesHaveNoInterval(t *testing.T) {
	var few, perfect Ratio
	for b := range uint8(20) {
		few.AddValue(b%3, float64(b%2), 1)
		perfect.AddValue(b, 1, 1)
	}
	for _, r := range []*Ratio{&few, &perfect, {}} {
		if low, high := r.Statistic(true).Interval(); !math.IsNaN(low) || !math.IsNaN(high) {
			t.Errorf("the interval is %v to %v", low, high)
		}
	}
}
