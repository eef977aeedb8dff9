package strategy

import (
	"encoding/json"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestAChangedCopyLeavesTheCandidateAlone(t *testing.T) {
	t.Parallel()
	widths := []int{1, 2, 3}
	c := NewCandidate(widths)
	widths[0] = 9
	c.Widths()[1] = 9
	d := c.With(2, 9)
	if c != NewCandidate([]int{1, 2, 3}) || d != NewCandidate([]int{1, 2, 9}) {
		t.Errorf("candidates are %v and %v", c, d)
	}
}

// Defect 6: the count used the index of the last dimension, one too few.
func TestParameterCountIsExact(t *testing.T) {
	t.Parallel()
	s := Space{Fields: []Field{{Name: "a", Rows: 10, Kept: 7, Choices: upTo(4)}, {Name: "b", Rows: 5, Kept: 5, Choices: []int{0, 4}}}}
	if got := s.Parameters(NewCandidate([]int{1, 0})); got != 7 {
		t.Errorf("%d parameters", got)
	}
	if got := s.Parameters(NewCandidate([]int{4, 4})); got != 28+20 {
		t.Errorf("%d parameters", got)
	}
	if got := s.FullParameters(); got != 60 {
		t.Errorf("%d parameters in full", got)
	}
}

func TestBudgetIsExactAndInfeasibleOnesNameTheSmallest(t *testing.T) {
	t.Parallel()
	s := testSpace()
	least := s.Parameters(s.Smallest())
	for _, b := range []Budget{{Params: least}, {Bytes: 4 * least}} {
		search, err := New(Config{Budget: b, Strategy: Random}, s)
		if err != nil {
			t.Fatalf("the smallest candidate's own budget %+v: %v", b, err)
		}
		if c := search.Ask(); len(c) != 1 || c[0] != s.Smallest() {
			t.Errorf("budget %+v: candidates %v, want the smallest alone", b, c)
		}
	}
	for _, b := range []Budget{{Params: least - 1}, {Bytes: 4*least - 1}, {Fraction: 0.01}} {
		_, err := New(Config{Budget: b}, s)
		if !errors.Is(err, ErrInfeasible) || !strings.Contains(err.Error(), "params: "+strconv.FormatInt(least, 10)) {
			t.Errorf("budget %+v: %v", b, err)
			continue
		}
		fraction, _ := strconv.ParseFloat(regexp.MustCompile(`fraction: ([0-9.]+)`).FindStringSubmatch(err.Error())[1], 64)
		if _, err := (Budget{Fraction: fraction}).Limit(s, 4); err != nil {
			t.Errorf("the fraction that was named: %v", err)
		}
	}
}

func TestRankCorrelation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b []int
		want float64
	}{
		{[]int{1, 2, 3, 4}, []int{10, 20, 30, 40}, 1},
		{[]int{1, 2, 3, 4}, []int{4, 3, 2, 1}, -1},
		{[]int{0, 0, 1, 2, 4, 8}, []int{1, 2, 1, 4, 4, 8}, 0.8508410},
		{[]int{1, 1, 1}, []int{1, 2, 3}, 0},
	} {
		if got := rankCorrelation(c.a, c.b); math.Abs(got-c.want) > 1e-6 {
			t.Errorf("%v and %v: %v, want %v", c.a, c.b, got, c.want)
		}
	}
}

func TestFrontHasNothingDominated(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var trials []Trial
		for i := range rapid.IntRange(0, 30).Draw(t, "n") {
			trials = append(trials, Trial{Candidate: NewCandidate([]int{i}),
				Parameters: rapid.Int64Range(0, 8).Draw(t, "size"), Score: Score{AUC: float64(rapid.IntRange(0, 8).Draw(t, "auc"))}})
		}
		front := Front(trials)
		for _, tr := range trials {
			covered := slices.ContainsFunc(front, func(f Trial) bool { return f.Parameters <= tr.Parameters && f.Score.AUC >= tr.Score.AUC })
			if !covered {
				t.Fatalf("%v is in no relation to the front %v", tr, front)
			}
		}
		for i := 1; i < len(front); i++ {
			if front[i].Parameters <= front[i-1].Parameters || front[i].Score.AUC <= front[i-1].Score.AUC {
				t.Fatalf("the front does not ascend: %v", front)
			}
		}
	})
}

func TestCandidateJSON(t *testing.T) {
	t.Parallel()
	c := NewCandidate([]int{0, 1, 300})
	b, err := json.Marshal(c)
	if err != nil || string(b) != "[0,1,300]" {
		t.Fatalf("%s, %v", b, err)
	}
	var back Candidate
	if err := json.Unmarshal(b, &back); err != nil || back != c {
		t.Errorf("%v, %v", back, err)
	}
	if err := json.Unmarshal([]byte("[70000]"), &back); err == nil {
		t.Error("a width of 70000 was taken")
	}
	if c.String() != "0 1 300" {
		t.Error(c.String())
	}
}
