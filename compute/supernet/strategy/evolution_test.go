package strategy

import (
	"math"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

// Defects 1 and 2: mutation edited its parent in place, and without elitism the
// best candidate was lost.
func TestTheBestIsNeverLostOrMutated(t *testing.T) {
	t.Parallel()
	s := begin(t, Config{Seed: 1, Budget: Budget{Fraction: 0.4}}, testSpace())
	var best Trial
	for len(s.Ask()) > 0 {
		tell(t, s)
		now, ok := s.Best()
		if !ok {
			continue // the first generation is screened
		}
		if best.Candidate.Fields() > 0 && compare(now, best) > 0 {
			t.Fatalf("generation %d: the best fell from %v to %v", s.Generation(), best, now)
		}
		for _, tr := range s.Trials() {
			if !tr.Partial && tr.Score.AUC > now.Score.AUC {
				t.Fatalf("generation %d: %v is better than the best", s.Generation(), tr)
			}
		}
		if e := s.strategy.(*evolution); len(e.archive.Trials) == 0 || e.archive.Trials[0] != now || len(e.archive.Trials) > 15 {
			t.Fatalf("generation %d: the archive of %d does not begin with the best", s.Generation(), len(e.archive.Trials))
		}
		best = now
	}
}

// Defect 3: the cut point was drawn from the dimensions, not the fields, so most
// fields were never exchanged. Defect 4: parents were the first eleven only.
func TestCrossoverMixesAllFieldsOfTheWholeArchive(t *testing.T) {
	t.Parallel()
	space := testSpace()
	e := newEvolution(Config{}.WithDefaults(), space, math.MaxInt64).(*evolution)
	for i := range 15 {
		w := make([]int, len(space.Fields))
		for f := range w {
			w[f] = 1 + i%8
		}
		w[0] = 1 + i/8 // so that all parents differ
		c := NewCandidate(w)
		e.archive.Add(Trial{Candidate: c, Score: Score{AUC: 0.5 + float64(i)/100}})
	}
	if len(e.archive.Trials) != 15 {
		t.Fatalf("archive of %d", len(e.archive.Trials))
	}
	d := &draws{stream: 77}
	mixed := make([]map[int]bool, len(space.Fields))
	clones, children := 0, 2000
	for range children {
		c := e.crossover(e.parents(), d)
		different := map[int]bool{}
		for f := 1; f < c.Fields(); f++ {
			if mixed[f] == nil {
				mixed[f] = map[int]bool{}
			}
			mixed[f][c.Width(f)] = true
			different[c.Width(f)] = true
		}
		if len(different) == 1 {
			clones++
		}
	}
	for f := 1; f < len(mixed); f++ {
		if len(mixed[f]) != 8 {
			t.Errorf("field %d gets only %d of 8 widths from the parents", f, len(mixed[f]))
		}
	}
	// Two draws of one parent, or of parents that agree: about 1 in 8.
	if clones > children/4 {
		t.Errorf("%d of %d children are clones", clones, children)
	}
}

// Defect 5: the mutation's range left out width 1.
func TestMutationReachesEveryWidthOfEveryField(t *testing.T) {
	t.Parallel()
	space := testSpace()
	e := newEvolution(Config{}.WithDefaults(), space, math.MaxInt64).(*evolution)
	parent := []Trial{{Candidate: space.Largest()}}
	d := &draws{stream: 5}
	reached := map[[2]int]int{}
	changed := 0
	const children = 4000
	for range children {
		c := e.mutate(parent, d)
		for f := range c.Fields() {
			reached[[2]int{f, c.Width(f)}]++
			if c.Width(f) != 8 {
				changed++
			}
		}
	}
	for f := range space.Fields {
		for _, w := range space.Fields[f].Choices {
			if reached[[2]int{f, w}] == 0 {
				t.Errorf("field %d never gets width %d", f, w)
			}
		}
	}
	// A field is drawn anew with probability 0.1 and then differs 7 times in 8.
	want := 0.1 * 7 / 8 * children * 12
	if math.Abs(float64(changed)-want) > 5*math.Sqrt(want) {
		t.Errorf("%d fields changed, want about %.0f", changed, want)
	}
}

// The search does what it is for: it gives fields their planted widths, within a
// budget, and beats the baselines.
func TestEvolutionFindsPlantedWidths(t *testing.T) {
	t.Parallel()
	space := testSpace()
	score := map[string]float64{}
	var winner Trial
	for _, cfg := range []Config{
		{Strategy: Evolution}, {Strategy: Guided}, {Strategy: Random}, {Strategy: Sensitivity}, {Strategy: Uniform}, {Strategy: MDE},
		{Strategy: Evolution, SeedSensitivity: true, Tolerance: 2e-4},
	} {
		cfg.Budget, cfg.Seed = Budget{Fraction: 0.35}, 3
		s := begin(t, cfg, space)
		finish(t, s)
		best, _ := s.Best()
		name := cfg.Strategy
		if cfg.SeedSensitivity {
			name, winner = "seeded", best
		}
		score[name] = best.Score.AUC
	}
	t.Logf("%v; winner %v", score, winner.Candidate)
	for _, baseline := range []string{Random, Uniform, MDE} {
		for _, strategy := range []string{Evolution, Guided, Sensitivity, "seeded"} {
			if score[strategy] <= score[baseline] {
				t.Errorf("%s reaches %v, the baseline %s %v", strategy, score[strategy], baseline, score[baseline])
			}
		}
	}
	for f := range space.Fields {
		want := []int{1, 1, 2, 8, 4, 1}[f%6]
		if got := winner.Candidate.Width(f); want == 1 && got > 2 {
			t.Errorf("the useless field %d is %d wide", f, got)
		}
	}
}

func TestRandomCandidatesFitAnyFeasibleBudget(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var s Space
		for f := range rapid.IntRange(1, 6).Draw(t, "fields") {
			rows := rapid.Int64Range(0, 1000).Draw(t, "rows")
			first := rapid.IntRange(0, 2).Draw(t, "first")
			s.Fields = append(s.Fields, Field{Name: strconv.Itoa(f), Rows: rows, Kept: rapid.Int64Range(0, rows).Draw(t, "kept"), Choices: []int{first, first + 2, first + 5}})
		}
		least := s.Parameters(s.Smallest())
		limit := least + rapid.Int64Range(0, 5000).Draw(t, "more")
		d := &draws{stream: rapid.Uint64().Draw(t, "stream")}
		for range 5 {
			if c := s.random(d, limit); !s.Contains(c) || s.Parameters(c) > limit {
				t.Fatalf("candidate %v of %d parameters, limit %d", c, s.Parameters(c), limit)
			}
		}
		for name, c := range map[string]Candidate{"uniform": uniform(s, limit), "mde": mde(s, limit)} {
			if !s.Contains(c) || s.Parameters(c) > limit {
				t.Fatalf("%s gives %v of %d parameters, limit %d", name, c, s.Parameters(c), limit)
			}
		}
	})
}
