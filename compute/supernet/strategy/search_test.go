package strategy

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// upTo lists the widths 1 to d.
func upTo(d int) []int {
	w := make([]int, d)
	for i := range w {
		w[i] = i + 1
	}
	return w
}

// testSpace has fields of very different sizes, more fields than dimensions.
func testSpace() Space {
	var s Space
	for f := range 12 {
		rows := int64(10) << f
		field := Field{Name: "f" + strconv.Itoa(f), Rows: rows, Kept: rows - int64(f), Choices: upTo(8)}
		for d := range 8 {
			field.Variance = append(field.Variance, 1/float64(1+d+f%3))
			field.Gates = append(field.Gates, float32(8-f%7)-float32(d))
		}
		s.Fields = append(s.Fields, field)
	}
	return s
}

// planted scores candidates as a supernet with planted widths would: a field
// gains up to its planted width, nothing beyond, and noise decides among equals.
func planted(s Space, c Candidate) Score {
	auc := 0.7
	for f := range s.Fields {
		want := []int{1, 1, 2, 8, 4, 1}[f%6]
		missing := float64(max(0, want-c.Width(f)))
		auc -= 0.004 * missing * (1 + 0.2*float64(f%4))
	}
	noise := 0.0
	for i := range c.Fields() {
		noise += math.Sin(float64(c.Width(i)*(i+3)) * 12.9898)
	}
	auc += 1e-5 * noise
	return Score{AUC: auc, LogLoss: 1 - auc}
}

// roughly is a score on a part of the split: another one, with noise.
func roughly(s Score, c Candidate) Score {
	n := 0.0
	for f := range c.Fields() {
		n += math.Sin(float64(c.Width(f)*(f+7)) * 78.233)
	}
	s.AUC += -0.01 + 3e-4*n/math.Sqrt(float64(c.Fields()))
	return s
}

// finish runs a search to its end.
func finish(t *testing.T, s *Search) {
	t.Helper()
	for c := s.Ask(); len(c) > 0; c = s.Ask() {
		tell(t, s)
	}
}

func tell(t *testing.T, s *Search) {
	t.Helper()
	var scores []Score
	for _, c := range s.Ask() {
		score := planted(s.Space(), c)
		if s.Share() < 1 {
			score = roughly(score, c)
		}
		scores = append(scores, score)
	}
	if err := s.Tell(scores); err != nil {
		t.Fatal(err)
	}
}

func begin(t *testing.T, cfg Config, space Space) *Search {
	t.Helper()
	s, err := New(cfg, space)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func everyStrategy(t *testing.T, f func(t *testing.T, cfg Config)) {
	for _, name := range Strategies() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f(t, Config{Strategy: name, Seed: 5, Generations: 8, Budget: Budget{Fraction: 0.3}})
		})
	}
	t.Run("seeded", func(t *testing.T) {
		t.Parallel()
		f(t, Config{Seed: 5, Generations: 8, Budget: Budget{Fraction: 0.3}, SeedSensitivity: true, SeedRelevance: true})
	})
	t.Run("trimmed, not screened", func(t *testing.T) {
		t.Parallel()
		f(t, Config{Strategy: Guided, Seed: 5, Generations: 8, Budget: Budget{Fraction: 0.3}, Tolerance: 0.001, Screen: 1})
	})
	t.Run("trimmed", func(t *testing.T) {
		t.Parallel()
		f(t, Config{Strategy: Guided, Seed: 5, Generations: 8, Budget: Budget{Fraction: 0.3}, Tolerance: 0.001})
	})
	t.Run("pareto", func(t *testing.T) {
		t.Parallel()
		f(t, Config{Seed: 5, Generations: 8, Pareto: true, Tolerance: 0.001})
	})
}

func TestCandidatesKeepTheBudgetAndComeOnce(t *testing.T) {
	t.Parallel()
	everyStrategy(t, func(t *testing.T, cfg Config) {
		s := begin(t, cfg, testSpace())
		finish(t, s)
		seen := map[Candidate]bool{}
		for _, tr := range s.Trials() {
			if seen[tr.Candidate] {
				t.Errorf("candidate %v was scored twice", tr.Candidate)
			}
			seen[tr.Candidate] = true
			if tr.Parameters != s.Space().Parameters(tr.Candidate) {
				t.Errorf("candidate %v has %d parameters, reported %d", tr.Candidate, s.Space().Parameters(tr.Candidate), tr.Parameters)
			}
			probes := cfg.Strategy == Sensitivity || cfg.Strategy == Ladder || cfg.SeedSensitivity
			if tr.Parameters > s.limit && !(probes && tr.Generation == 1) {
				t.Errorf("candidate %v has %d parameters, the limit is %d", tr.Candidate, tr.Parameters, s.limit)
			}
		}
		if best, ok := s.Best(); !ok || best.Parameters > s.limit {
			t.Errorf("the winner %v has %d parameters, the limit is %d", best.Candidate, best.Parameters, s.limit)
		}
	})
}

// TestABudgetOfRowsWithScalesIsInBytes: half a byte for a weight, and one for the row.
func TestABudgetOfRowsWithScalesIsInBytes(t *testing.T) {
	t.Parallel()
	space := testSpace()
	bytes := func(c Candidate) (sum int64) {
		for f, width := range c.Widths() {
			sum += space.Fields[f].Kept * int64(1+(width+1)/2)
		}
		return sum
	}
	everyStrategy(t, func(t *testing.T, cfg Config) {
		cfg.RowBytes = func(width int) int64 { return int64(1 + (width+1)/2) }
		cfg.Budget = Budget{Bytes: bytes(space.Largest()) / 2}
		s := begin(t, cfg, space)
		finish(t, s)
		for _, tr := range s.Trials() {
			probes := cfg.Strategy == Sensitivity || cfg.Strategy == Ladder || cfg.SeedSensitivity
			if want := bytes(tr.Candidate); tr.Bytes != want || want > cfg.Budget.Bytes && !(probes && tr.Generation == 1) {
				t.Errorf("candidate %v: %d bytes, reported %d, the budget is %d", tr.Candidate, want, tr.Bytes, cfg.Budget.Bytes)
			}
		}
		if best, ok := s.Best(); !ok || best.Bytes > cfg.Budget.Bytes {
			t.Errorf("the winner %v has %d bytes, the budget is %d", best.Candidate, best.Bytes, cfg.Budget.Bytes)
		}
		if r := s.Report(nil); r.LimitBytes != cfg.Budget.Bytes || r.LimitParameters != 0 || r.Bytes(*r.Best) != r.Best.Bytes {
			t.Errorf("the report has a limit of %d bytes and %d weights, and %d bytes of the winner", r.LimitBytes, r.LimitParameters, r.Bytes(*r.Best))
		}
	})
}

// Section 1.6 of the reference's defects: sorted candidates were paired with
// unsorted scores.
func TestScoreAndCandidateAreNeverMispaired(t *testing.T) {
	t.Parallel()
	everyStrategy(t, func(t *testing.T, cfg Config) {
		s := begin(t, cfg, testSpace())
		finish(t, s)
		for _, tr := range s.Trials() {
			want := planted(s.Space(), tr.Candidate)
			if tr.Part != nil && *tr.Part != roughly(want, tr.Candidate) {
				t.Fatalf("candidate %v has score %v on the part", tr.Candidate, *tr.Part)
			}
			if tr.Partial {
				want = *tr.Part
			}
			if tr.Score != want {
				t.Fatalf("candidate %v has score %v, want %v", tr.Candidate, tr.Score, want)
			}
		}
		if e, ok := s.strategy.(*evolution); ok {
			for _, tr := range e.archive.Trials {
				if tr.Score != planted(s.Space(), tr.Candidate) {
					t.Fatalf("in the archive, candidate %v has another's score", tr.Candidate)
				}
			}
		}
	})
}

func TestFaultsAreNamed(t *testing.T) {
	t.Parallel()
	good := testSpace()
	bad := Space{Fields: []Field{{Name: "a", Rows: 1, Kept: 2, Choices: []int{1}}, {Name: "b"}, {Name: "c", Choices: []int{2, 2}}}}
	for want, err := range map[string]error{
		"strategy: \"x\" is none of": second(New(Config{Strategy: "x"}, good)),
		"give one of":                second(New(Config{Budget: Budget{Bytes: 1, Params: 1}}, good)),
		"fraction: 2 is not":         second(New(Config{Budget: Budget{Fraction: 2}}, good)),
		"generations: -1":            second(New(Config{Generations: -1}, good)),
		"keeps 2 of 1 rows":          second(New(Config{}, bad)),
		"b has no width":             second(New(Config{}, bad)),
		"do not ascend":              second(New(Config{}, bad)),
		"has no fields":              second(New(Config{}, Space{})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func second(_ *Search, err error) error { return err }

// A search that is interrupted after any generation, stored and resumed goes the
// same way to the same winner.
func TestResumedSearchIsTheSameSearch(t *testing.T) {
	t.Parallel()
	everyStrategy(t, func(t *testing.T, cfg Config) {
		whole := begin(t, cfg, testSpace())
		finish(t, whole)
		for s := begin(t, cfg, testSpace()); len(s.Ask()) > 0; tell(t, s) {
			stored, err := json.Marshal(s.Trials())
			if err != nil {
				t.Fatal(err)
			}
			var trials []Trial
			if err := json.Unmarshal(stored, &trials); err != nil {
				t.Fatal(err)
			}
			r, err := Resume(cfg, testSpace(), trials)
			if err != nil {
				t.Fatal(err)
			}
			if r.Share() != s.Share() {
				t.Fatalf("generation %d: a share of %v, resumed %v", s.Generation(), s.Share(), r.Share())
			}
			if diff := cmp.Diff(s.Ask(), r.Ask(), cmp.AllowUnexported(Candidate{})); diff != "" {
				t.Fatalf("generation %d is another one\n%s", s.Generation(), diff)
			}
			finish(t, r)
			if diff := cmp.Diff(whole.Trials(), r.Trials(), cmp.AllowUnexported(Candidate{})); diff != "" {
				t.Fatalf("resumed in generation %d (-whole +resumed)\n%s", s.Generation(), diff)
			}
		}
		a, _ := whole.Best()
		if other := begin(t, Config{Strategy: cfg.Strategy, Seed: cfg.Seed + 1, Generations: cfg.Generations, Budget: cfg.Budget}, testSpace()); cfg.Strategy == Evolution {
			if _, err := Resume(Config{Seed: 99, Budget: cfg.Budget}, testSpace(), whole.Trials()); err == nil {
				t.Error("trials of another search were taken")
			}
			_ = other
		}
		if a.Candidate.Fields() == 0 {
			t.Error("no winner")
		}
	})
}

func TestAskIsRepeatableAndTellIsChecked(t *testing.T) {
	t.Parallel()
	s := begin(t, Config{}, testSpace())
	if diff := cmp.Diff(s.Ask(), s.Ask(), cmp.AllowUnexported(Candidate{})); diff != "" {
		t.Error(diff)
	}
	if err := s.Tell(nil); err == nil {
		t.Error("too few scores were taken")
	}
	bad := make([]Score, len(s.Ask()))
	bad[1].AUC = math.NaN()
	if err := s.Tell(bad); err == nil {
		t.Error("a score that is no number was taken")
	}
	if len(s.Trials()) != 0 {
		t.Error("refused scores left trials")
	}
}

// Screening scores most candidates on a part only, never lets one of them win,
// never scores a candidate twice on the same rows, and finds about as good a
// winner.
func TestScreeningSparesTheHopeless(t *testing.T) {
	t.Parallel()
	for _, strategy := range []string{Evolution, Guided, Random} {
		best := map[float64]Trial{}
		for _, screen := range []float64{1, 0.25} {
			cfg := Config{Strategy: strategy, Seed: 5, Budget: Budget{Fraction: 0.3}, Screen: screen}
			s := begin(t, cfg, testSpace())
			asked, whole := map[Candidate]float64{}, 0
			for c := s.Ask(); len(c) > 0; c = s.Ask() {
				for _, one := range c {
					if asked[one] >= s.Share() {
						t.Fatalf("%s: %v is asked for again on %v of the rows", strategy, one, s.Share())
					}
					asked[one] = s.Share()
				}
				if s.Share() == 1 {
					whole += len(c)
				}
				tell(t, s)
			}
			best[screen], _ = s.Best()
			if best[screen].Partial {
				t.Errorf("%s: %v won by a part of the rows", strategy, best[screen].Candidate)
			}
			report := s.Report(nil)
			if report.Scored != len(asked) || report.Scored-report.Screened != whole {
				t.Errorf("%s: %d candidates, %d given up, but %d and %d were asked for", strategy, report.Scored, report.Screened, len(asked), whole)
			}
			if n := len(asked); screen < 1 && (whole > n/3 || whole < n/5) {
				t.Errorf("%s: %d of %d candidates were scored on all rows", strategy, whole, n)
			}
		}
		if lost := best[1].Score.AUC - best[0.25].Score.AUC; lost > 0.002 {
			t.Errorf("%s loses an AUC of %v by screening", strategy, lost)
		}
	}
}

func TestAToleranceIsRelativeForErrorsOnly(t *testing.T) {
	for metric, values := range map[string][]float64{"rmse": {900, 905, 920}, "log_loss": {0.009, 0.00905, 0.0092}, "recall": {0.06, 0.055, 0.04}} {
		var trials []Trial
		for i, v := range values { // the AUC prefers the worst
			trials = append(trials, Trial{Parameters: int64(3 - i), Score: Score{AUC: float64(i) / 3, Metric: metric, Value: v}})
		}
		if best, small := smallestWithin(trials, 0), smallestWithin(trials, 0.01); best != trials[0] || small != trials[1] || len(Front(trials)) != 3 {
			t.Errorf("%s: the best is %+v, and within the tolerance %+v", metric, best, small)
		}
	}
}
