package correction

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/shard"
)

const start = 1_700_000_000e6

func sigmoid(x float64) float64 { return 1 / (1 + math.Exp(-x)) }

// logOf returns a record for every minute. The frozen model misses an effect of each of 50 users, and a daily cycle, both times drift.
func logOf(n int, drift float64) []*Label {
	rng := rand.New(rand.NewPCG(1, 2))
	var effects [50]float64
	for i := range effects {
		effects[i] = rng.NormFloat64()
	}
	all := make([]*Label, n)
	for i := range all {
		user, frozen := rng.IntN(len(effects)), rng.NormFloat64()-1
		truth := frozen + drift*(effects[user]+math.Sin(2*math.Pi*float64(i)/1440))
		all[i] = &Label{ID: uint64(i), At: start + int64(i)*60e6, Keys: []shard.Key{keyOf(0, shard.Key(user)), keyOf(1, shard.Key(100+rng.IntN(1000))), keyOf(-1, 0)},
			Score: float32(sigmoid(frozen)), Positive: rng.Float64() < sigmoid(truth)}
	}
	return all
}

func newLearner(labels int) *Learner { return NewLearner(Fields{0, 1}, labels) }

// measure returns the log loss and the mean prediction of some scores, in times those of the frozen model.
func measure(records []*Label, scores []float32) (loss, mean float64) {
	var losses, sums [2]float64
	for i, r := range records {
		for k, p := range []float32{scores[i], r.Score} {
			sums[k] += float64(p)
			losses[k] -= math.Log(math.Abs(1 - r.truth() - float64(p)))
		}
	}
	return losses[0] / losses[1], sums[0] / sums[1]
}

// served scores each record, and gives a learner the labels that are sent, ten minutes later.
func served(records []*Label, sent func(i int, l *Label) bool) (scores []float32) {
	c := newLearner(1e6)
	var requested int64
	for i, r := range records {
		if i >= 10 && sent(i, records[i-10]) {
			l := *records[i-10]
			l.Seen, l.Requested, requested = r.At-1, requested, 0
			c.Add([]*Label{&l})
			c.Settle()
		}
		scores = append(scores, r.Score)
		Shift(scores[i:], c.Shifts(nil, r.Keys, []int64{r.At}))
		requested++
	}
	return scores
}

func TestFeedbackGainsWhereTheModelIsWrongAndNeverHarms(t *testing.T) {
	streams := map[string]func(int, *Label) bool{
		"all":               func(int, *Label) bool { return true },
		"stops":             func(i int, _ *Label) bool { return i < 1500 },
		"a tenth":           func(i int, _ *Label) bool { return i%10 == 0 },
		"half of negatives": func(i int, l *Label) bool { return l.Positive || i%2 == 0 },
		"only positives":    func(_ int, l *Label) bool { return l.Positive },
		"half of positives": func(i int, l *Label) bool { return !l.Positive || i%2 == 0 },
		"positives stop":    func(i int, l *Label) bool { return !l.Positive || i < 2000 },
		"negatives stop":    func(i int, l *Label) bool { return l.Positive || i < 2000 },
	}
	steady, drifting := logOf(4000, 0), logOf(4000, 1)
	for name, sent := range streams {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if loss, mean := measure(steady, served(steady, sent)); loss > 1.002 || math.Abs(mean-1) > 0.03 {
				t.Errorf("without drift, the log loss is %.4f and the mean %.3f times the frozen one", loss, mean)
			}
			most := map[string]float64{"all": 0.9, "only positives": 1, "negatives stop": 1}[name]
			if most == 0 {
				most = 0.98
			}
			if loss, _ := measure(drifting, served(drifting, sent)); loss > most {
				t.Errorf("with drift, the log loss is %.4f times the frozen one, want at most %v", loss, most)
			}
		})
	}
}

func TestDamagedLabelsChangeNoScore(t *testing.T) {
	for name, damage := range map[string]func(*Label){
		"inverted":     func(l *Label) { l.Positive = !l.Positive },
		"no positives": func(l *Label) { l.Positive = false },
		"no negatives": func(l *Label) { l.Positive = true },
	} {
		records := logOf(6000, 0)
		for _, l := range records[3000:3500] {
			damage(l)
		}
		c, whole := newLearner(1e6), newLearner(1e6)
		for some := range slices.Chunk(records[:3500], 10) {
			c.Add(some)
			c.Settle()
		}
		whole.Hold(records[:3500])
		whole.Settle()
		later := records[3500:3560]
		shifts := shiftsOf(c, later)
		if worst := max(slices.Max(shifts), -slices.Min(shifts)); worst > 0.05 || !slices.Equal(shifts, shiftsOf(whole, later)) {
			t.Errorf("%s: a logit shifts by %.2f, or the shifts depend on how the labels have arrived", name, worst)
		}
		c.Add(records[3500:])
		c.Settle()
		if s := c.Summary(); s.Damaged < 500 || s.Labels < 4500 {
			t.Errorf("%s: after the client is repaired, %d labels count, and %d do not", name, s.Labels, s.Damaged)
		}
	}
}

func TestAFullLearnerKeepsTheLabelsOfTheLastFiles(t *testing.T) {
	records := logOf(300, 1)
	for i, r := range records {
		r.File = string(rune('a' + i/100))
	}
	c := newLearner(200)
	c.Add(records)
	c.Settle()
	for i, r := range records {
		if c.Has(r.ID) != (i >= 100) {
			t.Fatalf("label %d of file %s is in use: %t", i, r.File, c.Has(r.ID))
		}
	}
}

func shiftsOf(c *Learner, records []*Label) (all []float32) {
	for _, r := range records {
		all = c.Shifts(all, r.Keys, []int64{r.At})
	}
	return all
}

func TestASettledCorrectionDependsOnlyOnTheSetOfLabels(t *testing.T) {
	records := logOf(3000, 1)
	for i, r := range records {
		r.File = string(rune('a' + i/100))
	}
	probes := records[2900:]
	for _, most := range []int{1e6, 2000} {
		whole := newLearner(most)
		whole.Hold(records)
		whole.Settle()
		want := shiftsOf(whole, probes)
		if slices.Contains(want, 0) || whole.Summary().Labels != min(most, len(records)) {
			t.Fatalf("%+v has the shifts %v", whole.Summary(), want)
		}
		orders := map[string][][]*Label{"one by one": slices.Collect(slices.Chunk(records, 7)), "shuffled": slices.Collect(slices.Chunk(records, 100))}
		files := orders["shuffled"]
		rand.New(rand.NewPCG(3, 4)).Shuffle(len(files), func(a, b int) { files[a], files[b] = files[b], files[a] })
		if most > len(records) {
			orders["twice"] = slices.Concat(files, files)
		}
		for name, order := range orders {
			c := newLearner(most)
			for _, some := range order {
				c.Add(some)
				c.Settle()
			}
			if !slices.Equal(shiftsOf(c, probes), want) {
				t.Errorf("with room for %d labels, those that come %s give other bits", most, name)
			}
		}
	}
}

func TestAReplayNeverSeesALabelEarly(t *testing.T) {
	scores := func(flipFrom int) []float32 {
		records := logOf(2000, 1)
		for _, r := range records[flipFrom:] {
			r.Positive = !r.Positive
		}
		all, err := newLearner(1e6).Replay(t.Context(), records, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	plain, flipped := scores(2000), scores(1500)
	if !slices.Equal(plain[:1561], flipped[:1561]) || plain[1561] == flipped[1561] {
		t.Error("a label must first change the score of the record that comes 61 minutes after its own")
	}
}

func TestThePriorIsTheInverseOfItsCovariance(t *testing.T) {
	const n = 4 * parts
	root := priorPrecision(n).cholesky()
	for i := range n {
		unit := make([]float64, n)
		unit[i] = 1
		for k, got := range root.solve(unit) {
			want := allVariance
			if i/parts == k/parts {
				want += fieldVariance
			}
			if i == k {
				want += ownVariance
			}
			if math.Abs(got-want) > 1e-12 {
				t.Fatalf("the covariance of weights %d and %d is %v, want %v", i, k, got, want)
			}
		}
	}
}

func BenchmarkSettle(b *testing.B) {
	records := logOf(100_000, 1)
	for b.Loop() {
		c := newLearner(1e6)
		c.Hold(records)
		c.Settle()
	}
}
