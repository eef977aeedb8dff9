package engine

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/scoring/internal/mapped"
	"github.com/fathom-train/fathom/worker/trained"
)

// tables are those of a model, in memory or mapped, every row in the precision that the artifact has it in.
// They implement network.Weights.
type tables struct {
	artifact *artifact.Artifact
	cache    *cache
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
func load(ctx context.Context, a *artifact.Artifact, before *tables, c *cache) (*tables, error) {
	t := &tables{artifact: a, cache: c}
	if a.Manifest.Compact() {
		return t, nil
	}
	for i, of := range a.Manifest.Tables {
		p, err := t.base(ctx, i)
		if err == nil {
			t.all = append(t.all, &layered{packed: p})
			err = t.loadChanges(ctx, i, before)
		}
		if err != nil {
			t.close()
			return nil, fmt.Errorf("table %s: %w", of.Schema.Name, err)
		}
	}
	return t, nil
}

// base returns the base of a table. Models share it: through held if it is in memory, and else through its file.
func (t *tables) base(ctx context.Context, at int) (*packed, error) {
	of := t.artifact.Manifest.Tables[at]
	if changed, gone := changesOf(of); max(changed+of.Base().Rows, gone) > math.MaxInt32 {
		return nil, fmt.Errorf("%d rows: a table in service has up to %d", changed+of.Base().Rows, math.MaxInt32)
	}
	if t.cache != nil {
		return t.loadBase(ctx, at)
	}
	return held.get(of.Base().File.SHA256, func() (*packed, error) { return t.loadBase(ctx, at) })
}

func (t *tables) loadBase(ctx context.Context, at int) (*packed, error) {
	a := t.artifact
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
	base, row := []artifact.Layer{of.Base()}, make([]float32, words)
	all, err := t.build(ctx, at, base, len(base), layout{{int(base[0].Rows), words}}, func(to []*filling) error {
		return a.ScanBase(ctx, at, func(keys []shard.Key, weights []float32) error {
			for n, k := range keys {
				if err := p.add(to[0], k, weights[n*p.width:(n+1)*p.width], row); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	p.rows = all[0]
	return p, nil
}

// build returns the rows that fill makes of some layers of a table, of which it scans the first few. If the cache has them, it
// does not call fill.
func (t *tables) build(ctx context.Context, at int, layers []artifact.Layer, scanned int, l layout, fill func([]*filling) error) ([]*rows, error) {
	if t.cache == nil {
		return l.inMemory(fill)
	}
	a := t.artifact
	key := fmt.Sprintln(layoutVersion, l, a.Manifest.PrecisionOf(at), a.Manifest.Tables[at].Schema.Sums())
	for _, layer := range layers {
		key += fmt.Sprintln(layer.File.SHA256, layer.GoneFile.SHA256)
	}
	_, size := l.place()
	f, err := t.cache.open(ctx, mapped.Content{Key: key, Bytes: size, ScratchBytes: a.ScratchBytes(layers[:scanned]),
		Write: func(to io.WriterAt, scratch string) error {
			return a.WithLayers(ctx, at, layers[:scanned], scratch, func() error { return l.write(to, fill) })
		}})
	if err != nil {
		return nil, err
	}
	return l.view(f.Bytes, f), nil
}

// add adds the weights of a key. row has room for them when they are packed.
func (p *packed) add(f *filling, k shard.Key, weights, row []float32) error {
	if !p.plain {
		if err := trained.CheckFinite(weights); err != nil {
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
	if t.cache != nil {
		return // it closes the files
	}
	for i, p := range t.all {
		if p.changed != nil { // the model does not share these
			p.changed.close()
			p.gone.close()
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

// held has the loaded tables of all models, by the checksums of their files, so that models share identical tables.
var held = heldTables{all: map[string]*heldTable{}}

type heldTables struct {
	loading sync.Mutex // held while loading, so that no table is loaded twice
	mu      sync.Mutex // guards all; held only briefly
	all     map[string]*heldTable
}

type heldTable struct {
	*packed
	users int
}

// get returns the table with a checksum, loading it if necessary. The caller releases it with letGo.
func (h *heldTables) get(sum string, load func() (*packed, error)) (*packed, error) {
	h.loading.Lock()
	defer h.loading.Unlock()
	if t := h.use(sum); t != nil {
		return t, nil
	}
	p, err := load()
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all[sum] = &heldTable{p, 1}
	return p, nil
}

func (h *heldTables) use(sum string) *packed {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.all[sum]
	if t == nil {
		return nil
	}
	t.users++
	return t.packed
}

// has reports whether a model has the table.
func (h *heldTables) has(sum string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all[sum] != nil
}

// letGo frees a table when no other model has it.
func (h *heldTables) letGo(sum string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.all[sum]
	if t.users--; t.users == 0 {
		delete(h.all, sum)
		t.rows.close()
	}
}
