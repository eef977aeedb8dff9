// Package derive computes the fields of a model from the values that were read: the rows of a quantile field, the
// weight of a standardized one, and the key of a cross. Blocks hold the raw numbers and no crosses, so that neither the
// cache nor the index of the data depends on what is fitted. The package also has the summaries that fits are made of.
package derive

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// Plan has the fields of a model, in their order. It is safe for concurrent use.
type Plan struct {
	Fields []Field
	// added is the most values that a record gains.
	added int
	// clock is the field with the time of a record, or nil.
	clock    *Field
	foldSpan float64
	scratch  sync.Pool // of *block.Batch
}

// Field is one field of a model. "Raw" fields are those that read a column, numbered without the crosses.
type Field struct {
	Name string
	// From is the raw field, and -1 in a cross.
	From    int
	Members []Member

	hash    shard.Hasher
	missing shard.Key
	edges   []float32
	values  Bins[shard.Key]
	// deviation is 0 unless the field is standardized.
	mean, deviation float64
	// crossAt is the place of a cross among the crosses.
	crossAt int
	// run is how many fields from this one on are unchanged, so that they can be copied together.
	run int
}

// Member is a field of a cross.
type Member struct {
	*Field
	// bins is into how many the bins of a quantile field are merged.
	bins int
	// starts and keys have the first edge and the key of each merged bin.
	starts []float32
	keys   []shard.Key
}

func newMember(f *Field, bins int) Member {
	m := Member{Field: f, bins: bins}
	for at, edge := range f.edges {
		if k := f.hash.Mixed(uint64(at * bins / len(f.edges))); at == 0 || k != m.keys[len(m.keys)-1] {
			m.starts, m.keys = append(m.starts, edge), append(m.keys, k)
		}
	}
	return m
}

// New returns the plan of some fields, or nil if all of them are used as they are read. A field that has not been fitted is
// left as it is.
func New(fields []job.Field) (*Plan, error) {
	if !slices.ContainsFunc(fields, func(f job.Field) bool { return f.Crossed() || len(f.Edges) > 0 || f.Deviation != 0 }) {
		return nil, nil
	}
	p := &Plan{Fields: make([]Field, len(fields)), scratch: sync.Pool{New: func() any { return new(block.Batch) }}}
	raw := map[string]*Field{}
	for i, f := range fields {
		h := shard.NewHasher(f.KeyName())
		p.Fields[i] = Field{Name: f.Name, From: -1, hash: h, missing: h.Missing(), edges: f.Edges, mean: float64(f.Mean), deviation: float64(f.Deviation)}
		values := Bins[shard.Key]{Trend: h.Value(), Missing: h.Missing(), EdgeWeight: cmp.Or(f.EdgeWeight, job.EdgeWeight)}
		for at := range f.Edges {
			values.Edges = append(values.Edges, h.Mixed(uint64(at)))
		}
		p.Fields[i].values = values
		if f.Crossed() {
			p.Fields[i].crossAt = i - len(raw)
			p.added++
		} else if len(f.Edges) > 0 {
			p.added += 2
		}
		if f.Clock && len(f.Edges) > 1 {
			p.clock = &p.Fields[i]
			p.foldSpan = float64(f.FoldSpan)
		}
		if !f.Crossed() {
			p.Fields[i].From = len(raw)
			raw[f.Name] = &p.Fields[i]
		}
	}
	for i, f := range fields {
		for _, name := range f.Cross {
			of := raw[name]
			if of == nil {
				return nil, &fault.InputError{Msg: fmt.Sprintf("field %q: cross names %q, which is no field that reads a column", f.Name, name)}
			}
			p.Fields[i].Members = append(p.Fields[i].Members, newMember(of, f.BinsOf(len(of.edges))))
		}
	}
	p.findRuns()
	return p, nil
}

// Edges is the number of edges of a quantile field, and 0 for any other.
func (f *Field) Edges() int { return len(f.edges) }

// Bins is the number of bins that a quantile field has in the cross, and 0 for any other.
func (m *Member) Bins() int { return m.bins }

// Unchanged reports whether the field is a raw one as it was read.
func (f *Field) Unchanged() bool { return f.From >= 0 && len(f.edges) == 0 && f.deviation == 0 }

// Bin returns the last edge that is not above x, or the first one.
func Bin(edges []float32, x float32) (at int) {
	for n := len(edges); n > 1; n -= n >> 1 {
		above := 0 // without a branch, which would be mispredicted half of the time
		if edges[at+n>>1] <= x {
			above = 1
		}
		at += -above & (n >> 1)
	}
	return at
}

// Append appends the up to three values that a quantile or standardized field has for a raw key and its number.
func (f *Field) Append(keys []shard.Key, weights []float32, k shard.Key, x float32) ([]shard.Key, []float32) {
	var ownKeys [3]shard.Key
	var ownWeights [3]float32
	n := f.put(ownKeys[:], ownWeights[:], k, x, Bin(f.edges, x))
	return append(keys, ownKeys[:n]...), append(weights, ownWeights[:n]...)
}

// put is Append into slices that have room, for a number whose bin is known. It returns the number of values.
func (f *Field) put(keys []shard.Key, weights []float32, k shard.Key, x float32, at int) (n int) {
	if k == f.missing {
		keys[0], weights[0] = k, 1
		return 1
	}
	if f.deviation != 0 {
		keys[0], weights[0] = k, f.standardized(x)
		return 1
	}
	return f.values.Put(keys, weights, f.position(x, at))
}

func (f *Field) standardized(x float32) float32 {
	z := (float64(x) - f.mean) / f.deviation
	return float32(min(max(z, -job.StandardMax), job.StandardMax))
}

// Seed is what the key of a cross begins as. Mix adds its members, one after the other.
func (f *Field) Seed() shard.Key { return shard.Key(f.hash) }

// Mix adds the key of a member to that of a cross.
func Mix(cross, member shard.Key) shard.Key { return shard.Hasher(cross).Mixed(uint64(member)) }

// Key returns what a member adds to a cross, from its raw keys and its number if it has one. A list counts as a whole, in any order.
func (m *Member) Key(keys []shard.Key, x float32) (sum shard.Key) {
	if m.bins > 0 && keys[0] != m.missing {
		return m.keys[Bin(m.starts, x)]
	}
	for _, k := range keys {
		sum += k
	}
	return sum
}

// Apply turns a batch of the raw fields into one of the model's. A nil plan leaves it as it is.
func (p *Plan) Apply(b *block.Batch) {
	if p == nil {
		return
	}
	p.setPeriods(b)
	other := p.scratch.Get().(*block.Batch)
	defer p.scratch.Put(other)
	p.Write(other, b)
	b.Fields = len(p.Fields)
	b.Keys, other.Keys = other.Keys, b.Keys
	b.Weights, other.Weights = other.Weights, b.Weights
	b.Offsets, other.Offsets = other.Offsets, b.Offsets
}

// setPeriods divides the time of the training split that the clock was fitted on into as many periods as there are folds.
func (p *Plan) setPeriods(b *block.Batch) {
	b.Periods = b.Periods[:0]
	for r := 0; r < b.N && p.clock != nil; r++ {
		at, edges := b.Offsets[r*b.Fields+p.clock.From], p.clock.edges
		period := uint8(0)
		if time := b.Weights[at]; b.Keys[at] != p.clock.missing && time <= edges[len(edges)-1] {
			period = embedding.Period + uint8(Bin(edges, time)*embedding.Folds/len(edges))
		} else if b.Keys[at] != p.clock.missing && p.foldSpan > 0 { // no request sees the counts of its own day
			period = 1 + uint8(math.Mod(math.Abs(float64(time))/p.foldSpan, embedding.Folds))
		}
		b.Periods = append(b.Periods, period)
	}
}

// FoldOf returns the fold for an element of block.Batch.Periods that is not 0.
func FoldOf(period uint8) uint8 {
	if period < embedding.Period {
		return period - 1
	}
	return period
}

// Write sets the keys, weights and offsets of one batch to those that Apply would give another, which stays as it is.
func (p *Plan) Write(to, b *block.Batch) {
	most := len(b.Keys) + b.N*p.added
	keys, weights := slices.Grow(to.Keys[:0], most)[:most], slices.Grow(to.Weights[:0], most)[:most]
	offsets := slices.Grow(to.Offsets[:0], b.N*len(p.Fields)+1)[:b.N*len(p.Fields)+1]
	offsets[0] = 0
	n, rawKeys, rawWeights := 0, b.Keys, b.Weights[:len(b.Keys)]
	var room [64][binRows]int32
	bins := slices.Grow(room[:0], len(p.Fields))[:len(p.Fields)]
	for r := range b.N {
		if r%binRows == 0 {
			p.findBins(bins, b, r)
		}
		row, ends := b.Offsets[r*b.Fields:][:b.Fields+1], offsets[1+r*len(p.Fields):][:len(p.Fields)]
		for i := 0; i < len(ends); i++ {
			switch f := &p.Fields[i]; {
			case f.run > 1:
				from := row[f.From:][:f.run+1]
				shift(ends[i:], from[1:], int32(n)-from[0])
				copy(keys[n:], rawKeys[from[0]:from[f.run]])
				n += copy(weights[n:], rawWeights[from[0]:from[f.run]])
				i += f.run - 1
			case f.From < 0:
				keys[n], weights[n] = f.cross(b, row), 1
				n++
			case f.run == 1:
				for at := row[f.From]; at < row[f.From+1]; at++ {
					keys[n], weights[n] = rawKeys[at], rawWeights[at]
					n++
				}
			default:
				n += f.put(keys[n:], weights[n:], rawKeys[row[f.From]], rawWeights[row[f.From]], int(bins[i][r%binRows]))
			}
			ends[i] = int32(n)
		}
	}
	to.Keys, to.Weights, to.Offsets = keys[:n], weights[:n], offsets
}

// shift copies offsets, and adds to them.
func shift(to, from []int32, by int32) {
	for i, offset := range from {
		to[i] = offset + by
	}
}

// findRuns sets the run of each field.
func (p *Plan) findRuns() {
	run := 0
	for i := range slices.Backward(p.Fields) {
		run++
		if !p.Fields[i].Unchanged() {
			run = 0
		}
		p.Fields[i].run = run
	}
}

// binRows is how many numbers of a field are searched side by side. Each step of a single search would wait for the one before.
const binRows = 16

// findBins sets, by field, the bins of the numbers in the rows from the first on.
func (p *Plan) findBins(bins [][binRows]int32, b *block.Batch, first int) {
	var numbers [binRows]float32
	for i := range p.Fields {
		f := &p.Fields[i]
		if len(f.edges) == 0 {
			continue
		}
		for r := range min(binRows, b.N-first) {
			numbers[r] = b.Weights[b.Offsets[(first+r)*b.Fields+f.From]]
		}
		binAll(&bins[i], f.edges, &numbers)
	}
}

// binAll is Bin for several numbers.
func binAll(bins *[binRows]int32, edges []float32, numbers *[binRows]float32) {
	clear(bins[:])
	for n := len(edges); n > 1; n -= n >> 1 {
		half := int32(n >> 1)
		for r := range bins {
			var above int32
			if edges[bins[r]+half] <= numbers[r] {
				above = 1
			}
			bins[r] += -above & half
		}
	}
}

// cross returns the key of a cross in the row of a raw batch that has these offsets.
func (f *Field) cross(b *block.Batch, row []int32) shard.Key {
	k := f.Seed()
	for i := range f.Members {
		m := &f.Members[i]
		k = Mix(k, m.Key(b.Keys[row[m.From]:row[m.From+1]], b.Weights[row[m.From]]))
	}
	return k
}

// Crosses returns the rows of a block with the crosses as their only fields.
func (p *Plan) Crosses(b *block.Block) *block.Block {
	out := &block.Block{Rows: b.Rows, Fields: len(p.Fields) - b.Fields}
	out.Keys = make([]shard.Key, 0, out.Rows*out.Fields)
	var row block.Batch
	writtenOut := b.Index == nil && b.Offsets != nil && b.Weights != nil
	if writtenOut {
		row = block.Batch{Fields: b.Fields, Keys: b.Keys, Weights: b.Weights}
	}
	for r := range b.Rows {
		if writtenOut {
			row.Offsets = b.Offsets[r*b.Fields:]
		} else {
			block.Reset(&row, 1, b.Fields)
			b.AppendRow(&row, r)
		}
		for i := range p.Fields {
			if f := &p.Fields[i]; f.From < 0 {
				out.Keys = append(out.Keys, f.cross(&row, row.Offsets))
			}
		}
	}
	return out
}
