package fsm

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// lazy reports whether any table is: only then the factors are kept.
func (m *model) lazy() bool {
	return slices.ContainsFunc(m.tables, func(t *tableState) bool { return t.table.Lazy() })
}

// Lazy reports whether the rows of any table may be behind the step.
func (s Schema) Lazy() bool {
	return slices.ContainsFunc(s.Tables, func(t table.Schema) bool {
		return slices.ContainsFunc(t.Columns, func(c table.Column) bool { return c.Optimizer.EveryRow })
	})
}

// keepFactor notes the factor of the step that is applied: rows that miss it need
// it later.
func (m *model) keepFactor(step optim.Step) {
	if n := len(m.factors); m.lazy() && (n == 0 || m.factors[n-1].Rate != step.Rate) {
		m.factors = append(m.factors, table.Factor{From: step.T, Rate: step.Rate})
	}
}

// sweep leads some rows of a lazy table on, not further than the oldest version
// that can be read behind the step.
func (m *model) sweep(ti int, step uint64) {
	t := m.tables[ti].table
	if !t.Lazy() {
		return
	}
	t.SetNow(step, m.factors)
	if old := uint64(m.schema.PreImages); step > old {
		t.Sweep(step, step-old)
	}
}

// overlaid is rows of images that are led to a step together.
type overlaid struct {
	rows []float32
	// of has the place of each row among the keys of a read, and hints the place in each image where the last search has ended.
	of, hints []int
}

var overlays = sync.Pool{New: func() any { return new(overlaid) }}

// overlayLazy replaces the weights of keys in table ti by those that they have at a step, from the oldest image that holds them.
func (m *model) overlayLazy(dst []float32, keys []shard.Key, images []*image, ti int, step uint64) {
	t := m.tables[ti]
	o := overlays.Get().(*overlaid)
	defer overlays.Put(o)
	o.hints = append(o.hints[:0], make([]int, len(images))...)
	for i, k := range keys {
		for v, img := range images {
			held := &img.tables[ti]
			at, ok := held.seek(o.hints[v], k)
			o.hints[v] = at
			if ok {
				o.rows = append(o.rows, held.weights[at*t.before:][:t.before]...)
				o.of = append(o.of, i)
				break
			}
		}
		if len(o.of) == 4*optim.BlockRows {
			o.lead(dst, t, step)
		}
	}
	o.lead(dst, t, step)
}

// lead writes the weights of the rows at a step to their places in dst, and leaves no row.
func (o *overlaid) lead(dst []float32, t *tableState, step uint64) {
	t.table.LeadRows(o.rows, step)
	for j, i := range o.of {
		copy(dst[i*t.width:(i+1)*t.width], o.rows[j*t.before:])
	}
	o.rows = o.rows[:0]
	o.of = o.of[:0]
}

// appendFactors writes the factors for a snapshot, loadFactors reads them.
func (m *model) appendFactors(b []byte) []byte {
	for _, f := range m.factors {
		b = binary.LittleEndian.AppendUint64(b, f.From)
		b = binary.LittleEndian.AppendUint64(b, uint64(math.Float32bits(f.Rate)))
	}
	return b
}

func (m *model) loadFactors(b []byte) error {
	if len(m.factors) > 0 || !m.lazy() {
		return damaged("factors of %d bytes", len(b))
	}
	factors, err := ParseFactors(b)
	m.factors = factors
	return err
}

// ParseFactors reads the factors of the learning rates as Describe and
// checkpoints give them.
func ParseFactors(b []byte) ([]table.Factor, error) {
	if len(b)%16 != 0 {
		return nil, damaged("factors of %d bytes", len(b))
	}
	var all []table.Factor
	last := uint64(0)
	for ; len(b) > 0; b = b[16:] {
		f := table.Factor{From: binary.LittleEndian.Uint64(b), Rate: math.Float32frombits(uint32(binary.LittleEndian.Uint64(b[8:])))}
		if f.From <= last || !(f.Rate >= 0) {
			return nil, damaged("factor %v from step %d, behind step %d", f.Rate, f.From, last)
		}
		last = f.From
		all = append(all, f)
	}
	return all, nil
}

// wake tells the lazy tables of a restored model where they are.
func (m *model) wake() {
	for _, t := range m.tables {
		t.table.SetNow(m.version-m.schema.Base, m.factors)
	}
}
