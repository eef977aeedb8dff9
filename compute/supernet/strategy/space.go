package strategy

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet"
)

// Field is one thing to choose: the width of a table or, with Levels, which of its
// rows are kept, or with Precisions the format that they are stored in.
type Field struct {
	Name string `json:"name"`
	// Of are the numbers of the data's fields whose values a table has.
	Of []int `json:"-"`
	// Rows are all its rows, Kept those above the pruning threshold: only they are
	// stored after the search.
	Rows int64 `json:"rows"`
	Kept int64 `json:"kept"`
	// Choices are the widths it may get, ascending. The last one is its width in
	// the supernet.
	Choices []int `json:"choices"`
	// Levels are what choices 1, 2, ... mean when it is about rows: the last one
	// keeps all that are above the threshold.
	Levels []Level `json:"levels,omitempty"`
	// Precisions are what choices 1, 2, ... mean when it is about the format, that of
	// the fewest bits first.
	Precisions []string `json:"precisions,omitempty"`
	// Variance is the mean square of every dimension of the kept rows, Gates what a
	// supernet with soft gates learned: both may be empty.
	Variance []float64 `json:"-"`
	Gates    []float32 `json:"-"`
	// Worth, when it is not nil, ranks the dimensions: a width keeps so many of those
	// worth most, not the first ones.
	Worth []float64 `json:"-"`
}

// ranked are the dimensions in the order in which a field keeps them: by Worth, of equal
// ones the first comes first.
func (f Field) ranked() []int {
	order := make([]int, f.Choices[len(f.Choices)-1])
	for d := range order {
		order[d] = d
	}
	if f.Worth != nil {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(f.Worth[b], f.Worth[a]) })
	}
	return order
}

// Level says which rows of a table are kept, of those that its pruning threshold
// leaves: those whose importance is above a number.
type Level struct {
	Kept  int64   `json:"kept"`
	Above float32 `json:"above"`
}

// Space is what can be chosen: the widths of all tables, and behind them, when rows
// are chosen too, the levels of all tables, and then, when they are, their precisions.
type Space struct {
	Fields []Field `json:"fields"`
	// Clusters are the groups of samples with dimensions of their own; empty without.
	// They choose within the widths: what is stored, and counted, is what any needs.
	Clusters []Cluster `json:"-"`
	// RowBytes is what the weights of a row of some width take where the result is stored, if that is not
	// as much for each weight; else nil. Where precisions are chosen it is that of the supernet, float32.
	RowBytes func(width int) int64 `json:"-"`
}

// Tables is the number of tables.
func (s Space) Tables() int {
	n := len(s.Fields)
	switch {
	case n == 0 || s.Fields[n-1].Levels == nil && s.Fields[n-1].Precisions == nil:
		return n
	case s.Fields[n-1].Precisions != nil && s.Fields[n/3].Levels != nil:
		return n / 3
	}
	return n / 2
}

// choosesRows and choosesPrecisions report what is chosen beside the widths.
func (s Space) choosesRows() bool {
	n := s.Tables()
	return n < len(s.Fields) && s.Fields[n].Levels != nil
}

func (s Space) choosesPrecisions() bool {
	return len(s.Fields) > 0 && s.Fields[len(s.Fields)-1].Precisions != nil
}

// WithPrecisions returns the space in which every table is also stored in one of these formats.
func (s Space) WithPrecisions(precisions []string) Space {
	if len(precisions) == 0 {
		return s
	}
	bits := slices.Clone(precisions)
	slices.SortFunc(bits, func(a, b string) int { return cmp.Compare(embedding.RowBytes(a, wide), embedding.RowBytes(b, wide)) })
	s.Fields = slices.Clone(s.Fields)
	for _, f := range s.Fields[:s.Tables()] {
		f := Field{Name: f.Name + " precision", Rows: f.Rows, Kept: f.Kept, Precisions: bits}
		for i := range bits {
			f.Choices = append(f.Choices, i+1)
		}
		s.Fields = append(s.Fields, f)
	}
	return s
}

// wide is a width at which the bytes of a row are mostly its weights.
const wide = 1024

// Widths are a candidate's, by table.
func (s Space) Widths(c Candidate) []int { return c.Widths()[:s.Tables()] }

// Dims are the dimensions that a candidate keeps, ascending, by table; nil: the first
// ones, as many as its width.
func (s Space) Dims(c Candidate) [][]int {
	if len(s.Fields) == 0 || s.Fields[0].Worth == nil {
		return nil
	}
	all := make([][]int, s.Tables())
	for t := range all {
		all[t] = slices.Sorted(slices.Values(s.Fields[t].ranked()[:c.Width(t)]))
	}
	return all
}

// Masks are the gates of the clusters' centres as numbers, 1 for open ones, one cluster
// behind the other, size in all.
func (s Space) Masks(size int) []float32 {
	open := make([]float32, size)
	for i, c := range s.Clusters {
		n := size / len(s.Clusters)
		supernet.Unpack(open[i*n:(i+1)*n], c.Open)
	}
	return open
}

// gates is the number of gates of a cluster: of all fields of the data, each with all
// dimensions.
func (s Space) gates() (n int) {
	for _, f := range s.Fields[:s.Tables()] {
		n += len(f.Of) * f.Choices[len(f.Choices)-1]
	}
	return n
}

// seen is how many dimensions of a candidate the samples of a cluster see, by cluster and
// table; of fields that share a table, what the one sees that sees most.
func (s Space) seen(c Candidate) [][]int {
	n, dims := s.gates(), s.Dims(c)
	masks := s.Masks(n * len(s.Clusters))
	supernet.ClusterMasks(masks, n)
	all := make([][]int, len(s.Clusters))
	for i := range all {
		for t, field := range s.Fields[:s.Tables()] {
			most := 0
			for _, f := range field.Of {
				at, see := i*n+f*field.Choices[len(field.Choices)-1], 0
				for _, d := range dims[t] {
					see += int(masks[at+d])
				}
				most = max(most, see)
			}
			all[i] = append(all[i], most)
		}
	}
	return all
}

// Level reports which rows of a table a candidate keeps.
func (s Space) Level(c Candidate, table int) Level {
	if !s.choosesRows() {
		return Level{Kept: s.Fields[table].Kept, Above: all}
	}
	at := s.Tables() + table
	return s.Fields[at].Levels[c.Width(at)-1]
}

// Precisions are the formats that the tables of a candidate are stored in; nil: it has no say in that.
func (s Space) Precisions(c Candidate) []string {
	if !s.choosesPrecisions() {
		return nil
	}
	n := s.Tables()
	each := make([]string, n)
	for t := range each {
		at := len(s.Fields) - n + t
		each[t] = s.Fields[at].Precisions[c.Width(at)-1]
	}
	return each
}

// all is below every importance.
const all = -1

// Request is what workers are told to score.
func (s Space) Request(candidates []Candidate, share float64) ScoreRequest {
	o := ScoreRequest{Share: share, Clusters: s.Clusters}
	for _, c := range candidates {
		o.Candidates = append(o.Candidates, NewCandidate(s.Widths(c)))
		if dims := s.Dims(c); dims != nil {
			o.Dims = append(o.Dims, dims)
		}
		if precisions := s.Precisions(c); precisions != nil {
			o.Precisions = append(o.Precisions, precisions)
		}
		if !s.choosesRows() {
			continue
		}
		above := make([]float32, s.Tables())
		for t := range above {
			above[t] = s.Level(c, t).Above
		}
		o.Above = append(o.Above, above)
	}
	return o
}

// Validate reports all faults.
func (s Space) Validate() error {
	var faults []error
	if len(s.Fields) == 0 {
		faults = append(faults, errors.New("the search space has no fields"))
	}
	for _, f := range s.Fields {
		switch {
		case len(f.Choices) == 0:
			faults = append(faults, fmt.Errorf("field %s has no width to choose", f.Name))
		case f.Choices[0] < 0 || f.Choices[len(f.Choices)-1] > math.MaxUint16:
			faults = append(faults, fmt.Errorf("field %s: widths %v are not in [0, %d]", f.Name, f.Choices, math.MaxUint16))
		case f.Levels != nil && len(f.Levels) != len(f.Choices):
			faults = append(faults, fmt.Errorf("field %s has %d levels and %d choices", f.Name, len(f.Levels), len(f.Choices)))
		case f.Precisions != nil && len(f.Precisions) != len(f.Choices):
			faults = append(faults, fmt.Errorf("field %s has %d precisions and %d choices", f.Name, len(f.Precisions), len(f.Choices)))
		case f.Kept < 0 || f.Kept > f.Rows:
			faults = append(faults, fmt.Errorf("field %s keeps %d of %d rows", f.Name, f.Kept, f.Rows))
		}
		for i := 1; i < len(f.Choices); i++ {
			if f.Choices[i] <= f.Choices[i-1] {
				faults = append(faults, fmt.Errorf("field %s: widths %v do not ascend", f.Name, f.Choices))
				break
			}
		}
	}
	if len(faults) > 0 {
		return errors.Join(faults...)
	}
	for i, c := range s.Clusters {
		if n := s.gates(); len(c.Open) != supernet.Words(n) || s.Fields[0].Worth == nil {
			return fmt.Errorf("cluster %d has %d words of gates, want those of %d, by dimension", i, len(c.Open), n)
		}
	}
	return nil
}

// Contains reports whether every width is one of its field's choices.
func (s Space) Contains(c Candidate) bool {
	if c.Fields() != len(s.Fields) {
		return false
	}
	for f := range s.Fields {
		if !slices.Contains(s.Fields[f].Choices, c.Width(f)) {
			return false
		}
	}
	return true
}

// Parameters is the exact number of embedding weights that a candidate keeps.
func (s Space) Parameters(c Candidate) int64 {
	s.RowBytes = nil
	return s.Size(c)
}

// Size is what a budget limits: the bytes of a candidate where the space has RowBytes, else Parameters.
func (s Space) Size(c Candidate) int64 {
	var sum int64
	for t := range s.Tables() {
		sum += s.tableSize(c, t)
	}
	return sum
}

// tableSize is a table's part of Size.
func (s Space) tableSize(c Candidate, table int) int64 {
	if s.RowBytes == nil {
		return s.Level(c, table).Kept * int64(c.Width(table))
	}
	return s.tableBytes(c, table)
}

// tableBytes is what a table of a candidate takes, where the space has RowBytes.
func (s Space) tableBytes(c Candidate, table int) int64 {
	kept, width := s.Level(c, table).Kept, c.Width(table)
	if !s.choosesPrecisions() {
		return kept * s.RowBytes(width)
	}
	at := len(s.Fields) - s.Tables() + table
	return kept * embedding.RowBytes(s.Fields[at].Precisions[c.Width(at)-1], width)
}

// fullSize is the Size of the supernet, with all rows.
func (s Space) fullSize() int64 {
	if s.RowBytes == nil {
		return s.FullParameters()
	}
	var sum int64
	for _, f := range s.Fields[:s.Tables()] {
		sum += f.Rows * s.RowBytes(f.Choices[len(f.Choices)-1])
	}
	return sum
}

// FullParameters are those of the supernet: all rows at their full width. Budgets
// that are fractions are fractions of it.
func (s Space) FullParameters() int64 {
	var sum int64
	for _, f := range s.Fields[:s.Tables()] {
		sum += f.Rows * int64(f.Choices[len(f.Choices)-1])
	}
	return sum
}

// Smallest has the least width everywhere, Largest the greatest.
func (s Space) Smallest() Candidate {
	return s.pick(func(f Field) int { return f.Choices[0] })
}

// Largest is the supernet without its pruned rows.
func (s Space) Largest() Candidate {
	return s.pick(func(f Field) int { return f.Choices[len(f.Choices)-1] })
}

func (s Space) pick(width func(f Field) int) Candidate {
	w := make([]int, len(s.Fields))
	for f := range w {
		w[f] = width(s.Fields[f])
	}
	return NewCandidate(w)
}

// AtMost returns the largest choice of every table's width that is not above the
// one in widths, or the smallest choice when all are. All rows are kept.
func (s Space) AtMost(widths []float64) Candidate {
	w := s.Largest().Widths()
	for f, field := range s.Fields[:s.Tables()] {
		w[f] = field.Choices[0]
		for _, c := range field.Choices {
			if float64(c) <= widths[f] {
				w[f] = c
			}
		}
	}
	return NewCandidate(w)
}
