package budget

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// The candidates of a large model are not encoded. The strata of each table predict its size, and a table with only the rows
// that the judged records read stands in for it.

// standing is an encoded row of a stratum. upTo is how many rows it and those before it stand for.
type standing struct {
	encoded
	upTo float64
}

// predict is store for a large model. The table that it returns has no rows, but the sizes are those of the whole one.
func (m *full) predict(ctx context.Context, table int, p *plan) (stored, error) {
	s, err := newTableWriter(p, m.table(table).Schema.Width(), 1).finish()
	if err != nil || len(p.Forms) == 0 {
		return s, err
	}
	of, err := m.summary(ctx, table)
	if err != nil {
		return s, err
	}
	var rows, codes, forms float64
	encode := p.encoder()
	for _, class := range of.classes() {
		keys := of.Strata[class].Keys
		copies := float64(of.Strata[class].Rows) / float64(len(keys))
		err := m.scanKeys(ctx, table, keys, func(k shard.Key, row []float32, frequency float32) {
			if e := encode(k, row, frequency); e.form != dropped {
				rows += copies
				codes += float64(copies * float64(codeBits(p.Forms[e.form])))
				forms += float64(copies * float64(e.form>>p.FormBits+1+p.FormBits))
				e.codes = slices.Clone(e.codes)
				s.kept = append(s.kept, standing{e, rows})
			}
		})
		if err != nil {
			return s, err
		}
	}
	left := 1.0 // the share of the rows that do not lose their short key to another
	if load := math.Ldexp(rows, -p.KeyBits); load > 1e-6 {
		left = (1 - kernel.Exp64(-load)) / load
	}
	s.rows, s.codeBits = int64(float64(rows*left)+0.5), int64(codes*left)
	s.bytes = artifact.NewCompactWriter(p.Codebook, int64(p.rows)).Predict(s.rows, (codes+forms)*left)
	return s, nil
}

// standIn returns a predicted table with the rows of the judged keys. Each of these keys meets another row with its short key
// as often as it would in the whole table, so the scores include the false matches.
func (m *full) standIn(ctx context.Context, table int, s stored, judged [][]shard.Key) (*artifact.CompactTable, error) {
	if len(s.kept) == 0 {
		return s.CompactTable, nil
	}
	keys := judged[m.net.Sources[table]]
	var own []encoded
	encode := s.plan.encoder()
	err := m.scanKeys(ctx, table, keys, func(k shard.Key, row []float32, frequency float32) {
		if e := encode(k, row, frequency); e.form != dropped {
			e.codes = slices.Clone(e.codes)
			own = append(own, e)
		}
	})
	if err != nil {
		return nil, err
	}
	all := s.kept[len(s.kept)-1].upTo
	others := max(0, all-float64(len(own)))
	w := newTableWriter(s.plan, m.table(table).Schema.Width(), int64(len(own)))
	for _, k := range keys {
		if len(own) > 0 && own[0].key == k {
			w.add(own[0])
			own = own[1:]
		}
		// Each of the other rows has this short key with one chance in so many, so the draw is the number of a row or none.
		if drawn := math.Ldexp(float64(random.Word(uint64(table), s.plan.Short(k))), s.plan.KeyBits-64); drawn < others {
			at, _ := slices.BinarySearchFunc(s.kept, drawn/others*all, func(s standing, upTo float64) int { return cmp.Compare(s.upTo, upTo) })
			other := s.kept[min(at, len(s.kept)-1)].encoded
			other.key = k
			w.add(other)
		}
	}
	whole, err := w.finish()
	return whole.CompactTable, err
}

// judgedRows returns the keys that standIn needs, or nil if the model is not large.
func (m *full) judgedRows(ctx context.Context, final bool) ([][]shard.Key, error) {
	if m = m.trained; m.large == nil {
		return nil, nil
	}
	return m.judged.get(func() (all [][]shard.Key, err error) {
		if final {
			all, err = m.readKeys(ctx, true)
		} else {
			all, err = m.judgedKeys(ctx)
		}
		if err != nil {
			return nil, err
		}
		for table := 0; table < len(all) && m.Job.Spec.From != nil; table++ {
			of, err := m.summary(ctx, table)
			if err != nil {
				return nil, err
			}
			all[table] = distinct(append(all[table], of.least(sampledRows)...))
		}
		return all, nil
	})
}
