package engine

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
)

// lookup has the reusable buffers for looking up a block of keys.
type lookup struct {
	search search
	keys   []shard.Key
	found  []int32   // the numbers of the rows, -1 for those without one
	first  []float32 // their first elements
	// changed and changedFirst are the same among the rows that have changed.
	changed      []int32
	changedFirst []float32
	row          []float32 // scratch space for one row, packed or not
}

func (p *packed) lookup() *lookup {
	l := p.lookups.Get().(*lookup)
	l.row = slices.Grow(l.row[:0], p.width)[:p.width] // a packed row is never wider
	return l
}

func (l *lookup) look(p *layered, keys []shard.Key) {
	l.found, l.first = slices.Grow(l.found[:0], len(keys))[:len(keys)], slices.Grow(l.first[:0], len(keys))[:len(keys)]
	if l.search.look(p.rows, l.found, l.first, keys); p.changed != nil {
		l.lookChanged(p, keys)
	}
}

// Pull fills in the weights of keys. A key without a row gets the artifact's weights for absent keys.
func (t *tables) Pull(_ context.Context, _ uint64, rows []client.Rows, _ [][]float32) error {
	for _, r := range rows {
		if c := t.artifact.Compact(int(r.Table)); c != nil {
			c.Gather(r.Values, r.Keys)
			continue
		}
		p := t.all[r.Table]
		l := p.lookup()
		l.look(p, r.Keys)
		var rare []float32 // what all values below min_count read, as most items of a large catalog do
		for i, row := range l.found {
			to := r.Values[i*p.width : (i+1)*p.width]
			switch {
			case row < 0 && rare != nil && !slices.Contains(t.artifact.Manifest.Tables[r.Table].Schema.Common, r.Keys[i]):
				copy(to, rare)
			case row < 0:
				t.artifact.Absent(int(r.Table), to, r.Keys[i])
				p.round(to)
				if embedding.Absent(to) {
					rare = to
				}
			case p.plain:
				to[0] = l.first[i]
				copy(to[1:], p.rest(row))
			default:
				l.row[0] = l.first[i]
				copy(l.row[1:], p.rest(row))
				p.unpack(to, l.row)
			}
		}
		p.lookups.Put(l)
	}
	return nil
}

// round gives weights the precision of the table.
func (p *packed) round(weights []float32) {
	if p.plain {
		return
	}
	for _, c := range p.columns {
		embedding.Round(c.precision, weights[:c.width])
		weights = weights[c.width:]
	}
}

// Fill implements network.Filler for the most common rows: a weight and an embedding.
func (t *tables) Fill(columns [][]float32, keys []shard.Key, fields, shared int, precision string) bool {
	if len(t.all) == 0 {
		return false
	}
	p := t.all[0]
	if len(p.columns) != 2 || p.columns[0].width != 1 || p.columns[1].precision != precision || p.rows.n == 0 {
		return false
	}
	f := fill{t: t, lookup: p.lookup(), weights: columns[0], embeddings: columns[1], all: keys, fields: fields}
	defer p.lookups.Put(f.lookup)
	records := len(keys) / fields
	if shared > 0 && records > 0 {
		f.records(0, 1, 0)
		f.records(1, records, shared)
	} else {
		f.records(0, records, 0)
	}
	return true
}

// fill is one call of Fill.
type fill struct {
	*lookup
	t                   *tables
	weights, embeddings []float32
	all                 []shard.Key // [records, fields]
	fields              int
}

// fillAtOnce is about how many rows are prefetched before they are copied: few enough to stay in the CPU cache.
const fillAtOnce = 512

// records fills in the records [from, end). Their first shared fields are copied from record 0.
func (f *fill) records(from, end, shared int) {
	p, own := f.t.all[0], f.fields-shared
	width := p.width - 1
	for from < end {
		n := min(end-from, max(1, fillAtOnce/max(1, own)))
		f.keys = f.keys[:0]
		for i := from; i < from+n; i++ {
			f.keys = append(f.keys, f.all[i*f.fields+shared:(i+1)*f.fields]...)
		}
		f.look(p, f.keys)
		for i := range n {
			at, found := (from+i)*f.fields, f.found[i*own:(i+1)*own]
			copy(f.weights[at:at+shared], f.weights)
			copy(f.embeddings[at*width:(at+shared)*width], f.embeddings)
			at += shared
			copy(f.weights[at:at+own], f.first[i*own:])
			f.gather(at, found)
		}
		from += n
	}
}

// gather copies the found rows to consecutive entries, starting with entry at.
func (f *fill) gather(at int, found []int32) {
	p := f.t.all[0]
	r, width := p.rows, p.width-1
	elsewhere := false // some row is missing, or not in the base
	for _, row := range found {
		elsewhere = elsewhere || uint32(row) >= uint32(r.n)
	}
	if !elsewhere && p.plain {
		kernel.GatherRows(f.embeddings[at*width:(at+len(found))*width], width, r.others, width, found)
		return
	}
	for _, row := range found {
		to := f.embeddings[at*width : (at+1)*width]
		switch before := at - f.fields; {
		case row >= 0 && p.plain:
			copy(to, p.rest(row))
		case row >= 0:
			embedding.Decode(p.columns[1].precision, to, asBytes(p.rest(row)))
		case before >= 0 && f.all[before] == f.all[at]:
			f.weights[at] = f.weights[before]
			copy(to, f.embeddings[before*width:])
		default:
			f.t.artifact.Absent(0, f.row, f.all[at])
			p.round(f.row)
			f.weights[at] = f.row[0]
			copy(to, f.row[1:])
		}
		at++
	}
}
