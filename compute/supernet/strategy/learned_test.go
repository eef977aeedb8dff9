package strategy

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/exact"
)

// learnedSpace has four fields of equal size and widths up to 8.
func learnedSpace(set func(f *Field, at int)) Space {
	var s Space
	for f := range 4 {
		field := Field{Name: "f", Rows: 100, Kept: 100, Choices: upTo(8)}
		set(&field, f)
		s.Fields = append(s.Fields, field)
	}
	return s
}

// ard keeps the dimensions that vary, those in front of them, and of equal ones
// those that cost least.
func TestRelevantDimensionsAreKept(t *testing.T) {
	t.Parallel()
	relevant := [][]int{{0, 1, 2}, {}, {5}, {0}} // dimensions
	s := learnedSpace(func(f *Field, at int) {
		f.Variance = make([]float64, 8)
		for d := range f.Variance {
			f.Variance[d] = 1e-6
			if slices.Contains(relevant[at], d) {
				f.Variance[d] = 1
			}
		}
	})
	want := NewCandidate([]int{3, 1, 6, 1})
	if got := ard(s, s.Parameters(want), greedySizes); got[0] != want {
		t.Errorf("within what is relevant: %v, want %v", got[0], want)
	}
	s.Fields[0].Kept, s.Fields[0].Rows = 10_000, 10_000
	if got := ard(s, 10_000+100*(1+6+1), greedySizes); got[0] != NewCandidate([]int{1, 1, 6, 1}) {
		t.Errorf("with an expensive field: %v", got[0])
	}
}

// Where dimensions are chosen one by one, pep keeps those that say most of what soft
// thresholds have left, in any places, and none of which nothing is left.
func TestWhatSoftThresholdsLeaveIsKept(t *testing.T) {
	t.Parallel()
	survey := &Survey{ByDimension: true}
	for _, squares := range [][]float64{{0, 9, 1, 4}, {0, 0, 0, 16}} { // mean squares of the rows
		of := TableSurvey{Rows: 10, Kept: 5, Moments: make([]exact.Sum, 4)}
		for d, v := range squares {
			of.Moments[d].Add(5 * v)
		}
		survey.Tables = append(survey.Tables, of)
	}
	space, err := survey.Space([]string{"a", "b"}, []int{0, 1, 2, 3, 4}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		limit int64
		want  [][]int
	}{{math.MaxInt64, [][]int{{1, 2, 3}, {3}}}, {15, [][]int{{1, 3}, {3}}}, {10, [][]int{{1}, {3}}}, {9, [][]int{nil, {3}}}} {
		got := ard(space, c.limit, greedySizes)[0]
		if dims := space.Dims(got); !reflect.DeepEqual(dims, c.want) || space.Parameters(got) > c.limit {
			t.Errorf("within %d weights: dimensions %v, want %v", c.limit, dims, c.want)
		}
	}
	// The second table is dearer, and its one dimension larger.
	space.Fields[1].Kept, space.Fields[1].Rows = 50, 50
	made := pep(space, 50, greedySizes)
	for _, want := range [][][]int{{{1, 2, 3}, nil}, {nil, {3}}} {
		if !slices.ContainsFunc(made, func(c Candidate) bool { return reflect.DeepEqual(space.Dims(c), want) }) {
			t.Errorf("%v are proposed, not the dimensions %v", made, want)
		}
	}
	for _, strategy := range []string{PEP, Evolution} { // which needs no gates
		if _, err := New(Config{Strategy: strategy}, space); err != nil {
			t.Error(err)
		}
	}
	space.Fields[1].Variance = space.Fields[1].Variance[1:]
	if _, err := New(Config{Strategy: Evolution}, space); err == nil {
		t.Error("a survey that lacks a dimension was accepted")
	}
}

// A cluster sees of a candidate's dimensions those that it has open, all see what no
// cluster has open; of fields that share a table, the one that sees most counts.
func TestTheReportTellsWhatClustersSee(t *testing.T) {
	t.Parallel()
	survey := &Survey{ByDimension: true, Gates: [][]float32{{1, 1, 1}, {1, 1, 1}}}
	for range 2 {
		of := TableSurvey{Rows: 10, Kept: 10, Moments: make([]exact.Sum, 3)}
		for d := range of.Moments {
			of.Moments[d].Add(1)
		}
		survey.Tables = append(survey.Tables, of)
	}
	// Bits of fields 0, 1 and 2, three dimensions each, the first one last.
	survey.Clusters = []Cluster{{Samples: 5, Open: []uint64{0b_111_001_011}}, {Samples: 7, Open: []uint64{0b_010_001_101}}}
	space, err := survey.Space([]string{"a", "b"}, []int{1, 2, 3}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(Config{Strategy: IHAS, Screen: 1}, space); err != nil {
		t.Fatal(err) // two fields have as many words as three
	}
	space.Fields[0].Of, space.Fields[1].Of = []int{0}, []int{1, 2}
	s, err := New(Config{Strategy: IHAS, Screen: 1}, space)
	if err != nil {
		t.Fatal(err)
	}
	for open := s.Ask(); len(open) > 0; open = s.Ask() {
		scores := make([]Score, len(open))
		for i, c := range open {
			scores[i].AUC = float64(s.space.Parameters(c))
		}
		if err := s.Tell(scores); err != nil {
			t.Fatal(err)
		}
	}
	// Field 1 has dimension 0 open in both clusters, and 1 and 2 in none.
	want := []ClusterReport{{5, []int{2, 3}}, {7, []int{2, 3}}}
	if got := s.Report(survey).Clusters; !reflect.DeepEqual(got, want) {
		t.Errorf("clusters %v, want %v", got, want)
	}
	if got := space.seen(NewCandidate([]int{1, 1})); !reflect.DeepEqual(got, [][]int{{1, 1}, {1, 1}}) {
		t.Errorf("of the first dimensions clusters see %v", got)
	}
	space.Fields[1].Of = []int{2}
	space.Clusters[1].Open = []uint64{0b_010_000_101} // and of field 2 alone only the second
	space.Fields[0].Of = []int{0, 1}
	if got := space.seen(NewCandidate([]int{3, 3})); !reflect.DeepEqual(got, [][]int{{3, 3}, {2, 1}}) {
		t.Errorf("clusters see %v", got)
	}
	space.Clusters[0].Open = nil
	if _, err := New(Config{Strategy: IHAS}, space); err == nil {
		t.Error("a cluster without gates was accepted")
	}
}

func TestSoftWidthsAreScaledIntoTheLimit(t *testing.T) {
	t.Parallel()
	soft := []float32{8.1, 3.6, 2, 0.2}
	s := learnedSpace(func(f *Field, at int) { f.Gates = []float32{soft[at]} })
	if got, want := dnis(s, math.MaxInt64, greedySizes)[0], NewCandidate([]int{8, 4, 2, 1}); got != want {
		t.Errorf("without a limit: %v, want %v", got, want)
	}
	got := dnis(s, 800, greedySizes)[0]
	if s.Parameters(got) > 800 || s.Parameters(got) < 600 || !slices.IsSortedFunc(got.Widths(), func(a, b int) int { return b - a }) {
		t.Errorf("within 800 weights: %v with %d", got, s.Parameters(got))
	}
}

// Gates of dimensions: what is kept is the largest of gate times root mean square, in
// any place; a closed gate goes even without a limit.
func TestSingleDimensionsAreChosenByTheirWorth(t *testing.T) {
	t.Parallel()
	survey := &Survey{ByDimension: true}
	gates := [][]float32{{1, 0, 0.5}, {-0.1, 1.2, 0.25}}
	squares := [][]float64{{4, 100, 64}, {9, 1, 16}} // mean squares; worth 2 0 4, 0 1 1
	for i := range gates {
		of := TableSurvey{Rows: 10, Kept: 10, Moments: make([]exact.Sum, 3)}
		for d, v := range squares[i] {
			of.Moments[d].Add(10 * v)
		}
		survey.Tables, survey.Gates = append(survey.Tables, of), append(survey.Gates, gates[i])
	}
	space, err := survey.Space([]string{"a", "b"}, []int{0, 1, 2, 3}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		limit int64
		want  [][]int
	}{
		{math.MaxInt64, [][]int{{0, 2}, {1, 2}}}, {40, [][]int{{0, 2}, {1, 2}}}, {39, [][]int{{0, 2}, nil}}, {19, [][]int{{2}, nil}}, {9, [][]int{nil, nil}},
	} {
		got := dnis(space, c.limit, greedySizes)[0]
		if dims := space.Dims(got); !reflect.DeepEqual(dims, c.want) || space.Parameters(got) > c.limit {
			t.Errorf("within %d weights: dimensions %v, want %v", c.limit, dims, c.want)
		}
		if o := space.Request([]Candidate{got}, 1); !reflect.DeepEqual(o.Dims, [][][]int{c.want}) {
			t.Errorf("workers are told dimensions %v, want %v", o.Dims, c.want)
		}
	}
	s, err := New(Config{Strategy: DNIS, Screen: 1, Budget: Budget{Params: 20}}, space)
	if err != nil {
		t.Fatal(err)
	}
	for open := s.Ask(); len(open) > 0; open = s.Ask() {
		if err := s.Tell(make([]Score, len(open))); err != nil {
			t.Fatal(err)
		}
	}
	if r := s.Report(survey); len(r.Fields[0].Dims) != r.Fields[0].Width {
		t.Errorf("the report has width %d and dimensions %v", r.Fields[0].Width, r.Fields[0].Dims)
	}
	survey.Gates[1] = survey.Gates[1][:1]
	if space, err = survey.Space([]string{"a", "b"}, []int{0, 1, 2, 3}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := New(Config{Strategy: DNIS}, space); err == nil {
		t.Error("a supernet that lacks gates was accepted")
	}
}

func TestTheMostProbableWidthsAreScaledIntoTheLimit(t *testing.T) {
	t.Parallel()
	likely := []int{8, 4, 2, 1}
	s := learnedSpace(func(f *Field, at int) {
		f.Gates = make([]float32, 8)
		for c := range f.Gates {
			f.Gates[c] = -float32(max(c+1, likely[at]) - min(c+1, likely[at]))
		}
	})
	if got, want := autodim(s, math.MaxInt64, greedySizes)[0], NewCandidate(likely); got != want {
		t.Errorf("without a limit: %v, want %v", got, want)
	}
	got := autodim(s, 800, greedySizes)[0]
	if want := NewCandidate([]int{4, 2, 1, 1}); got != want {
		t.Errorf("within 800 weights: %v, want %v", got, want)
	}
	// Smaller ones, too, are only there for a tolerance and a front to choose from.
	for _, c := range []struct {
		cfg  Config
		want bool
	}{{Config{}, false}, {Config{Tolerance: 0.01}, true}, {Config{Pareto: true}, true}} {
		c.cfg.Strategy = AutoDim
		search, err := New(c.cfg, s)
		if err != nil {
			t.Fatal(err)
		}
		if asked := search.Ask(); asked[0] != NewCandidate(likely) || len(asked) > 1 != c.want {
			t.Errorf("%+v asks for %v, the first one should be %v", c.cfg, asked, got)
		}
	}
	if _, err := New(Config{Strategy: AutoDim}, learnedSpace(func(*Field, int) {})); err == nil {
		t.Error("a supernet without gates was accepted")
	}
}
