package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// An index has a word for each field of each event that a history reads. They follow those of the samples, track by track
// (embedding.Track), and are numbered, counted and cached with them.

// emptyKey stands in a sequence field that has no events or is not pooled. It reads a line of zeros.
const emptyKey shard.Key = 0

// padEmpty gives every field without a value that key, because the kernels take no empty lists.
func padEmpty(b *dataset.Batch) {
	entries := b.N * b.Fields
	end := b.Offsets[entries]
	for entry := range entries {
		if b.Offsets[entry] == b.Offsets[entry+1] {
			end++
		}
	}
	b.Keys = slices.Grow(b.Keys, int(end)-len(b.Keys))[:end]
	b.Weights = slices.Grow(b.Weights, int(end)-len(b.Weights))[:end]
	for entry := entries - 1; entry >= 0; entry-- {
		lo, hi := b.Offsets[entry], b.Offsets[entry+1]
		b.Offsets[entry+1] = end
		if lo == hi {
			end--
			b.Keys[end] = emptyKey
			b.Weights[end] = 1
		}
		for o := hi - 1; o >= lo; o-- {
			end--
			b.Keys[end] = b.Keys[o]
			b.Weights[end] = b.Weights[o]
		}
	}
}

// events returns their words.
func (x *index) events() []uint32 { return x.words[x.starts[len(x.starts)-1]:] }

// gatherEvents sets the model's input of each history.
func (l *lines) gatherEvents(input [][]float32) {
	x := &l.slot.index
	l.ofEvents = Grow(l.ofEvents, len(x.events()))
	for o, w := range x.events() {
		l.ofEvents[o] = int32(x.lines[w>>1])
	}
	for len(l.counting) < len(l.ofEvents) {
		l.counting = append(l.counting, int32(len(l.counting)))
	}
	for _, events := range input {
		clear(events)
	}
	l.eachTrack(input, func(st *strip) *kernel.Lines { return &st.values }, kernel.AddRows)
}

// scatterEvents is the backward pass of gatherEvents. A row gets these gradients before those of the samples' fields.
func (l *lines) scatterEvents(dInput [][]float32) {
	l.eachTrack(dInput, func(st *strip) *kernel.Lines { return &st.grads }, func(events, rows kernel.Indexed, width int) {
		kernel.AddRows(rows, events, width)
	})
}

// eachTrack calls move for every strip of the embeddings of every track.
func (l *lines) eachTrack(input [][]float32, of func(*strip) *kernel.Lines, move func(events, rows kernel.Indexed, width int)) {
	column := slices.IndexFunc(l.columns, func(c model.Column) bool { return c.Name == model.Embedding })
	rest := l.ofEvents
	for _, track := range l.fields.tracks {
		n := l.slot.statistics.events.Spans[track.History].Rows()
		for i := 0; i < len(l.strips) && n > 0; i++ {
			st := &l.strips[i]
			rows := of(st)
			events := kernel.Indexed{Values: input[track.History][track.At:], Stride: track.Width, Index: l.counting[:n]}
			switch column {
			case st.scalar:
				move(events, kernel.Indexed{Values: rows.Scalars, Stride: 1, Index: rest[:n]}, 1)
			case st.column:
				events.Values = events.Values[st.inColumn:]
				move(events, kernel.Indexed{Values: rows.Vectors, Stride: kernel.Line, Index: rest[:n]}, rows.Width)
			}
		}
		rest = rest[n:]
	}
}

// keepEvents copies the events of a slot.
func (k *keptLane) keepEvents(s *Slot, fields *fieldTables) {
	for _, spans := range s.statistics.events.Spans {
		k.spans = append(k.spans, slices.Clone(spans))
	}
	words := slices.Clone(s.index.events())
	for _, track := range fields.tracks {
		n := k.spans[track.History].Rows()
		k.events = append(k.events, words[:n])
		words = words[n:]
	}
}

// copyEvents appends the events of some kept records to the index of a slot.
func (c *keptSplit) copyEvents(s *Slot, places []recordPlace, fields *fieldTables) {
	x := &s.index
	events := &s.statistics.events
	for i, track := range fields.tracks {
		if track.History == len(events.Spans) {
			events.Spans = append(events.Spans, nil)
		}
		first := len(x.words)
		spans := append(events.Spans[track.History][:0], 0)
		for _, at := range places {
			from := c.lanes[at.lane]
			own := from.spans[track.History][at.sample:]
			x.words = append(x.words, from.events[i][own[0]:own[1]]...)
			spans = append(spans, int32(len(x.words)-first))
		}
		events.Spans[track.History] = spans
	}
}
