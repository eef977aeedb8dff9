package budget

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// counters is a table of counts. Few different tallies remain when they are rounded, so each is a form, and a row only names it.
type counters struct {
	*sensitivity
	table      int
	statistics []embedding.Statistic
	total      tally
	// kinds are the different tallies, with the number of rows that have them.
	kinds []kind
	// roundings has, by their significant bits, the different rounded tallies and the total, ascending.
	roundings [bf16Bits + 1][]tally
}

// tally is the negatives and the positives of a value.
type tally [2]float32

type kind struct {
	tally
	rows, weight float64
	// places has its place in each of the roundings.
	places [bf16Bits + 1]int32
	// losses is the loss of one row, by the significant bits that it keeps. With none, it is dropped.
	losses [bf16Bits + 1]float64
}

func tallyOf(row []float32) tally {
	t := embedding.TallyOf(row)
	return tally{float32(t.Negatives), float32(t.Positives)}.rounded(bf16Bits)
}

func (t tally) rounded(bits int) tally {
	if bits == 0 {
		return tally{}
	}
	return tally{significant(t[0], bits), significant(t[1], bits)}
}

// class keeps the labels apart, because values that were positive come again more or less often than others.
func (t tally) class() int { return octave(t[0])<<8 | octave(t[1]) }

func (t tally) compare(other tally) int { return slices.Compare(t[:], other[:]) }

func (t tally) exact() embedding.Tally {
	return embedding.Tally{Negatives: float64(t[0]), Positives: float64(t[1])}
}

func (m *full) newCounters(ctx context.Context, counter int) (*counters, error) {
	c := &counters{table: len(m.Plan.Tables) + counter, statistics: m.Plan.Counters[counter].Statistics}
	c.sensitivity = newSensitivity(len(c.features(tally{})))
	of, err := m.summary(ctx, c.table)
	if err != nil {
		return nil, err
	}
	for _, t := range slices.SortedFunc(maps.Keys(of.Tallies), func(a, b tally) int { return cmp.Compare(of.Tallies[a].Least, of.Tallies[b].Least) }) {
		rows := float64(of.Tallies[t].Rows)
		c.kinds = append(c.kinds, kind{tally: t, rows: rows})
		c.count(t.class(), rows, float64(rows*float64(t[0]+t[1])))
	}
	total, err := pull(ctx, m.Rows, c.table, embedding.CounterWidth, []shard.Key{embedding.TotalKey})
	if err != nil {
		return nil, err
	}
	if !embedding.Absent(total) {
		c.total = tallyOf(total)
	}
	return c, nil
}

// features returns the numbers that the model gets for a tally.
func (c *counters) features(t tally) (all []float32) {
	for _, s := range c.statistics {
		all = append(all, make([]float32, len(s.Rows))...)
		formula := embedding.NewFormula(s.Kind, c.total.exact())
		formula.Add(all[len(all)-len(s.Rows):], t.exact(), 1)
	}
	return all
}

// prepare implements coder.
func (c *counters) prepare() {
	for i := range c.kinds {
		k := &c.kinds[i]
		k.weight = c.classes[k.class()].weight
		exact := c.features(k.tally)
		for bits := range k.losses {
			e := c.features(k.rounded(bits))
			kernel.Axpy(-1, exact, e)
			k.losses[bits] = k.weight * c.loss(e)
		}
	}
	for bits := range c.roundings {
		all := []tally{c.total}
		for i := range c.kinds {
			all = append(all, c.kinds[i].rounded(bits))
		}
		slices.SortFunc(all, tally.compare)
		c.roundings[bits] = slices.Compact(all)
		for i := range c.kinds {
			c.kinds[i].places[bits] = c.place(c.kinds[i].rounded(bits), bits)
		}
	}
}

// place finds a tally among those that are rounded to so many bits.
func (c *counters) place(t tally, bits int) int32 {
	at, _ := slices.BinarySearchFunc(c.roundings[bits], t, tally.compare)
	return int32(at)
}

// tallyFormBits is what a form takes in the header.
const tallyFormBits = 43

// plan implements coder.
func (c *counters) plan(price float64) (best *plan) {
	for bits := 1; bits <= bf16Bits; bits++ {
		p := c.planWith(price, bits, leastFingerprint)
		if p.fingerprint() > leastFingerprint+1 {
			p = c.planWith(price, bits, p.fingerprint())
		}
		if best == nil || p.cost(price) < best.cost(price) {
			best = p
		}
	}
	return best
}

// planWith rounds the tallies to so many significant bits, for keys that take about so many bits more than their number needs.
func (c *counters) planWith(price float64, bits int, fingerprint float64) *plan {
	p := &plan{}
	rows := make([]float64, len(c.roundings[bits]))
	total := c.place(c.total, bits)
	rows[total] = 1
	// A kind has many rows, so it must fade out, or the size would jump with the price.
	keptShare := func(k *kind) float64 {
		return min(1, max(0, float64(4*((k.losses[0]-k.losses[bits])/(price*(fingerprint+keyOverhead+formGuess))))-3.5))
	}
	var kept keptRows
	for i := range c.kinds {
		k := &c.kinds[i]
		n := float64(k.rows * keptShare(k))
		if n > 0 {
			rows[k.places[bits]] += n
			kept.add(n, k.losses[0], k.weight)
		}
		kept.missed += float64((k.rows - n) * k.weight)
		p.loss += float64(n*k.losses[bits]) + float64((k.rows-n)*k.losses[0])
	}
	used := byRows(rows)
	counts := make([]float64, len(used))
	components := make([]artifact.Component, 0, 2*len(used))
	for i, place := range used {
		t := c.roundings[bits][place]
		counts[i] = rows[place]
		components = append(components, artifact.Component{Low: t[0]}, artifact.Component{Low: t[1]})
	}
	p.Forms = slices.Collect(slices.Chunk(components, 2))
	p.bits = float64(tallyFormBits * len(counts))
	p.addKeys(price, kept, c.unknown, counts)
	p.rule = func() rule {
		formOf := make([]int, len(c.roundings[bits]))
		for form, place := range used {
			formOf[place] = form
		}
		r := tallyRule{formOf[total], map[tally]tallyCode{}}
		for i := range c.kinds {
			k := &c.kinds[i]
			if share := keptShare(k); share > 0 {
				r.Codes[k.tally] = tallyCode{formOf[k.places[bits]], share, k.losses[0]}
			}
		}
		return r
	}
	return p
}

// byRows returns the places that have rows, those with the most first.
func byRows(rows []float64) (used []int32) {
	for place, n := range rows {
		if n > 0 {
			used = append(used, int32(place))
		}
	}
	slices.SortFunc(used, func(a, b int32) int { return cmp.Or(cmp.Compare(rows[b], rows[a]), int(a-b)) })
	return used
}

// tallyRule has the form of the row with the total, and the code of each tally that is kept.
type tallyRule struct {
	TotalForm int
	Codes     map[tally]tallyCode
}

// tallyCode keeps a share of the rows with a tally.
type tallyCode struct {
	Form        int
	Share, Gain float64
}

func (r tallyRule) encoder([][]artifact.Component) encoder {
	codes := make([]uint16, len(tally{})) // a form has no bits
	return func(k shard.Key, row []float32, _ float32) encoded {
		if k == embedding.TotalKey {
			return encoded{k, r.TotalForm, math.Inf(1), codes}
		}
		c := r.Codes[tallyOf(row)]
		if float64(uint16(k))+0.5 > c.Share*(1<<16) {
			return encoded{form: dropped}
		}
		return encoded{k, c.Form, c.Gain, codes}
	}
}
