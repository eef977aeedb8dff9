package engine

import (
	"context"
	"fmt"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/artifact"
)

// tables are those of a model in memory, every row in the precision that the artifact has it in.
// They implement trainer.Weights.
type tables struct {
	artifact *export.Artifact
	all      []*layered // empty for a compact artifact, which is read as it is
}

// packed is one table. Unless it is plain (float32), its rows hold quantized weights, and their float32 elements
// are only storage for those bytes.
type packed struct {
	rows    *rows
	columns []packedColumn
	width   int // of a row unpacked
	plain   bool
	lookups sync.Pool // of *lookup
}

type packedColumn struct {
	precision string
	width     int
	// counts says that it is the counters of statistics. Scoring needs only their sums over the folds.
	counts bool
}

// words is how many floats the weights of a column take.
func (c packedColumn) words() int {
	if c.counts {
		return 2
	}
	return int((embedding.RowBytes(c.precision, c.width) + 3) / 4)
}

// load makes the tables of an artifact ready. before are those of an earlier model that is open, or nil.
func load(ctx context.Context, a *export.Artifact, before *tables) (*tables, error) {
	t := &tables{artifact: a}
	if a.Manifest.Compact() {
		return t, nil
	}
	for i, of := range a.Manifest.Tables {
		p, err := held.get(ctx, a, i)
		if err == nil {
			t.all = append(t.all, &layered{packed: p})
			err = t.all[i].loadChanges(a, i, before)
		}
		if err != nil {
			t.close()
			return nil, fmt.Errorf("table %s: %w", of.Schema.Name, err)
		}
	}
	return t, nil
}

// loadTable reads the base of a table of an artifact.
func loadTable(ctx context.Context, a *export.Artifact, at int) (*packed, error) {
	of := a.Manifest.Tables[at]
	p := &packed{width: of.Schema.Width(), plain: a.Manifest.PrecisionOf(at) == embedding.F32 && !of.Schema.Sums()}
	words := 0
	for _, c := range of.Schema.Columns {
		column := packedColumn{precision: embedding.Stored(c.Name, a.Manifest.PrecisionOf(at)), width: c.Width, counts: of.Schema.Sums()}
		if p.plain {
			column.precision = embedding.F32
		}
		p.columns = append(p.columns, column)
		words += column.words()
	}
	p.lookups.New = func() any { return new(lookup) }
	var err error
	if p.rows, err = newRows(int(of.Base().Rows), words); err != nil {
		return nil, err
	}
	if err := p.fill(ctx, a, at); err != nil {
		p.rows.close()
		return nil, err
	}
	return p, nil
}

// fill reads the rows of a table of an artifact.
func (p *packed) fill(ctx context.Context, a *export.Artifact, at int) error {
	var populating sync.WaitGroup
	defer populating.Wait()
	populating.Go(p.rows.populate)
	f, row := filling{rows: p.rows}, make([]float32, p.rows.width)
	err := a.ScanBase(ctx, at, func(keys []shard.Key, weights []float32) error {
		for n, k := range keys {
			if err := p.add(&f, k, weights[n*p.width:(n+1)*p.width], row); err != nil {
				return err
			}
		}
		return nil
	})
	f.end()
	return err
}

// add adds the weights of a key. row has room for them when they are packed.
func (p *packed) add(f *filling, k shard.Key, weights, row []float32) error {
	if !p.plain {
		if err := artifact.CheckFinite(weights); err != nil {
			return err
		}
		p.pack(row, weights)
		weights = row
	}
	if !f.add(k, weights) {
		return fmt.Errorf("row %d: the keys do not ascend, or are more than the manifest says", f.n)
	}
	return nil
}

func (t *tables) close() {
	for i, p := range t.all {
		for _, r := range p.own() {
			r.close()
		}
		held.letGo(t.artifact.Manifest.Tables[i].Base().File.SHA256)
	}
}

// has reports whether a key has a row in a table.
func (t *tables) has(at int, k shard.Key) bool {
	if c := t.artifact.Compact(at); c != nil {
		return c.Has(k)
	}
	return t.all[at].has(k)
}

// bytes is the memory of all tables.
func (t *tables) bytes() (n int) {
	for _, p := range t.all {
		for _, r := range append(p.own(), p.rows) {
			n += r.bytes()
		}
	}
	return n
}

// pack encodes weights into a row. They are already rounded to the table's precision.
func (p *packed) pack(row, weights []float32) {
	for _, c := range p.columns {
		switch {
		case c.counts:
			sum := embedding.TallyOf(weights)
			row[0], row[1] = float32(sum.Negatives), float32(sum.Positives)
		case c.precision == embedding.F32:
			copy(row, weights[:c.width])
		default:
			embedding.Encode(c.precision, asBytes(row)[:0], weights[:c.width])
		}
		row, weights = row[c.words():], weights[c.width:]
	}
}

// unpack is the inverse of pack.
func (p *packed) unpack(weights, row []float32) {
	for _, c := range p.columns {
		switch {
		case c.counts: // as if all records were in the first fold
			clear(weights[copy(weights, row[:2]):c.width])
		case c.precision == embedding.F32:
			copy(weights[:c.width], row)
		default:
			embedding.Decode(c.precision, weights[:c.width], asBytes(row))
		}
		row, weights = row[c.words():], weights[c.width:]
	}
}

// asBytes returns the memory of floats.
func asBytes(v []float32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(v))), 4*len(v))
}
