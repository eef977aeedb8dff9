package embedding

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
)

// A sequence field has one key for each event, oldest first. A single key of weight 0 means that there are no events. No key at
// all means that they are those of the sample before, as for the candidates of one request. Expand selects the events that the
// model reads, so only their rows are pulled. In Keys and TableRows.Index, they come before all other occurrences.

// Events are those that Expand has selected.
type Events struct {
	// Spans divides those of each history among the samples.
	Spans []model.Spans
	// tracks has, for each track of the plan, one sample for each event.
	tracks []Samples
}

// sequences is the part of a Plan for fields with events.
type sequences struct {
	histories []model.History
	tracks    []track
	// By field: whether it is a sequence, whether the model reads it in its columns, and its key for a missing value.
	ordered, pooled []bool
	missing         []shard.Key
}

// track is one field of one history. Its plan has only that field's embedding, which is at some place in an event's row.
type track struct {
	*Plan
	history, field, at int
}

// SetSequences completes a new plan with the histories that a model reads.
func (p *Plan) SetSequences(fields []FieldName, m model.Model) {
	if !slices.ContainsFunc(fields, func(f FieldName) bool { return f.Sequence }) {
		return
	}
	for _, f := range fields {
		p.ordered, p.missing = append(p.ordered, f.Sequence), append(p.missing, shard.NewHasher(cmp.Or(f.Share, f.Name)).Missing())
	}
	p.histories, p.pooled = model.Histories(m)
	c := slices.IndexFunc(p.Columns, onlyEmbedding)
	for i, h := range p.histories {
		for k, f := range h.Fields {
			var parts []Part
			for _, part := range p.Fields[f] {
				if part.Pieces = part.Pieces[c : c+1]; part.Pieces[0].Width > 0 {
					parts = append(parts, part)
				}
			}
			one := &Plan{Tables: p.Tables, Fields: [][]Part{parts}, Columns: []model.Column{{Name: model.Embedding, Width: len(h.Fields) * p.dim()}}}
			p.tracks = append(p.tracks, track{one, i, f, k * p.dim()})
		}
	}
}

// Track is one field of one history. Its embedding begins at At in an event's row of Width numbers.
type Track struct{ History, Field, At, Width int }

// Tracks returns those of all histories.
func (p *Plan) Tracks() (all []Track) {
	for _, t := range p.tracks {
		all = append(all, Track{t.history, t.field, t.at, t.Columns[0].Width})
	}
	return all
}

// TrackKeys returns the key of each event in a track.
func (e *Events) TrackKeys(track int) []shard.Key { return e.tracks[track].Keys }

func (p *Plan) dim() int { return p.Columns[slices.IndexFunc(p.Columns, onlyEmbedding)].Width }

// HasSequences reports whether any field has events.
func (p *Plan) HasSequences() bool { return len(p.ordered) > 0 }

// Expands reports whether samples need Expand.
func (p *Plan) Expands() bool { return len(p.Counters) > 0 || p.HasSequences() }

// Room returns the matrices that Gather fills, in the memory of dst: the columns, and then the events of each history.
func (p *Plan) Room(dst [][]float32, s Samples) [][]float32 {
	n := len(p.Columns) + len(p.histories)
	dst = slices.Grow(dst[:0], n)[:n]
	for c := range dst {
		if h := c - len(p.Columns); h < 0 {
			n = s.N * len(p.Fields) * p.Columns[c].Width
		} else {
			n = s.Spans[h].Rows() * len(p.histories[h].Fields) * p.dim()
		}
		dst[c] = slices.Grow(dst[c][:0], n)[:n]
	}
	return dst
}

// eventsOf returns where the events of an entry are, given where those of the sample before are.
func (s *Samples) eventsOf(entry int, before [2]int32) [2]int32 {
	switch lo, hi := s.Offsets[entry], s.Offsets[entry+1]; {
	case lo == hi:
		return before
	case s.Weights[lo] == 0:
		return [2]int32{}
	default:
		return [2]int32{lo, hi}
	}
}

// selectEvents overwrites to with the events that the histories read.
func (p *Plan) selectEvents(to *Events, s Samples) {
	if len(to.tracks) != len(p.tracks) {
		*to = Events{make([]model.Spans, len(p.histories)), make([]Samples, len(p.tracks))}
	}
	for k, t := range p.tracks {
		h, out, fields := p.histories[t.history], &to.tracks[k], len(p.Fields)
		keys, spans := out.Keys[:0], append(to.Spans[t.history][:0], 0)
		var own, matched [2]int32
		for i := range p.ownHistories(h, s) {
			if own = s.eventsOf(i*fields+t.field, own); h.Match < 0 {
				keys = append(keys, s.Keys[max(own[0], own[1]-int32(h.Last)):own[1]]...)
			} else if matched = s.eventsOf(i*fields+h.Match, matched); s.Keys[s.Offsets[i*fields+h.Candidate]] != p.missing[h.Match] {
				keys = appendMatches(keys, s.Keys[own[0]:own[1]], s.Keys[matched[0]:matched[1]], s.Keys[s.Offsets[i*fields+h.Candidate]], h.Last)
			}
			spans = append(spans, int32(len(keys)))
		}
		for len(out.Offsets) <= len(keys) {
			out.Offsets, out.Weights = append(out.Offsets, int32(len(out.Offsets))), append(out.Weights, 1)
		}
		out.N, out.Keys, to.Spans[t.history] = len(keys), keys, spans
	}
}

// ownHistories is the number of samples, or 1 if all have the events of the first.
func (p *Plan) ownHistories(h model.History, s Samples) int {
	for i := 1; i < s.N; i++ {
		if entry := i*len(p.Fields) + h.Fields[0]; h.Match >= 0 || s.Offsets[entry] < s.Offsets[entry+1] {
			return s.N
		}
	}
	return min(s.N, 1)
}

// appendMatches appends the last events that have the wanted key beside them, oldest first.
func appendMatches(dst, events, beside []shard.Key, wanted shard.Key, most int) []shard.Key {
	from := len(dst)
	for j := len(events) - 1; j >= 0 && len(dst)-from < most; j-- {
		if beside[j] == wanted {
			dst = append(dst, events[j])
		}
	}
	slices.Reverse(dst[from:])
	return dst
}

// moveEvents is Gather, or with back Scatter, for the events. It returns the tables without their occurrences.
func (p *Plan) moveEvents(events [][]float32, s Samples, tables []TableRows, back bool) []TableRows {
	if len(p.tracks) == 0 {
		return tables
	}
	for h := 0; h < len(events) && !back; h++ {
		clear(events[h])
	}
	tables = slices.Clone(tables)
	for k, t := range p.tracks {
		if own := s.tracks[k]; own.N > 0 {
			t.moveTrack(events[t.history][t.at:], own, tables, back)
			for _, part := range t.Fields[0] {
				tables[part.Table].Index = tables[part.Table].Index[own.N:]
			}
		}
	}
	return tables
}

func (t track) moveTrack(events []float32, s Samples, tables []TableRows, back bool) {
	switch parts := t.Fields[0]; {
	case len(parts) == 1 && len(parts[0].Dims) == 0: // the usual case takes one call
		rows, piece := &tables[parts[0].Table], parts[0].Pieces[0]
		to := kernel.Indexed{Values: events[piece.At:], Stride: t.Columns[0].Width, Index: s.Offsets[:s.N]}
		from := kernel.Indexed{Values: rows.Values[piece.Off:], Stride: t.Tables[parts[0].Table].Width, Index: rows.Index[:s.N]}
		if back {
			from.Values = rows.Grads[piece.Off:]
			to, from = from, to
		}
		kernel.AddRows(to, from, piece.Width)
	case back:
		t.scatter(tables, s, [][]float32{events})
	default:
		t.gather([][]float32{events}, s, tables)
	}
}

// EachEvent calls f with the embedding of every field of every event in what Gather has filled, in the order of Keys.
func (p *Plan) EachEvent(columns [][]float32, s Samples, f func(sample, field int, vector []float32)) {
	for _, t := range p.tracks {
		spans, events, dim := s.Spans[t.history], columns[len(p.Columns)+t.history], p.dim()
		for i := range len(spans) - 1 {
			for e := spans[i]; e < spans[i+1]; e++ {
				f(i, t.field, events[int(e)*t.Columns[0].Width+t.at:][:dim])
			}
		}
	}
}
