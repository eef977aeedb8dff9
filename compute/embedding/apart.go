package embedding

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// apart reports whether every table belongs to one field, and no two parts add to the same values, as with
// tables: per_field. Then the order of the fields changes no sum, and one call moves many rows of a field.
func (p *Plan) apart() bool {
	for _, parts := range p.Fields {
		for j, part := range parts {
			t := &p.Tables[part.Table]
			if len(t.Fields) > 1 || len(part.Dims) > 0 || part.Factor || j > 0 && t.EmbeddingWidth() > 0 {
				return false
			}
		}
	}
	return true
}

// apartSamples is how many samples have all their fields moved before the next ones: their columns stay in a near cache.
const apartSamples = 32

// appendKeysApart is appendKeys for a plan that is apart.
func (p *Plan) appendKeysApart(dst [][]shard.Key, s Samples) {
	fields := len(p.Fields)
	for lo := 0; lo < s.N; lo += apartSamples {
		offsets := s.Offsets[lo*fields : min(lo+apartSamples, s.N)*fields+1]
		for f, parts := range p.Fields {
			for j := range parts {
				part := &parts[j]
				keys := dst[part.Table]
				for entry := f; entry+1 < len(offsets); entry += fields {
					keys = appendEntry(keys, s.Keys, int(offsets[entry]), int(offsets[entry+1]))
				}
				if part.Key != (Key{}) {
					for i := len(dst[part.Table]); i < len(keys); i++ {
						keys[i] = part.Key.Row(keys[i])
					}
				}
				dst[part.Table] = keys
			}
		}
	}
}

// appendEntry appends keys[lo:hi]. See shortEntry.
func appendEntry(dst, keys []shard.Key, lo, hi int) []shard.Key {
	n := len(dst)
	if hi-lo > shortEntry || lo+shortEntry > len(keys) || n+shortEntry > cap(dst) {
		return append(dst, keys[lo:hi]...)
	}
	to, from := (*[shortEntry]shard.Key)(dst[n:n+shortEntry]), (*[shortEntry]shard.Key)(keys[lo:])
	to[0], to[1], to[2], to[3] = from[0], from[1], from[2], from[3]
	return dst[:n+hi-lo]
}

// move adds the rows of a plan that is apart to the columns, or back the gradients of the columns to those of the rows.
func (p *Plan) move(columns [][]float32, s Samples, tables []TableRows, back bool) {
	fields := len(p.Fields)
	next := make([]int, fields) // occurrences so far
	entries, weights := make([]int32, 0, apartSamples), make([]float32, 0, apartSamples)
	for lo := 0; lo < s.N; lo += apartSamples {
		hi := min(lo+apartSamples, s.N)
		for c := 0; c < len(columns) && !back; c++ {
			size := fields * p.Columns[c].Width
			clear(columns[c][lo*size : hi*size])
		}
		singles := kernel.Singles(s.Offsets[lo*fields:hi*fields+1], s.Weights) == (hi-lo)*fields
		for f, parts := range p.Fields {
			entries, weights = s.occurrences(entries[:0], weights[:0], lo*fields+f, hi*fields, fields, singles)
			for j := 0; j < len(parts) && len(entries) > 0; j++ {
				t, stride := &tables[parts[j].Table], p.Tables[parts[j].Table].Width
				for c, piece := range parts[j].Pieces {
					if piece.Width == 0 {
						continue
					}
					to := kernel.Indexed{Values: columns[c][piece.At:], Stride: p.Columns[c].Width, Index: entries}
					from := kernel.Indexed{Values: t.Values[piece.Off:], Stride: stride, Index: t.Index[next[f]:][:len(entries)]}
					if back {
						from.Values = t.Grads[piece.Off:]
						to, from = from, to
					}
					addRows(to, from, piece.Width, weights)
				}
			}
			next[f] += len(entries)
		}
	}
}

// occurrences appends the entry and the weight of each one in the entries from one to before another, in steps. singles says
// that every entry has one, of weight 1: these weights are left out.
func (s Samples) occurrences(entries []int32, weights []float32, from, to, step int, singles bool) ([]int32, []float32) {
	for entry := from; entry < to; entry += step {
		if singles {
			entries = append(entries, int32(entry))
			continue
		}
		for o := s.Offsets[entry]; o < s.Offsets[entry+1]; o++ {
			entries, weights = append(entries, int32(entry)), append(weights, s.Weights[o])
		}
	}
	return entries, weights
}

// addRows adds rows times their weights; without any, as they are.
func addRows(to, from kernel.Indexed, width int, weights []float32) {
	if !slices.ContainsFunc(weights, func(w float32) bool { return w != 1 }) {
		kernel.AddRows(to, from, width)
		return
	}
	kernel.AxpyRows(to, from, width, weights)
}
