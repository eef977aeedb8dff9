package engine

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/worker/dataset"
)

// scoreBounds are the upper bounds of the histogram of scores. Click rates are often far below a tenth.
var scoreBounds = [...]float64{0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9}

// Counting a record's values looks them up a second time, which costs about a quarter as much as scoring it. So only a
// model's first exactRecords are all counted, for figures that are exact while there are few. After that, at most
// sampledMax records of each request are.
const (
	exactRecords = 10_000
	sampledMax   = 4
)

// Census describes the records that a model has scored.
type Census struct {
	Scores   uint64
	ScoreSum float64
	// ScoresUpTo has the number of scores at or below each bound.
	ScoresUpTo map[float64]uint64
	// Sums has the sum of each of the Head's predictions. The histogram is that of the first.
	Sums   []float64
	Fields []FieldCensus
	// Misfits says for each numeric field and dense input how its recent numbers differ from training, or has an empty text.
	Misfits map[string]string
}

// FieldCensus describes the values of one field.
type FieldCensus struct {
	Name string
	FieldCounts
	// Tells reports whether the model can tell which values training has seen. If not, Unknown stays 0.
	Tells bool
	// The shares in training; nil where the artifact has none that is comparable.
	TrainingMissing, TrainingUnknown *float64
}

// FieldCounts counts records and those without a value, and values and those without an embedding. As in training, a
// missing value counts as a known one.
type FieldCounts struct{ Records, Missing, Values, Unknown uint64 }

// tally has the counts of a Census.
type tally struct {
	scores [len(scoreBounds) + 1]uint64
	sums   []float64
	fields []FieldCounts
}

// census is the tally of a model. A request counts in its own first, and holds the lock only to add that.
type census struct {
	early  atomic.Int64 // records of requests that could have been sampled
	checks []dataset.NumberCheck
	mu     sync.Mutex
	tally
	// recent has the numbers of the last sampled records for each check, in a ring. sampled counts those records.
	recent   [][recentRecords]float32
	sampled  uint64
	requests int
}

// recentRecords is how many records the checks of numbers look at.
const recentRecords = 512

// count adds a scored request to its model's census.
func (r *Request) count() {
	m, t := r.model, &r.tally
	*t = tally{fields: append(t.fields[:0], make([]FieldCounts, len(m.fields))...), sums: append(t.sums[:0], make([]float64, m.Head.Width)...)}
	for rest := r.scores; len(rest) > 0; rest = rest[len(t.sums):] {
		at := 0
		for at < len(scoreBounds) && float64(rest[0]) > scoreBounds[at] {
			at++
		}
		t.scores[at]++
		for k := range t.sums {
			t.sums[k] += float64(rest[k])
		}
	}
	// Every record has the same chance of being in the sample, and stands for stride records.
	stride := 1
	if r.N > sampledMax && m.census.early.Add(int64(r.N)) > exactRecords {
		stride = (r.N + sampledMax - 1) / sampledMax
	}
	first := rand.IntN(stride)
	for n := first; n < r.N; n += stride {
		r.countRecord(n, uint64(stride))
	}
	c := &m.census
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	for n := first; n < r.N; n += stride {
		for i := range c.checks {
			c.recent[i][c.sampled%recentRecords] = c.checks[i].Taken(r.Values, n)
		}
		c.sampled++
	}
	for k, sum := range t.sums {
		c.sums[k] += sum
	}
	for i, n := range t.scores {
		c.scores[i] += n
	}
	for i, f := range t.fields {
		to := &c.fields[i]
		to.Records, to.Missing, to.Values, to.Unknown = to.Records+f.Records, to.Missing+f.Missing, to.Values+f.Values, to.Unknown+f.Unknown
	}
}

func (r *Request) countRecord(n int, weight uint64) {
	b := &r.records.Batch
	for i := range r.model.fields {
		f, c := &r.model.fields[i], &r.tally.fields[i]
		c.Records += weight
		for _, k := range b.Keys[b.Offsets[n*b.Fields+i]:b.Offsets[n*b.Fields+i+1]] {
			c.Values += weight
			if k == f.missing {
				c.Missing += weight
			} else if !r.model.knows(f, k) {
				c.Unknown += weight
			}
		}
	}
}

// Census returns the counts so far. It may be called after Close.
func (m *Model) Census() Census {
	m.census.mu.Lock()
	t := m.census.tally
	t.fields, t.sums = slices.Clone(t.fields), slices.Clone(t.sums)
	recent := slices.Clone(m.census.recent)
	filled := min(m.census.sampled, recentRecords)
	manyUsers := m.census.requests >= recentRecords/sampledMax
	m.census.mu.Unlock()
	c := Census{ScoreSum: t.sums[0], Sums: t.sums, ScoresUpTo: map[float64]uint64{}, Misfits: map[string]string{}}
	for i, check := range m.census.checks {
		c.Misfits[check.Name] = check.Scored(recent[i][:filled])
		if manyUsers && c.Misfits[check.Name] == "" {
			c.Misfits[check.Name] = check.Zeros(recent[i][:filled])
		}
	}
	for i, n := range t.scores {
		if c.Scores += n; i < len(scoreBounds) {
			c.ScoresUpTo[scoreBounds[i]] = c.Scores
		}
	}
	for i, f := range m.fields {
		c.Fields = append(c.Fields, FieldCensus{f.name, t.fields[i], len(f.tables) > 0, f.trainingMissing, f.trainingUnknown})
	}
	return c
}
