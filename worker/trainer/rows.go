package trainer

import (
	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// tableRows are the rows of one table that a lane reads and their gradients.
type tableRows struct {
	unique  dedup
	width   int
	packing wire.Packing
	first   int       // where its keys begin among those of its bundle
	values  []float32 // [len(unique.Keys), width]
	grads   []float32 // likewise
	// seen is what the model sees of the values, when rows are pruned or replaced, else
	// empty; excess is by how much each row's norm is above its threshold.
	seen, excess []float32
	// oov is the place of the row that stands in for others, -1 for none; replaced are
	// the places of those others, ascending.
	oov      int
	replaced []int
}

// visible is what the model sees of the rows.
func (r *tableRows) visible() []float32 {
	if len(r.seen) > 0 {
		return r.seen
	}
	return r.values
}

// showAll lets the model see the slot's rows as they are.
func (s *slot) showAll() {
	for i := range s.tables {
		s.tables[i].seen = s.tables[i].seen[:0]
	}
}

// makeRoom gives a new slot its tables.
func (t *Trainer) makeRoom(s *slot) {
	if n := len(t.plan.Tables); s.rows == nil {
		s.rows, s.keys = make([]tableRows, n+len(t.plan.Counters)), make([][]shard.Key, n)
		s.tables, s.statistics.counters = s.rows[:n], s.rows[n:]
	}
}

// find sets the rows that a slot's samples read, without their values.
func (t *Trainer) find(s *slot) {
	t.makeRoom(s)
	t.findCounters(s)
	switch {
	case t.lines != nil:
		if s.records.found != recalled {
			if t.plan.HasSequences() {
				padEmpty(&s.data)
			}
			s.index.build(s.samples(), t.lines.fields, s.records.admitted)
		}
		s.index.findRows(s.tables, t.lines.fields)
	case t.plain:
		s.keys[0] = append(s.data.Keys, t.plan.Tables[0].Common...)
	default:
		s.keys = t.plan.Keys(s.keys, s.samples())
	}
	for i := range s.tables {
		r := &s.tables[i]
		r.width, r.oov = t.plan.Tables[i].Width, -1
		if len(t.packings) > 0 {
			r.packing = t.packings[i]
		}
		if t.plan.Tables[i].OOV {
			s.keys[i] = append(s.keys[i], embedding.OOVKey) // one more occurrence, which no sample reads
		}
		if t.lines == nil {
			r.unique.Build(s.keys[i])
		}
		if t.plan.Tables[i].OOV {
			r.oov = int(r.unique.Index[len(s.keys[i])-1])
		}
		r.values = grow(r.values, len(r.unique.Keys)*r.width)
	}
}

func (s *slot) samples() embedding.Samples {
	return embedding.Samples{N: s.data.N, Keys: s.data.Keys, Weights: s.data.Weights, Offsets: s.data.Offsets, Events: s.statistics.events}
}

// request is what the slot wants to read.
func (s *slot) request() []client.Rows {
	s.asked = s.asked[:0]
	for i := range s.rows {
		r := &s.rows[i]
		s.asked = append(s.asked, client.Rows{Table: uint16(i), Width: r.width, Keys: r.unique.Keys, Packing: r.packing, Values: r.values})
	}
	return s.asked
}

// gradients is what the slot's lane, and those added to it, push of their rows.
func (s *slot) gradients() []client.RowGradients {
	if len(s.added.lanes) > 0 {
		return s.added.rows
	}
	s.pushed = s.pushed[:0]
	for i := range s.tables {
		r := &s.tables[i]
		s.pushed = append(s.pushed, client.RowGradients{Table: uint16(i), Width: r.width, Keys: r.unique.Keys, Counts: r.unique.Counts, Values: r.grads})
	}
	s.pushed = s.statistics.pushed(s.pushed, len(s.tables))
	return s.pushed
}

// readCommon lets the slot's samples read common rows where values have none of their own. Their
// keys are pushed all the same, with gradients of zero: the servers count them.
func (t *Trainer) readCommon(s *slot) {
	if t.lines != nil {
		s.index.readCommon(s.tables, t.lines.fields)
		return
	}
	for i := range s.tables {
		if r := &s.tables[i]; len(t.plan.Tables[i].Common) > 0 {
			t.plan.ReadCommon(i, s.samples(), embedding.TableRows{Values: r.values, Index: r.unique.Index}, r.unique.Counts)
		}
	}
}

// allHaveRows reports whether the index of a slot has found a row for every value.
func (t *Trainer) allHaveRows(s *slot) bool { return t.lines != nil && len(s.index.rowless) == 0 }

// countOnce keeps the servers from counting a record again: after the first epoch, values that
// wait for a row are pushed with no occurrences.
func (t *Trainer) countOnce(s *slot) {
	if d := &t.cfg.Job.Spec.Data; s.epoch == 1 && d.Events != nil && d.Events.CountOnce {
		t.countEvents(s, d.ItemID())
	}
	for i := range s.tables {
		r := &s.tables[i]
		if s.epoch == 1 || t.allHaveRows(s) || len(t.plan.Tables[i].Common) == 0 {
			continue
		}
		for u := range r.unique.Keys {
			if embedding.Absent(r.values[u*r.width:]) {
				r.unique.Counts[u] = 0
			}
		}
	}
}

// countEvents lets an item that waits for a row count only where it is the record's own. Each event of a log is also in the histories
// of the user's next records, so that one event would be enough for any usual min_count.
func (t *Trainer) countEvents(s *slot, field int) {
	for _, part := range t.plan.Fields[field] {
		r := &s.tables[part.Table]
		if t.allHaveRows(s) || len(t.plan.Tables[part.Table].Common) == 0 {
			continue
		}
		own := map[shard.Key]uint32{}
		s.offsets()
		for i := range s.data.N {
			own[part.Key.Row(s.data.Values(i, field)[0])]++
		}
		for u, k := range r.unique.Keys {
			if embedding.Absent(r.values[u*r.width:]) {
				r.unique.Counts[u] = own[k]
			}
		}
	}
}

// round gives the embeddings that the slot has read the precision of the model. That of a
// supernet is never stored.
func (t *Trainer) round(s *slot) {
	if t.search.super != nil {
		return
	}
	for i := range s.tables {
		precision := t.plan.Tables[i].Precision
		if precision == embedding.F32 {
			continue
		}
		r := &s.tables[i]
		for at, width := embeddingAt(&t.plan.Tables[i]); width > 0 && at < len(r.values); at += r.width {
			embedding.Round(precision, r.values[at:at+width])
		}
	}
}

// packingOf is how the rows of a table may be sent: rounded, as round leaves them. Those of whole numbers
// are not. In a sparse job, most keys have no row, and the answer for these is short.
func packingOf(t *embedding.Table, sparse bool) (p wire.Packing) {
	if sparse {
		p = wire.Packing{Precision: embedding.F32, Width: t.Width}
	}
	if t.Precision != embedding.F16 && t.Precision != embedding.F8 {
		return p
	}
	exact := 0
	for i, c := range t.Columns {
		switch {
		case c.Name != model.Embedding:
			exact += c.Width
		case i < len(t.Columns)-1:
			return p // others stand behind it
		}
	}
	return wire.Packing{Precision: t.Precision, Exact: exact, Width: t.Width}
}

func (s *slot) clearGradients() {
	for i := range s.tables {
		r := &s.tables[i]
		r.grads = grow(r.grads, len(r.values))
		clear(r.grads)
	}
}

// planned returns the rows of some tables as the plan takes them.
func planned(tables []tableRows) []embedding.TableRows {
	rows := make([]embedding.TableRows, len(tables))
	for i := range tables {
		r := &tables[i]
		rows[i] = embedding.TableRows{Values: r.visible(), Index: r.unique.Index, Grads: r.grads}
	}
	return rows
}

// gatherRows fills the model's input with what it sees of the slot's rows.
func (t *Trainer) gatherRows(s *slot) {
	t.input = t.plan.Room(t.input, s.samples())
	if t.lines != nil {
		t.lines.load(s)
		t.lines.gatherEvents(t.input[len(t.columns):])
		span{t.lines, t.input, 0, s.data.N}.gather(t.lines.parts(len(s.index.words)))
		return
	}
	t.plan.Gather(t.input, s.samples(), planned(s.tables))
}

// scatterRows is the backward pass of gatherRows.
func (t *Trainer) scatterRows(s *slot) {
	if t.lines != nil {
		t.lines.clearGradients()
		t.lines.scatterEvents(t.dInput[len(t.columns):])
		span{t.lines, t.dInput, 0, s.data.N}.scatter(t.lines.parts(len(s.index.words)))
		t.lines.store()
		return
	}
	t.plan.Scatter(planned(s.tables), s.samples(), t.dInput)
}
