package frontier

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/coordinator/job"
)

// Scorer returns the points of some candidates, which do not depend on each other.
type Scorer func([]Candidate) ([]Point, error)

// levels are the shares by which the points of a frontier are meant to raise the loss.
var levels = []float64{0.0004, 0.002, 0.007, 0.025}

const (
	// shapeShare is the part of a level that cuts may use. The rest is for rows and bits.
	shapeShare = 0.4
	// cutsMax bounds the cuts of a search.
	cutsMax = 40
	// refinements is how often a budget of auto halves the gap between a good point and the next level.
	refinements = 2
	// negligible is the shortfall that a model within a ceiling gives up to be smaller.
	negligible = 0.1
)

type search struct {
	budget job.Budget
	scorer Scorer
	// err is the scorer's first one. After it, all candidates are refused.
	err    error
	scored map[Candidate]Point
	// shapes are each cut from the one before. points are the complete models, the full one first.
	shapes, points []Point
}

// Search finds the frontier of a model, and its best point for a budget.
func Search(budget job.Budget, scorer Scorer) (*Frontier, error) {
	s := &search{budget: budget, scorer: scorer, scored: map[Candidate]Point{}}
	if s.shapes = s.score(Candidate{}, Candidate{Method: Full})[:1]; s.err != nil {
		return nil, s.err
	}
	s.shrink()
	var planned []Candidate
	for _, level := range levels {
		planned = append(planned, s.at(level))
	}
	shown := s.score(planned...)
	like := Candidate{Budget: budget.Serving}
	if budget.Serving == job.AutoBudget {
		like.TableLoss = s.refine(shown)
	} else {
		s.fill(shown)
	}
	plain, uniform := like, like
	plain.Method, uniform.Method, uniform.Cuts = TablesOnly, OneWidth, string([]byte{Uniform, Polish})
	shown = append(shown, s.score(plain, uniform)...)
	if s.err != nil {
		return nil, s.err
	}
	return s.frontier(shown), nil
}

// score asks for the candidates that it has not seen.
func (s *search) score(all ...Candidate) (points []Point) {
	var asked []Candidate
	for _, c := range all {
		if _, seen := s.scored[c]; !seen {
			asked, s.scored[c] = append(asked, c), Point{Refused: "the search has failed"}
		}
	}
	var answers []Point
	if len(asked) > 0 && s.err == nil {
		answers, s.err = s.scorer(asked)
	}
	for _, p := range answers {
		if s.scored[p.Candidate] = p; p.Method != "" && p.Refused == "" {
			s.points = append(s.points, p)
		}
	}
	for _, c := range all {
		points = append(points, s.scored[c])
	}
	return points
}

// burden weighs the size of a shape, its memory on the servers and its cost alike.
func burden(p Point) float64 {
	return kernel.Ln(float64(p.Bytes)*float64(p.ServerBytes)*float64(p.Cost)) / 3
}

// shrink makes the cut with the lowest price, in loss per burden, until the shapes are too poor for any level. Prices tend to rise,
// so a kind of cut is tried again only when its last price is the lowest.
func (s *search) shrink() {
	kinds, prices := []byte{Layers, Fields, Dimensions}, map[byte]float64{}
	cheapest := func() byte {
		return slices.MinFunc(kinds, func(a, b byte) int { return cmp.Compare(prices[a], prices[b]) })
	}
	limit, sized := job.ParseBytes(s.budget.Serving, math.MaxInt64/4)
	for len(s.shapes) <= cutsMax && !math.IsInf(prices[cheapest()], 1) {
		last, kind := s.shapes[len(s.shapes)-1], cheapest()
		if last.ShapeLoss > shapeShare*slices.Max(levels) && s.quick(last) && (!sized || 2*uint64(last.Bytes) < limit) {
			return
		}
		next := s.score(Candidate{Cuts: last.Cuts + string(kind)})[0]
		if prices[kind] = math.Inf(1); next.Refused != "" || burden(next) >= burden(last) {
			continue
		}
		prices[kind] = max(0, next.ShapeLoss-last.ShapeLoss) / (burden(last) - burden(next))
		if prices[kind] <= max(levels[0], 1.5*prices[cheapest()]) {
			s.shapes = append(s.shapes, next)
		}
	}
}

// quick reports whether a point keeps the ceiling of the cost.
func (s *search) quick(p Point) bool {
	share := s.budget.CostShare()
	return share == 0 || float64(p.Cost) <= share*float64(s.points[0].Cost)
}

// fits reports whether it keeps both ceilings.
func (s *search) fits(p Point) bool {
	limit, sized := job.ParseBytes(s.budget.Serving, uint64(s.points[0].TableBytes))
	if strings.HasSuffix(s.budget.Serving, "%") {
		p.Bytes = p.TableBytes
	}
	return p.Refused == "" && s.quick(p) && (!sized || uint64(p.Bytes) <= limit)
}

// at proposes the smallest model that is expected to lose a share.
func (s *search) at(level float64) Candidate {
	shape := s.shapes[0]
	for _, next := range s.shapes {
		if next.ShapeLoss <= shapeShare*level || !s.quick(shape) {
			shape = next
		}
	}
	return Candidate{Method: Supernet, Cuts: polished(shape), Budget: s.budget.Serving, TableLoss: (1 - shapeShare) * level}
}

func polished(shape Point) string {
	if shape.Cuts == "" {
		return ""
	}
	return shape.Cuts + string(Polish)
}

// refine looks between the levels for a smaller model that is still good, and returns its TableLoss.
func (s *search) refine(planned []Point) float64 {
	bounds, good := slices.Concat([]float64{levels[0] / 16}, levels, []float64{4 * slices.Max(levels)}), 0
	for good < len(planned) && planned[good].Shortfall <= 1 {
		good++
	}
	low, high := bounds[good], bounds[good+1]
	for range refinements {
		if level := math.Sqrt(low * high); s.score(s.at(level))[0].Shortfall <= 1 {
			low = level
		} else {
			high = level
		}
	}
	return s.at(low).TableLoss
}

// fill gives the whole budget to the shapes of the levels around it, or else to smaller ones.
func (s *search) fill(planned []Point) {
	var all []Candidate
	add := func(cuts string) { all = append(all, Candidate{Method: Supernet, Cuts: cuts, Budget: s.budget.Serving}) }
	first := slices.IndexFunc(planned, s.fits)
	if first < 0 {
		first = len(planned) - 1
		add(polished(s.shapes[len(s.shapes)-1]))
	}
	for _, p := range planned[max(0, first-2) : first+1] {
		add(p.Cuts)
	}
	s.score(all...)
}

// choose returns the smallest model within the ceilings that is as good as the best one there.
func (s *search) choose() (chosen Point, ok bool) {
	auto := s.budget.Serving == job.AutoBudget
	within := slices.DeleteFunc(slices.Clone(s.points), func(p Point) bool { return !s.fits(p) || p.Method == Full && !auto })
	if len(within) == 0 {
		return chosen, false
	}
	bound := negligible + max(0, slices.MinFunc(within, func(a, b Point) int { return cmp.Compare(a.Shortfall, b.Shortfall) }).Shortfall)
	if auto {
		bound = max(bound, 1)
	}
	return slices.MinFunc(slices.DeleteFunc(within, func(p Point) bool { return p.Shortfall > bound }), bySize), true
}

func bySize(a, b Point) int { return cmp.Compare(a.Bytes, b.Bytes) }

func (s *search) frontier(shown []Point) *Frontier {
	f := &Frontier{Points: []Point{s.points[0]}, Candidates: len(s.scored)}
	place := func(c Candidate) int { return slices.IndexFunc(f.Points, func(p Point) bool { return p.Candidate == c }) }
	chosen, ok := s.choose()
	if !ok { // it shows how far the budget is off
		chosen = slices.MinFunc(s.points, bySize)
	}
	for _, p := range append(shown, chosen) {
		if p.Refused == "" && place(p.Candidate) < 0 {
			f.Points = append(f.Points, p)
		}
	}
	if slices.SortStableFunc(f.Points[1:], func(a, b Point) int { return bySize(b, a) }); ok {
		f.Chosen = 1 + place(chosen.Candidate)
	}
	return f
}
