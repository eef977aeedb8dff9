package budget

import (
	"context"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
)

// coder stores the rows of one table.
type coder interface {
	// prepare is called once the table's sensitivity is settled.
	prepare()
	// plan returns the way to store the table that has the least sum of its loss and the price of its bits.
	plan(price float64) *plan
}

// plan is a way to store a table.
type plan struct {
	export.Codebook
	// rows, bits and loss are estimates for the whole table.
	rows, bits, loss float64
	// encode returns the form of a row, or dropped, and the loss that keeping it avoids. It writes the row's codes.
	encode func(k shard.Key, row []float32, frequency float32, codes []uint16) (form int, gain float64)
}

// dropped is the form of a row that is not stored.
const dropped = -1

const (
	// leastFingerprint is how many bits a key has at least beyond those that the number of rows needs. A value without
	// a row then matches another's once in 64 times.
	leastFingerprint = 6
	// keyOverhead is what a key takes beyond its fingerprint, in bits, with its part of the index.
	keyOverhead = 2.5
	// formGuess stands for the bits that name a form, while rows choose theirs.
	formGuess = 2.5
	// headerBits is what every table takes.
	headerBits = 64
)

func (p *plan) cost(price float64) float64 { return p.loss + float64(price*p.bits) }

func (p *plan) fingerprint() float64 { return float64(p.KeyBits) - log2(max(1, p.rows)) }

func log2(x float64) float64 { return kernel.Ln(x) / math.Ln2 }

// keptRows sums up what tells the cost of keys that match by mistake.
type keptRows struct {
	rows, rootGains, errors float64
	// missed is the weight of the rows that are dropped.
	missed float64
}

func (k *keptRows) add(rows, gain, weight float64) {
	k.rows, k.rootGains, k.errors = k.rows+rows, k.rootGains+float64(rows*math.Sqrt(gain)), k.errors+rows*gain/weight
}

// addKeys chooses the length of the keys and the code of the forms, which have so many rows each, and adds their bits.
// unknown is the weight of the values that never had a row.
func (p *plan) addKeys(price float64, kept keptRows, unknown float64, forms []float64) {
	p.rows = max(1, kept.rows)
	// Of two rows with one short key the lesser is lost, and a value without a row reads that of another.
	mistaken := (square(kept.rootGains) + float64((unknown+kept.missed)*kept.errors)) / p.rows
	fingerprint := log2(1e-9+math.Ln2*mistaken/(price*p.rows)) - 0.5
	p.KeyBits = int(min(export.KeyBitsMax, math.Ceil(log2(p.rows)+max(leastFingerprint, fingerprint))))
	least := math.Inf(1)
	for low := range 12 {
		var bits float64
		for i, n := range forms {
			bits += float64(n * float64(i>>low+1+low))
		}
		if bits < least {
			least, p.FormBits = bits, low
		}
	}
	p.bits += headerBits + least + float64(p.rows*(p.fingerprint()+keyOverhead))
	p.loss += math.Ldexp(mistaken*p.rows, -p.KeyBits)
}

// emptyPlan keeps no rows, so that every value reads the fallback.
func emptyPlan(fallback []float32) *plan {
	p := &plan{Codebook: export.Codebook{KeyBits: 1}, bits: float64(headerBits + 16*len(fallback))}
	for _, x := range fallback {
		p.Fallback = append(p.Fallback, significant(x, bf16Bits))
	}
	return p
}

// stored is a table as a plan has made it.
type stored struct {
	*export.CompactTable
	// codeBits is the sum over its rows.
	codeBits int64
}

// store encodes a table. Of rows with the same short key, the one that gains most is kept.
func (m *full) store(ctx context.Context, table int, p *plan) (s stored, err error) {
	width := m.table(table).Schema.Width()
	w := export.NewCompactWriter(p.Codebook, int64(p.rows))
	type encoded struct {
		key   shard.Key
		form  int
		gain  float64
		codes []uint16
	}
	held, next := encoded{form: dropped, codes: make([]uint16, width)}, encoded{codes: make([]uint16, width)}
	flush := func() {
		if held.form != dropped {
			w.Add(held.key, held.form, held.codes)
			s.codeBits += int64(codeBits(p.Forms[held.form]))
		}
	}
	if len(p.Forms) > 0 {
		err = m.scan(ctx, table, func(k shard.Key, row []float32, frequency float32) {
			next.key = k
			if next.form, next.gain = p.encode(k, row, frequency, next.codes); next.form == dropped || p.Short(k) == 0 {
				return // an ONNX model gives all unknown texts the short key 0
			}
			if held.form == dropped || p.Short(k) != p.Short(held.key) {
				flush()
			} else if next.gain <= held.gain {
				return
			}
			held, next = next, held
		})
	}
	if flush(); err == nil {
		s.CompactTable, err = export.OpenCompact(w.Bytes(), width)
	}
	return s, err
}

func codeBits(form []export.Component) (bits int) {
	for _, c := range form {
		bits += c.Bits
	}
	return bits
}
