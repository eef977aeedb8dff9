package frontier

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
)

// Scorer returns the points of some candidates, which do not depend on each other.
type Scorer func([]Candidate) ([]Point, error)

// levels are the shares by which the points of a frontier are meant to raise the loss.
var levels = []float64{0.0004, 0.002, 0.007, 0.025}

const (
	// shapeShare is the largest part of a level that cuts may use. The rest is for rows and bits.
	shapeShare = 0.9
	// The tables are expected to shrink with this power of the loss that they may cause.
	tablePower = 0.35
	// sideWeight is how much the cost of a prediction and the servers' memory each count beside the bytes of a point.
	sideWeight = 0.3
	// cutsMax bounds the cuts of a search.
	cutsMax = 40
	// refinements is how often a budget of auto halves the gap between a good point and the next level. It goes on up to
	// refinementsMax times while the good point is more than twice as large as the other.
	refinements, refinementsMax = 2, 4
	// negligible is the shortfall that a model within a ceiling gives up to be smaller.
	negligible = 0.1
	// leastSlack is the share of a ceiling that a second attempt gives up beyond the error of the first.
	leastSlack = 0.005
)

type search struct {
	budget job.Budget
	scorer Scorer
	// ahead is told what is likely to be scored next. It may be nil.
	ahead func([]Candidate)
	// err is the scorer's first one. After it, all candidates are refused.
	err    error
	scored map[Candidate]Point
	// shapes are each cut from the one before. points are the complete models, the full one first.
	shapes, points []Point
	// plain is the full network with fewer rows and bits. It tells how large the tables are.
	plain Point
	// encoded has what has become of predicted points.
	encoded map[Candidate]Point
}

// Search finds the frontier of a model, and its best point for a budget.
func Search(budget job.Budget, scorer Scorer) (*Frontier, error) {
	return newSearch(budget, scorer).run(0)
}

func newSearch(budget job.Budget, scorer Scorer) *search {
	return &search{budget: budget, scorer: scorer, scored: map[Candidate]Point{}, encoded: map[Candidate]Point{}}
}

func (s *search) run(number int) (*Frontier, error) {
	if s.shapes = s.score(Candidate{}, Candidate{Method: Full})[:1]; s.err != nil {
		return nil, s.err
	}
	if f := s.keep(); f != nil || s.err != nil {
		return f, s.err
	}
	s.shrink()
	s.expect(s.early(levels))
	s.score(Candidate{Cuts: string(Uniform)}) // now, because a worker that has made cuts has read the training records
	s.plain = s.score(s.baselines(levels[1])[0])[0]
	s.expect(s.later())
	shown := s.score(s.planned(levels)...)
	level := 0.0
	if s.budget.Serving == job.AutoBudget {
		level = s.refine(shown)
	} else {
		s.fill(shown)
	}
	s.expect(s.folded())
	shown = append(shown, s.score(s.baselines(level)...)...)
	s.expect()
	s.score(s.folded()...)
	f := s.frontier(shown)
	if number > 0 && number <= len(f.Points) {
		f.Points[number-1] = s.encode(f.Points[number-1])
	}
	if s.err != nil {
		return nil, s.err
	}
	return f, nil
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

// baselines are the two simpler models that compete with those of the supernet. With a level of 0 they fill the budget.
func (s *search) baselines(level float64) []Candidate {
	return []Candidate{
		{Method: TablesOnly, Budget: s.budget.Serving, TableLoss: level},
		{Method: OneWidth, Cuts: string(Uniform), Budget: s.budget.Serving, TableLoss: level},
	}
}

// planned is at for each of some levels.
func (s *search) planned(levels []float64) (all []Candidate) {
	for _, level := range levels {
		all = append(all, s.at(level))
	}
	return all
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
		if last.ShapeLoss > slices.Max(levels)/2 && s.quick(last) && (!sized || 2*uint64(last.Bytes) < limit) {
			return
		}
		s.expectBesideCut(last, kind, kinds, prices)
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
	left := func(p Point) float64 { return level - min(max(0, p.ShapeLoss), shapeShare*level) }
	size := func(p Point) float64 {
		tables := float64(float64(s.plain.TableBytes) * kernel.Pow(levels[1]/left(p), tablePower))
		return (float64(p.Bytes) + tables) * kernel.Pow(float64(p.Cost)*float64(p.ServerBytes), sideWeight)
	}
	shape := s.shapes[0]
	for _, next := range s.shapes {
		if next.ShapeLoss <= shapeShare*level && size(next) < size(shape) || !s.quick(shape) {
			shape = next
		}
	}
	return Candidate{Method: Supernet, Cuts: shape.Cuts, Budget: s.budget.Serving, TableLoss: left(shape)}
}

// refine looks between the levels for a smaller model that is still good, and returns its level.
func (s *search) refine(planned []Point) float64 {
	bounds, good := slices.Concat([]float64{levels[0] / 16}, levels, []float64{4 * slices.Max(levels)}), 0
	for good < len(planned) && planned[good].Shortfall <= 1 {
		good++
	}
	low, high := bounds[good], bounds[good+1]
	far := func() bool {
		larger, smaller := s.scored[s.at(low)].Bytes, s.scored[s.at(high)].Bytes
		return smaller > 0 && larger > 2*smaller
	}
	for i := 0; i < refinements || i < refinementsMax && far(); i++ {
		level := math.Sqrt(low * high)
		if i+1 < refinements {
			s.expect(s.planned([]float64{math.Sqrt(low * level), math.Sqrt(level * high)}), s.baselines(level))
		} else {
			s.expect(s.folded(), s.baselines(level), s.baselines(low))
		}
		if s.score(s.at(level))[0].Shortfall <= 1 {
			low = level
		} else {
			high = level
		}
	}
	return low
}

// fill gives the whole budget to the shapes of the levels around it, or else to smaller ones.
func (s *search) fill(planned []Point) {
	var all []Candidate
	add := func(cuts string) {
		all = append(all, Candidate{Method: Supernet, Cuts: cuts, Budget: s.budget.Serving})
	}
	first := slices.IndexFunc(planned, s.fits)
	if first < 0 {
		first = len(planned) - 1
		add(s.shapes[len(s.shapes)-1].Cuts)
	}
	for _, p := range planned[max(0, first-2) : first+1] {
		add(p.Cuts)
	}
	s.score(all...)
}

// folded proposes the best model so far with its statistics folded. That takes some accuracy, which finer rows may make up for.
func (s *search) folded() []Candidate {
	best, ok := s.choose()
	if !ok || !best.Foldable || best.Method == Full {
		return nil
	}
	folded := Candidate{Method: Supernet, Cuts: best.Cuts + string(Folded), Budget: best.Budget, TableLoss: best.TableLoss}
	finer := folded
	finer.TableLoss /= 3
	return []Candidate{folded, finer}
}

// choose returns the smallest model within the ceilings that is as good as the best one there.
func (s *search) choose() (chosen Point, ok bool) {
	auto := s.budget.Serving == job.AutoBudget
	within := slices.DeleteFunc(slices.Clone(s.points), func(p Point) bool { return !s.fits(p) || p.Method == Full && !auto })
	if len(within) == 0 {
		return chosen, false
	}
	bound := negligible + slices.MinFunc(within, func(a, b Point) int { return cmp.Compare(a.Shortfall, b.Shortfall) }).Shortfall
	if auto {
		bound = max(bound, 1)
	}
	return slices.MinFunc(slices.DeleteFunc(within, func(p Point) bool { return p.Shortfall > bound }), bySize), true
}

// settle is choose for a model whose points may be predicted. It has the chosen one encoded, and chooses again if the whole model
// does not keep what the sample has promised.
func (s *search) settle() (chosen Point, ok bool) {
	for {
		if chosen, ok = s.choose(); !ok || !chosen.Predicted {
			return chosen, ok
		}
		whole := s.encode(chosen)
		if s.fits(whole) && (s.budget.Serving != job.AutoBudget || whole.Shortfall <= 1 || chosen.Shortfall > 1) {
			return whole, true
		}
		// The next point within the tolerance may be far larger, so a more careful one of this kind competes with it.
		if careful := chosen.Candidate; whole.Shortfall > 1 && careful.TableLoss > levels[0]/16 {
			careful.TableLoss /= 2
			s.score(careful)
		}
	}
}

// encode returns a predicted point with all its rows, which then takes its place. A point that was to fill the budget and turns out
// larger is fitted again with more slack.
func (s *search) encode(p Point) Point {
	if !p.Predicted {
		return p
	}
	c := p.Candidate
	s.points = slices.DeleteFunc(s.points, func(q Point) bool { return q.Candidate == c })
	c.Encoded = true
	whole := s.score(c)[0]
	if c.TableLoss == 0 && whole.Refused == "" && s.quick(whole) && !s.fits(whole) {
		c.Encoded = false
		c.Slack = min(1, float64(2*c.Slack)+float64(max(0, whole.Bytes-p.Bytes))/float64(max(1, whole.TableBytes))+leastSlack)
		whole = Point{Refused: "it does not fit"}
		if p.Slack < 1 {
			whole = s.encode(s.score(c)[0])
		}
	}
	s.encoded[p.Candidate] = whole
	return whole
}

func bySize(a, b Point) int { return cmp.Compare(a.Bytes, b.Bytes) }

func (s *search) frontier(shown []Point) *Frontier {
	f := &Frontier{Points: []Point{s.points[0]}}
	place := func(q Point) int { // in a tiny model, several levels give the same one
		return slices.IndexFunc(f.Points, func(p Point) bool { return p.Method == q.Method && p.Cuts == q.Cuts && p.Bytes == q.Bytes })
	}
	chosen, ok := s.settle()
	f.Candidates = len(s.scored)
	if !ok { // it shows how far the budget is off
		chosen = slices.MinFunc(s.points, bySize)
	}
	for _, p := range slices.Insert(shown, 0, chosen) {
		if whole, ok := s.encoded[p.Candidate]; ok {
			p = whole
		}
		if p.Refused == "" && place(p) < 0 {
			f.Points = append(f.Points, p)
		}
	}
	if slices.SortStableFunc(f.Points[1:], func(a, b Point) int { return bySize(b, a) }); ok {
		f.Chosen = 1 + place(chosen)
	}
	return f
}
