package budget

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// summary is what the search knows about all rows of a table. It is made of integers and of least keys, so it does not depend
// on the order of the rows, or on how they are divided.
type summary struct {
	Rows int64
	// Strata has the rows of each class, but for those that all values share.
	Strata map[int]*stratum
	// Tallies is that of a table of counts.
	Tallies map[tally]tallied
}

// stratum is the rows of one class: those of an octave of frequencies, or with counts of about the same size.
type stratum struct {
	Rows int64
	// Mantissas is the sum of those of their frequencies.
	Mantissas uint64
	// Keys are the stratumRows least ones, ascending once the summary is complete. Keys are hashes, so that is a fair sample.
	Keys []shard.Key
	// full says that a key above most is not among them.
	full bool
	most shard.Key
}

// tallied is the rows with one tally.
type tallied struct {
	Rows  int64
	Least shard.Key
}

// stratumRows is how many rows of each class predict the size of a table.
const stratumRows = 2048

func newSummary() *summary { return &summary{Strata: map[int]*stratum{}, Tallies: map[tally]tallied{}} }

// sharedKeys returns those of a table's rows that stand for no single value.
func sharedKeys(plan *embedding.Plan, table int) []shard.Key {
	switch {
	case table >= len(plan.Tables):
		return []shard.Key{embedding.TotalKey}
	case plan.Tables[table].OOV:
		return []shard.Key{embedding.OOVKey}
	}
	return plan.Tables[table].Common
}

// add counts a row of a table, and reports whether it may end up in its stratum's sample.
func (s *summary) add(plan *embedding.Plan, table int, k shard.Key, row []float32, frequency float32) bool {
	if s.Rows++; slices.Contains(sharedKeys(plan, table), k) {
		return false
	}
	class := octave(frequency)
	if table >= len(plan.Tables) {
		t := tallyOf(row)
		class = t.class()
		s.addTally(t, tallied{1, k})
	}
	of := s.stratum(class)
	of.Rows++
	of.Mantissas += uint64(math.Float32bits(frequency)&(1<<23-1) | 1<<23)
	if of.full && k > of.most {
		return false
	}
	if of.Keys = append(of.Keys, k); len(of.Keys) == 2*stratumRows {
		of.trim()
	}
	return true
}

func (s *summary) stratum(class int) *stratum {
	of := s.Strata[class]
	if of == nil {
		of = &stratum{}
		s.Strata[class] = of
	}
	return of
}

func (s *summary) addTally(t tally, more tallied) {
	if was, ok := s.Tallies[t]; ok {
		more = tallied{was.Rows + more.Rows, min(was.Least, more.Least)}
	}
	s.Tallies[t] = more
}

// trim leaves only the least keys.
func (s *stratum) trim() {
	if slices.Sort(s.Keys); len(s.Keys) > stratumRows {
		s.Keys = s.Keys[:stratumRows]
		s.full, s.most = true, s.Keys[stratumRows-1]
	}
}

// merge adds the rows of another summary, and completes this one.
func (s *summary) merge(other *summary) {
	s.Rows += other.Rows
	for t, more := range other.Tallies {
		s.addTally(t, more)
	}
	for class, more := range other.Strata {
		of := s.stratum(class)
		of.Rows += more.Rows
		of.Mantissas += more.Mantissas
		of.Keys = append(of.Keys, more.Keys...)
	}
	s.complete()
}

func (s *summary) complete() {
	for _, of := range s.Strata {
		of.trim()
	}
}

func (s *summary) classes() []int { return slices.Sorted(maps.Keys(s.Strata)) }

// frequency is the sum of those of an octave's rows.
func (s *summary) frequency(class int) float64 {
	return math.Ldexp(float64(s.Strata[class].Mantissas), class-127-23)
}

// least returns so many keys of each class, all in ascending order.
func (s *summary) least(n int) (keys []shard.Key) {
	for _, of := range s.Strata {
		keys = append(keys, of.Keys[:min(n, len(of.Keys))]...)
	}
	slices.Sort(keys)
	return keys
}

// summary returns that of a table of the model's shape. That of a sample is there from the start.
func (m *full) summary(ctx context.Context, table int) (*summary, error) {
	source := m.net.Sources[table]
	return m.summaries[source].get(func() (*summary, error) {
		s := newSummary()
		err := m.trained.scan(ctx, source, func(k shard.Key, row []float32, frequency float32) { s.add(m.trained.Plan, source, k, row, frequency) })
		s.complete()
		return s, err
	})
}
