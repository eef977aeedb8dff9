package budget

import (
	"context"
	"encoding/gob"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/artifact"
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
	artifact.Codebook
	// rows, bits and loss are estimates for the whole table.
	rows, bits, loss float64
	// rule returns how its rows are encoded. It is nil without any forms.
	rule func() rule
}

// rule is plain data, so that another worker can apply it.
type rule interface {
	// encoder returns a function for one goroutine, whose result is valid until its next call.
	encoder(forms [][]artifact.Component) encoder
}

func init() {
	// Stored plans name these types by the path that the package had when the format was released.
	const stored = "github.com/fathom-train/fathom/worker/analysis/budget."
	gob.RegisterName(stored+"vectorRule", vectorRule{})
	gob.RegisterName(stored+"tallyRule", tallyRule{})
}

type encoder func(k shard.Key, row []float32, frequency float32) encoded

func (p *plan) encoder() encoder { return p.rule().encoder(p.Forms) }

// encoded is a row with its form or dropped, its codes, and the loss that keeping it avoids.
type encoded struct {
	key   shard.Key
	form  int
	gain  float64
	codes []uint16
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
	p.KeyBits = int(min(artifact.KeyBitsMax, math.Ceil(log2(p.rows)+max(leastFingerprint, fingerprint))))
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
	p := &plan{KeyBits: 1, bits: float64(headerBits + 16*len(fallback))}
	for _, x := range fallback {
		p.Fallback = append(p.Fallback, significant(x, bf16Bits))
	}
	return p
}

// stored is a table as a plan has made it.
type stored struct {
	*artifact.CompactTable
	plan *plan
	// rows, bytes and codeBits are those of the whole table, also if it is only predicted.
	rows, bytes, codeBits int64
	// kept are the rows of a predicted table's strata.
	kept []standing
}

// store encodes a table, or predicts it if the model is large.
func (m *full) store(ctx context.Context, table int, p *plan) (stored, error) {
	if m.large != nil {
		return m.predict(ctx, table, p)
	}
	w := newTableWriter(p, m.table(table).Schema.Width(), int64(p.rows))
	if len(p.Forms) > 0 {
		encode := p.encoder()
		if err := m.scan(ctx, table, func(k shard.Key, row []float32, frequency float32) { w.add(encode(k, row, frequency)) }); err != nil {
			return stored{}, err
		}
	}
	return w.finish()
}

// tableWriter takes rows by ascending key. Of those with the same short key, it keeps the one that gains most.
type tableWriter struct {
	stored
	to    *artifact.CompactWriter
	width int
	held  encoded
}

// newTableWriter begins a table of about so many rows.
func newTableWriter(p *plan, width int, rows int64) *tableWriter {
	return &tableWriter{stored{plan: p}, artifact.NewCompactWriter(p.Codebook, rows), width, encoded{form: dropped}}
}

func (w *tableWriter) add(next encoded) {
	short := w.plan.Short(next.key)
	if next.form == dropped || short == 0 {
		return // an ONNX model gives all unknown texts the short key 0
	}
	if w.held.form == dropped || short != w.plan.Short(w.held.key) {
		w.flush()
	} else if next.gain <= w.held.gain {
		return
	}
	next.codes = append(w.held.codes[:0], next.codes...)
	w.held = next
}

func (w *tableWriter) flush() {
	if w.held.form != dropped {
		w.to.Add(w.held.key, w.held.form, w.held.codes)
		w.codeBits += int64(codeBits(w.plan.Forms[w.held.form]))
	}
}

func (w *tableWriter) finish() (_ stored, err error) {
	w.flush()
	if w.CompactTable, err = artifact.OpenCompact(w.to.Bytes(), w.width); err != nil {
		return stored{}, err
	}
	w.rows, w.bytes = w.Rows, w.Bytes()
	return w.stored, nil
}

func codeBits(form []artifact.Component) (bits int) {
	for _, c := range form {
		bits += c.Bits
	}
	return bits
}
