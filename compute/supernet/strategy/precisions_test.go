package strategy

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/compute/embedding"
)

var testPrecisions = []string{embedding.F16, embedding.Int8, embedding.Int4, embedding.Int2}

// bitSpace has fields of equal size, of which widths, rows and precisions are chosen.
func bitSpace() Space {
	var s Space
	for f := range 12 {
		s.Fields = append(s.Fields, Field{Name: "f" + strconv.Itoa(f), Rows: 1000, Kept: 1000, Choices: upTo(16)})
	}
	for range 12 {
		s.Fields = append(s.Fields, Field{Name: "rows", Rows: 1000, Kept: 1000, Choices: []int{1, 2}, Levels: []Level{{Kept: 500, Above: 1}, {Kept: 1000, Above: all}}})
	}
	return s.WithPrecisions(testPrecisions)
}

// importance of a field in telling.
func importance(f int) float64 { return 0.001 * math.Pow(2, float64(f*5%12)/2) }

// telling scores what the rows of a candidate can tell: dimensions count less and less, rounded
// ones lose a share of that, and a field without half of its rows a quarter.
func telling(s Space, c Candidate) Score {
	lost := map[string]float64{embedding.F16: 0, embedding.Int8: 1e-4, embedding.Int4: 0.01, embedding.Int2: 0.15}
	auc := 0.6
	for f, precision := range s.Precisions(c) {
		told := 0.0
		for d := range c.Width(f) {
			told += math.Pow(0.8, float64(d)) * (1 - lost[precision])
		}
		if s.Level(c, f).Kept < 1000 {
			told *= 0.75
		}
		auc += importance(f) * told
	}
	return Score{AUC: auc, LogLoss: 1 - auc}
}

func bitConfig(strategy string, seed uint64) Config {
	return Config{Strategy: strategy, Seed: seed, Generations: 8, SeedSensitivity: strategy == Guided, Budget: Budget{Fraction: 0.05},
		RowBytes: func(width int) int64 { return embedding.RowBytes(embedding.F32, width) }}
}

// searchBits ends a search. It returns the winner, and the trials as they were on the way.
func searchBits(t *testing.T, s *Search) (best Trial, halfWay []Trial) {
	t.Helper()
	for c := s.Ask(); len(c) > 0; c = s.Ask() {
		if n := len(s.Trials()); n < 250 {
			halfWay = s.Trials()
		}
		var scores []Score
		for _, one := range c {
			scores = append(scores, telling(s.Space(), one))
		}
		if err := s.Tell(scores); err != nil {
			t.Fatal(err)
		}
	}
	best, ok := s.Best()
	if !ok {
		t.Fatal("no winner")
	}
	return best, halfWay
}

// The whole budget is spent, and on the fields that tell most.
func TestBytesGoWhereTheyTellMost(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		s := begin(t, bitConfig(Guided, seed), bitSpace())
		best, _ := searchBits(t, s)
		if s.limit != 12*1000*16*4/20 || best.Bytes > s.limit || float64(best.Bytes) < 0.97*float64(s.limit) {
			t.Errorf("the winner has %d bytes of %d", best.Bytes, s.limit)
		}
		one, _ := searchBits(t, begin(t, bitConfig(Uniform, seed), bitSpace()))
		if best.Score.AUC < one.Score.AUC+0.002 {
			t.Errorf("the winner has %v, one width for all %v", best.Score, one.Score)
		}
		r := s.Report(nil)
		if r.OneWidth == nil || r.OneWidth.Score == nil || r.OneWidth.Score.AUC != one.Score.AUC {
			t.Errorf("the report has %+v for one width, want %v", r.OneWidth, one.Score)
		}
		var told, bytes []int
		var sum int64
		for f, of := range r.Fields {
			told, bytes, sum = append(told, int(1e6*importance(f))), append(bytes, int(of.Bytes)), sum+of.Bytes
		}
		if rho := rankCorrelation(told, bytes); rho < 0.7 || sum != best.Bytes {
			t.Errorf("rank correlation %.2f of what fields tell and their bytes, %v of %d", rho, bytes, best.Bytes)
		}
	}
}

// Also where a supernet cannot tell what more bytes are good for.
func TestTheBudgetIsSpentWhateverItIsGoodFor(t *testing.T) {
	t.Parallel()
	s := begin(t, bitConfig(Guided, 1), bitSpace())
	for c := s.Ask(); len(c) > 0; c = s.Ask() {
		var scores []Score
		for _, one := range c {
			scores = append(scores, Score{AUC: 0.8 - 1e-9*float64(s.Space().Size(one))})
		}
		if err := s.Tell(scores); err != nil {
			t.Fatal(err)
		}
	}
	if best, _ := s.Best(); best.Bytes > s.limit || float64(best.Bytes) < 0.95*float64(s.limit) {
		t.Errorf("the winner has %d bytes of %d", best.Bytes, s.limit)
	}
}

func TestPrecisionsAreChosenByThoseWhoCan(t *testing.T) {
	t.Parallel()
	for _, name := range Strategies() {
		s, err := New(bitConfig(name, 1), bitSpace())
		if can := Find(name).Precisions; can != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
		if err != nil {
			continue
		}
		best, halfWay := searchBits(t, s)
		if best.Bytes > s.limit {
			t.Errorf("%s: %d bytes, the limit is %d", name, best.Bytes, s.limit)
		}
		again, err := Resume(bitConfig(name, 1), bitSpace(), halfWay)
		if err != nil {
			t.Fatal(err)
		}
		if other, _ := searchBits(t, again); cmp.Diff(best, other, cmp.AllowUnexported(Candidate{})) != "" {
			t.Errorf("%s: resumed %v, want %v", name, other, best)
		}
		o := s.Request([]Candidate{best.Candidate})
		if want := s.Space().Precisions(best.Candidate); len(o.Precisions) != 1 || !slices.Equal(o.Precisions[0], want) || o.Candidates[0].Fields() != 12 || len(o.Above) != 1 {
			t.Errorf("%s: the request is %+v, want precisions %v", name, o, want)
		}
	}
}
