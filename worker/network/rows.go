package network

import (
	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// tableRows are the rows of one table that a lane reads and their gradients.
type tableRows struct {
	unique  dedup
	width   int
	packing wire.Packing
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

// makeRoom gives a new slot its tables.
func (net *Network) makeRoom(s *Slot) {
	if n := len(net.Plan.Tables); s.rows == nil {
		s.rows, s.keys = make([]tableRows, n+len(net.Plan.Counters)), make([][]shard.Key, n)
		s.tables, s.statistics.counters = s.rows[:n], s.rows[n:]
	}
}

// Find sets the keys of the rows that the samples of a group read.
func (net *Network) Find(group ...*Slot) {
	net.join(group)
	s := group[0]
	if net.Plan.Expands() {
		parallel.For(len(group), laneThreads(group), func(_, i int) { net.expandSamples(group[i]) })
	}
	switch {
	case net.lines != nil:
		if s.Records.found != recalled {
			buildIndex(group, net.lines.fields, laneThreads(group))
		}
		s.index.findRows(s.tables, net.lines.fields)
	case net.plain:
		s.keys[0] = append(s.Data.Keys, net.Plan.Tables[0].Common...)
	default:
		s.keys = net.Plan.Keys(s.keys, s.samples())
	}
	for i := range s.tables {
		r := &s.tables[i]
		r.width, r.oov = net.Plan.Tables[i].Width, -1
		if len(net.packings) > 0 {
			r.packing = net.packings[i]
		}
		if net.Plan.Tables[i].OOV {
			s.keys[i] = append(s.keys[i], embedding.OOVKey) // one more occurrence, which no sample reads
		}
		if net.lines == nil {
			r.unique.Build(s.keys[i])
		}
		if net.Plan.Tables[i].OOV {
			r.oov = int(r.unique.Index[len(s.keys[i])-1])
		}
		r.values = Grow(r.values, len(r.unique.Keys)*r.width)
	}
}

func (s *Slot) samples() embedding.Samples {
	return embedding.Samples{N: s.Data.N, Keys: s.Data.Keys, Weights: s.Data.Weights, Offsets: s.Data.Offsets, Events: s.statistics.events}
}

// Request returns the rows that the slot reads, by table. A pull fills their values in place.
func (s *Slot) Request() []client.Rows {
	s.asked = s.asked[:0]
	for i := range s.rows {
		r := &s.rows[i]
		s.asked = append(s.asked, client.Rows{Table: uint16(i), Width: r.width, Keys: r.unique.Keys, Packing: r.packing, Values: r.values})
	}
	return s.asked
}

// Gradients returns the gradients of the slot's rows, by table, as its lane pushes them. Only the first slot of a group has
// embedding rows.
func (s *Slot) Gradients() []client.RowGradients {
	s.pushed = s.pushed[:0]
	for i := range s.rows {
		if r := &s.rows[i]; i < len(s.tables) || len(r.grads) > 0 { // counters only if tally has set them
			s.pushed = append(s.pushed, client.RowGradients{Table: uint16(i), Width: r.width, Keys: r.unique.Keys, Counts: r.unique.Counts, Values: r.grads})
		}
	}
	return s.pushed
}

// readCommon lets the slot's samples read common rows where values have none of their own. Their
// keys are pushed all the same, with gradients of zero: the servers count them.
func (net *Network) readCommon(s *Slot) {
	if net.lines != nil {
		s.index.readCommon(s.tables, net.lines.fields)
		return
	}
	for i := range s.tables {
		if r := &s.tables[i]; len(net.Plan.Tables[i].Common) > 0 {
			net.Plan.ReadCommon(i, s.samples(), embedding.TableRows{Values: r.values, Index: r.unique.Index}, r.unique.Counts)
		}
	}
}

// allHaveRows reports whether the index of a slot has found a row for every value.
func (net *Network) allHaveRows(s *Slot) bool { return net.lines != nil && len(s.index.rowless) == 0 }

// countOnce keeps the servers from counting a record again: after the first epoch, values that
// wait for a row are pushed with no occurrences.
func (net *Network) countOnce(group []*Slot) {
	s := group[0]
	if d := &net.cfg.Job.Spec.Data; s.Epoch == 1 && d.Events != nil && d.Events.CountOnce {
		net.countEvents(group, d.ItemID())
	}
	for i := range s.tables {
		r := &s.tables[i]
		if s.Epoch == 1 || net.allHaveRows(s) || len(net.Plan.Tables[i].Common) == 0 {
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
func (net *Network) countEvents(group []*Slot, field int) {
	s := group[0]
	for _, part := range net.Plan.Fields[field] {
		r := &s.tables[part.Table]
		if net.allHaveRows(s) || len(net.Plan.Tables[part.Table].Common) == 0 {
			continue
		}
		own := map[shard.Key]uint32{}
		for _, lane := range group {
			lane.offsets()
			for i := range lane.Data.N {
				own[part.Key.Row(lane.Data.Values(i, field)[0])]++
			}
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
func (net *Network) round(s *Slot) {
	if net.search.super != nil {
		return
	}
	for i := range s.tables {
		precision := net.Plan.Tables[i].Precision
		if precision == embedding.F32 {
			continue
		}
		r := &s.tables[i]
		for at, width := embeddingAt(&net.Plan.Tables[i]); width > 0 && at < len(r.values); at += r.width {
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

// clearGradients comes before the scatter of a whole lane.
func (net *Network) clearGradients(s *Slot) {
	if net.lines != nil {
		net.lines.load(s)
		net.lines.clearGradients()
		return
	}
	for i := range s.tables {
		r := &s.tables[i]
		r.grads = Grow(r.grads, len(r.values))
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
func (net *Network) gatherRows(s *Slot) {
	net.input = net.Plan.Room(net.input, s.samples())
	if net.lines != nil {
		net.lines.load(s)
		net.lines.gatherEvents(net.input[len(net.columns):])
		span{net.lines, net.input, 0, s.Data.N}.gather(net.lines.parts(len(s.index.words)))
		return
	}
	net.Plan.Gather(net.input, s.samples(), planned(s.tables))
}

// scatterRows is the backward pass of gatherRows.
func (net *Network) scatterRows(s *Slot) {
	if net.lines != nil {
		net.lines.scatterEvents(net.dInput[len(net.columns):])
		span{net.lines, net.dInput, 0, s.Data.N}.scatter(net.lines.parts(len(s.index.words)))
		return
	}
	net.Plan.Scatter(planned(s.tables), s.samples(), net.dInput)
}
