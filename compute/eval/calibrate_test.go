package eval

import (
	"math"
	"math/rand/v2"
	"testing"
)

// planted has scores whose true probabilities are sigmoid(slope*logit + offset).
func planted(seed uint64, n int, slope, offset float64) []*Accumulator {
	r, a := rand.New(rand.NewPCG(seed, 1)), &Accumulator{}
	for range n {
		z, label := 1.5*r.NormFloat64()-1, float32(0)
		if r.Float64() < 1/(1+math.Exp(-slope*z-offset)) {
			label = 1
		}
		a.Add([]float32{float32(1 / (1 + math.Exp(-z)))}, []float32{label}, nil)
	}
	return []*Accumulator{a}
}

func TestPlattFindsThePlantedError(t *testing.T) {
	for _, want := range [][2]float64{{1, 0.7}, {0.5, 0}, {1.6, -3}} {
		slope, offset, ok := platt(planted(1, 200_000, want[0], want[1]), 0)
		if !ok || math.Abs(slope-want[0]) > 0.03 || math.Abs(offset-want[1]) > 0.05 {
			t.Errorf("slope %.3f and offset %.3f (%v), want %v", slope, offset, ok, want)
		}
	}
}

// The standard error of the offset is 0.14 with 300 samples, and a plain fit would add all of that.
func TestPlattAddsLittleNoiseToCalibratedScores(t *testing.T) {
	const holdouts = 100
	untouched, squares := 0, 0.0
	for seed := range uint64(holdouts) {
		slope, offset, _ := platt(planted(seed, 300, 1, 0), 0)
		if slope == 1 && offset == 0 {
			untouched++
		}
		shift := offset - (slope - 1) // of the typical logit, -1
		squares += shift * shift
	}
	if noise := math.Sqrt(squares / holdouts); untouched < holdouts/2 || noise > 0.08 {
		t.Errorf("%d of %d are left alone, and the logit moves by %.3f", untouched, holdouts, noise)
	}
}

func TestPlattKeepsTheRankingWhateverTheLabels(t *testing.T) {
	for name, blocks := range map[string][]*Accumulator{"inverted": planted(1, 5000, -1, 0), "separated": planted(1, 5000, 1e6, 0)} {
		if slope, offset, ok := platt(blocks, 0); !ok || slope < SlopeMin || slope > SlopeMax || math.IsNaN(offset) {
			t.Errorf("%s: slope %v, offset %v, %v", name, slope, offset, ok)
		}
	}
	if _, _, ok := platt(planted(1, 100, 1, -100), 0); ok {
		t.Error("labels without a positive were fitted")
	}
}

// Where the bound withholds a part of the slope, the offset must fit the slope that remains.
func TestPlattMatchesTheMeanAtTheBoundOfTheSlope(t *testing.T) {
	const was = 3.2
	blocks := planted(1, 50_000, 2, 1)
	slope, offset, _ := platt(blocks, was)
	r := Merge(blocks)
	c := collect(blocks)
	predicted := sums(c.bins, slope, offset).predicted
	if slope*was > SlopeMax || slope < 1.2 || math.Abs(predicted/float64(r.Positives)-1) > 0.02 {
		t.Errorf("slope %.3f and offset %.3f predict %.0f positives, and there are %d", slope, offset, predicted, r.Positives)
	}
}

func TestDecilesKeepEqualScoresTogether(t *testing.T) {
	a := &Accumulator{}
	for i := range 40 {
		a.Add([]float32{0.25 * float32(1+i/20)}, []float32{float32(i % 2)}, nil)
	}
	got := Merge([]*Accumulator{a}).Reliability
	if len(got) != 2 || got[0] != (Bin{20, 0.25, 0.5}) || got[1] != (Bin{20, 0.5, 0.5}) {
		t.Errorf("bins %v", got)
	}
}

// The labels of 300 samples give the offset with a standard error of 0.14.
func TestAKnownRateCorrectsTheMeanWithLessNoise(t *testing.T) {
	const holdouts, want = 100, 0.25
	all := collect(planted(0, 100_000, 1, want))
	rate := 0.0
	for _, b := range all.bins {
		rate += b.positives / 100_000
	}
	var fromLabels, fromRate float64
	for seed := range uint64(holdouts) {
		c := collect(planted(1+seed, 300, 1, want))
		wrong := func(slope, offset float64, _ bool) float64 {
			return math.Pow(sums(all.bins, slope, offset).predicted/100_000-rate, 2)
		}
		fromLabels += wrong(c.Platt(0, 0))
		fromRate += wrong(c.Platt(0, rate))
	}
	if fromRate > fromLabels/2 {
		t.Errorf("the squared error of the mean score is %.4f with the rate, and %.4f without", fromRate, fromLabels)
	}
}

func TestASmallHoldoutHardlyMovesAnInheritedSlope(t *testing.T) {
	var free, trusted float64
	for seed := range uint64(100) {
		c := collect(planted(seed, 60, 1, 0))
		slope, _, _ := c.Platt(0, 0)
		free = max(free, math.Abs(slope-1))
		c.TrustSlope()
		slope, _, _ = c.Platt(0, 0)
		trusted = max(trusted, math.Abs(slope-1))
	}
	if free < 0.3 || trusted > 0.15 {
		t.Errorf("chance moves a right slope by up to %.2f, and an inherited one by %.2f", free, trusted)
	}
	c := collect(planted(0, 20_000, 0.6, 0))
	c.TrustSlope()
	if slope, _, _ := c.Platt(0, 0); math.Abs(slope-0.6) > 0.04 {
		t.Errorf("a large holdout finds the slope %.2f, want 0.6", slope)
	}
}

func TestAKeptMeanStaysWhileTheSlopeIsFitted(t *testing.T) {
	c := collect(planted(1, 20_000, 0.6, 1))
	c.KeepMean()
	slope, offset, _ := c.Platt(0, 0.9)
	before, after := sums(c.bins, 1, 0).predicted, sums(c.bins, slope, offset).predicted
	if math.Abs(slope-0.6) > 0.04 || math.Abs(after/before-1) > 1e-4 {
		t.Errorf("the slope %.2f predicts %.0f positives instead of %.0f", slope, after, before)
	}
}

func TestAFewEqualScoresDoNotPassForTheMean(t *testing.T) {
	a := &Accumulator{}
	a.Add([]float32{0.92, 0.92, 0.92}, []float32{1, 1, 0}, nil)
	c := collect([]*Accumulator{a})
	c.TrustSlope()
	if slope, offset, _ := c.Platt(0, 0.73); slope != 1 || offset != 0 {
		t.Errorf("three records give the slope %.2f and the offset %.2f", slope, offset)
	}
}

// platt fits the calibration of some blocks.
func platt(blocks []*Accumulator, was float64) (slope, offset float64, ok bool) {
	c := collect(blocks)
	return c.Platt(was, 0)
}

func collect(blocks []*Accumulator) *Collector {
	c := new(Collector)
	for i, a := range blocks {
		c.Add(i, a)
	}
	c.Result()
	return c
}
