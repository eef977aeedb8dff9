package budget

import (
	"context"
	"encoding/binary"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget/distill"
)

// The chosen point of a large model is encoded range by range. That needs only its orders, and neither the data nor the sample.

// order says how the rows of a table of the trained model become those of a compact one.
type order struct {
	// Source is the table, and Map is that of frontier.Shape. It leads to rows of so many weights.
	Source, Width int
	Map           []float32
	Forms         [][]artifact.Component
	Rule          rule
}

// ordersFile is the kind of the file with the orders of a candidate.
const ordersFile = "orders"

func (m *full) orders(all []stored) (orders []order) {
	for i, s := range all {
		o := order{Source: m.net.Sources[i], Width: m.table(i).Schema.Width(), Map: m.net.Maps[i], Forms: s.plan.Forms}
		if len(o.Forms) > 0 {
			o.Rule = s.plan.rule()
		}
		orders = append(orders, o)
	}
	return orders
}

// encoding is the pass for a candidate. A range yields the rows that each table keeps, by ascending key.
func encoding(ctx context.Context, store frontier.Store, of frontier.Candidate, from ranges, orders []order) pass[[][]byte] {
	do := func(i, threads int) ([][]byte, error) { return encodeRange(ctx, from, i, threads, orders) }
	return pass[[][]byte]{store, frontier.Task{Candidate: of, Pass: frontier.Encode}, from.names(), do}
}

func encodeRange(ctx context.Context, from ranges, i, threads int, orders []order) ([][]byte, error) {
	var mu sync.Mutex
	tables := make([][]byte, len(orders))
	err := from.read(ctx, i, threads, func(b fsm.CountedRows) error {
		at := slices.IndexFunc(orders, func(o order) bool { return o.Source == b.Table })
		if at < 0 || len(orders[at].Forms) == 0 {
			return nil
		}
		o := orders[at]
		encode, weights := o.Rule.encoder(o.Forms), distill.Project(nil, o.Map, o.Width, b.Weights)
		var rows []byte
		for n, k := range b.Keys {
			if e := encode(k, weights[n*o.Width:][:o.Width], b.Frequencies[n]); e.form != dropped {
				rows = e.appendTo(rows)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		tables[at] = append(tables[at], rows...)
		return nil
	}, func(uint16, []float32) error { return nil })
	forEachTable(len(tables), func(at int) { tables[at] = sortedByKey(tables[at], orders[at].Forms) })
	return tables, err
}

// encodedHead is what precedes the codes of a row: its key, its gain and its form.
const encodedHead = 8 + 8 + 4

func (e encoded) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(e.key))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(e.gain))
	b = binary.LittleEndian.AppendUint32(b, uint32(e.form))
	for _, code := range e.codes {
		b = binary.LittleEndian.AppendUint16(b, code)
	}
	return b
}

// read is the inverse of appendTo, and returns the size of the row.
func (e *encoded) read(b []byte, forms [][]artifact.Component) (size int) {
	e.key = shard.Key(binary.LittleEndian.Uint64(b))
	e.gain = math.Float64frombits(binary.LittleEndian.Uint64(b[8:]))
	e.form = int(binary.LittleEndian.Uint32(b[16:]))
	e.codes = e.codes[:0]
	for i := range forms[e.form] {
		e.codes = append(e.codes, binary.LittleEndian.Uint16(b[encodedHead+2*i:]))
	}
	return encodedHead + 2*len(e.codes)
}

func sortedByKey(rows []byte, forms [][]artifact.Component) []byte {
	var order []placed
	var e encoded
	for at := 0; at < len(rows); {
		size := e.read(rows[at:], forms)
		order = append(order, placed{e.key, at})
		at += size
	}
	slices.SortFunc(order, byKey)
	sorted := make([]byte, 0, len(rows))
	for _, p := range order {
		sorted = append(sorted, rows[p.at:][:e.read(rows[p.at:], forms)]...)
	}
	return sorted
}

// encode turns the predicted tables of a candidate into whole ones.
func (m *full) encode(ctx context.Context, store frontier.Store, of frontier.Candidate, predicted []stored) (all []stored, err error) {
	var writers []*tableWriter
	for i, s := range predicted {
		writers = append(writers, newTableWriter(s.plan, m.table(i).Schema.Width(), int64(s.plan.rows)))
	}
	pass := encoding(ctx, store, of, m.large, m.orders(predicted))
	err = pass.each(ctx, func(tables [][]byte) error {
		forEachTable(len(tables), func(i int) {
			var e encoded
			for rows := tables[i]; len(rows) > 0; {
				rows = rows[e.read(rows, writers[i].plan.Forms):]
				writers[i].add(e)
			}
		})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return eachTable(len(writers), func(i int) (stored, error) { return writers[i].finish() })
}

// forgetEncoded deletes the ranges of a candidate whose artifact is stored.
func forgetEncoded(ctx context.Context, store frontier.Store, of frontier.Candidate, from ranges) error {
	pass := encoding(ctx, store, of, from, nil)
	for i := range pass.names {
		if err := store.Delete(ctx, of, pass.kind(i)); err != nil {
			return err
		}
	}
	return nil
}
