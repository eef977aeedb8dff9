package embedding

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
)

// Samples are the occurrences of keys in a number of samples: those of field f
// of sample i are Offsets[i*fields+f] to Offsets[i*fields+f+1].
type Samples struct {
	N       int
	Keys    []shard.Key
	Weights []float32
	Offsets []int32
	Events
}

// Plain reports whether every occurrence reads the row of its own key from one
// table, and nothing else.
func (p *Plan) Plain() bool {
	if len(p.Tables) != 1 || p.Tables[0].OOV || p.HasSequences() {
		return false
	}
	if len(p.Tables[0].Columns) != len(p.Columns) {
		return false
	}
	for i, c := range p.Tables[0].Columns {
		if c != p.Columns[i] {
			return false
		}
	}
	return !slices.ContainsFunc(p.Fields, func(parts []Part) bool { return len(parts) != 1 || parts[0].Key != (Key{}) })
}

// Used reports for every dimension of every field's embedding, [fields*width], whether a row fills it.
func (p *Plan) Used() []bool {
	c := slices.IndexFunc(p.Columns, func(c model.Column) bool { return c.Name == model.Embedding })
	if c < 0 {
		return nil
	}
	width := p.Columns[c].Width
	used := make([]bool, len(p.Fields)*width)
	for f, parts := range p.Fields {
		for _, part := range parts {
			for d := range part.Pieces[c].Width {
				if len(part.Dims) > 0 {
					d = part.Dims[d]
				}
				used[f*width+part.Pieces[c].At+d] = true
			}
		}
	}
	return used
}

// Keys returns, by table, the keys of the rows that the samples read, in the
// order of the occurrences, and then the table's Common. It reuses dst.
func (p *Plan) Keys(dst [][]shard.Key, s Samples) [][]shard.Key {
	if len(dst) != len(p.Tables) {
		dst = make([][]shard.Key, len(p.Tables))
	}
	for t := range dst {
		dst[t] = dst[t][:0]
	}
	for k, t := range p.tracks {
		if parts := t.Fields[0]; len(parts) == 1 && parts[0].Key == (Key{}) {
			dst[parts[0].Table] = append(dst[parts[0].Table], s.tracks[k].Keys...)
		} else {
			t.appendKeys(dst, s.tracks[k])
		}
	}
	if p.apart() {
		p.appendKeysApart(dst, s)
	} else {
		p.appendKeys(dst, s)
	}
	for t := range dst {
		dst[t] = append(dst[t], p.Tables[t].Common...)
	}
	return dst
}

func (p *Plan) appendKeys(dst [][]shard.Key, s Samples) {
	entry := 0
	for range s.N {
		for _, parts := range p.Fields {
			for _, k := range s.Keys[s.Offsets[entry]:s.Offsets[entry+1]] {
				for j := range parts {
					t := parts[j].Table
					dst[t] = append(dst[t], parts[j].Key.Row(k))
				}
			}
			entry++
		}
	}
}

// ReadCommon lets the occurrences whose rows are not there yet read the common row of their
// field, in one table. counts, by row, gets the number of those; it may be nil.
func (p *Plan) ReadCommon(table int, s Samples, rows TableRows, counts []uint32) {
	common := rows.Index[len(rows.Index)-len(p.Tables[table].Common):]
	if len(common) == 1 { // the field of an occurrence does not matter
		if n := redirect(rows.Index[:len(rows.Index)-1], rows.Values, p.Tables[table].Width, common[0]); counts != nil {
			counts[common[0]] = n
		}
		return
	}
	if counts != nil {
		for _, row := range common {
			counts[row] = 0
		}
	}
	for k, t := range p.tracks {
		rows.Index = rows.Index[t.readCommon(table, s.tracks[k], rows, common, counts):]
	}
	p.readCommon(table, s, rows, common, counts)
}

// redirect points the occurrences of absent rows to another row, and counts them. A branch would often be mispredicted.
func redirect(index []int32, values []float32, width int, to int32) (n uint32) {
	const infinity = 0x7f800000
	for o, at := range index {
		absent := (infinity - math.Float32bits(values[int(at)*width])&math.MaxInt32) >> 31
		index[o], n = at^(at^to)&-int32(absent), n+absent
	}
	return n
}

// readCommon returns the number of occurrences.
func (p *Plan) readCommon(table int, s Samples, rows TableRows, common []int32, counts []uint32) (next int) {
	of := &p.Tables[table]
	fields := make([]int, 0, 64) // those that read the table
	for f, parts := range p.Fields {
		if slices.ContainsFunc(parts, func(p Part) bool { return p.Table == table }) {
			fields = append(fields, f)
		}
	}
	for i := range s.N {
		for _, f := range fields {
			entry, parts := i*len(p.Fields)+f, p.Fields[f]
			for range s.Offsets[entry+1] - s.Offsets[entry] {
				for j := range parts {
					if parts[j].Table != table {
						continue
					}
					if at := &rows.Index[next]; Absent(rows.Values[int(*at)*of.Width:]) {
						*at = common[parts[j].Common]
						if counts != nil {
							counts[*at]++
						}
					}
					next++
				}
			}
		}
	}
	return next
}

// Absent reports whether the weights of a row, as they were read, say that there is none yet: the
// first is not a number.
func Absent(weights []float32) bool { return weights[0] != weights[0] }

// TableRows are different rows of one table and which of them every occurrence
// reads, in the order of Keys.
type TableRows struct {
	Values []float32 // [rows, width]
	Index  []int32
	// Grads has the gradients of Values; only Scatter needs it.
	Grads []float32
}

// Gather overwrites the columns [n, fields*width] with the values of the
// samples: for every field the sum over its occurrences of weight times row. The events follow them; see Room.
func (p *Plan) Gather(columns [][]float32, s Samples, tables []TableRows) {
	columns, tables = columns[:len(p.Columns)], p.moveEvents(columns[len(p.Columns):], s, tables, false)
	if p.Whole() {
		p.moveJoined(columns, s, tables, false)
		return
	}
	if p.apart() {
		p.move(columns, s, tables, false)
		return
	}
	for _, c := range columns {
		clear(c)
	}
	p.gather(columns, s, tables)
}

func (p *Plan) gather(columns [][]float32, s Samples, tables []TableRows) {
	p.each(s, tables, func(entry int, parts []Part, rows []int, weight float32) {
		for j := range parts {
			part := &parts[j]
			t := &tables[part.Table]
			for c, piece := range part.Pieces {
				if part.Factor && p.Columns[c].Name == model.Embedding {
					continue
				}
				dst := columns[c][entry*p.Columns[c].Width+piece.At:]
				if len(part.Dims) > 0 && p.Columns[c].Name == model.Embedding {
					for k, d := range part.Dims {
						dst[d] += float32(weight * t.Values[rows[j]+piece.Off+k])
					}
					continue
				}
				add(dst[:piece.Width], t.Values[rows[j]+piece.Off:], weight)
			}
		}
		if len(parts) > 0 && parts[0].Factor {
			c, a, b := p.factors(parts, rows, func(t int) []float32 { return tables[t].Values })
			dst := columns[c][entry*p.Columns[c].Width:]
			for i := range a {
				dst[i] += float32(weight * float32(a[i]*b[i]))
			}
		}
	})
}

// Scatter is the backward pass of Gather: it adds to the Grads of the tables
// what the gradients of the columns come to, samples in ascending order.
func (p *Plan) Scatter(tables []TableRows, s Samples, columns [][]float32) {
	switch tables = p.moveEvents(columns[len(p.Columns):], s, tables, true); {
	case p.Whole():
		p.moveJoined(columns, s, tables, true)
	case p.apart():
		p.move(columns, s, tables, true)
	default:
		p.scatter(tables, s, columns)
	}
}

func (p *Plan) scatter(tables []TableRows, s Samples, columns [][]float32) {
	p.each(s, tables, func(entry int, parts []Part, rows []int, weight float32) {
		for j := range parts {
			part := &parts[j]
			t := &tables[part.Table]
			for c, piece := range part.Pieces {
				if part.Factor && p.Columns[c].Name == model.Embedding {
					continue
				}
				at := rows[j] + piece.Off
				if len(part.Dims) > 0 && p.Columns[c].Name == model.Embedding {
					from := columns[c][entry*p.Columns[c].Width:]
					for k, d := range part.Dims {
						t.Grads[at+k] += float32(weight * from[d])
					}
					continue
				}
				add(t.Grads[at:at+piece.Width], columns[c][entry*p.Columns[c].Width+piece.At:], weight)
			}
		}
		if len(parts) > 0 && parts[0].Factor {
			c, a, b := p.factors(parts, rows, func(t int) []float32 { return tables[t].Values })
			_, da, db := p.factors(parts, rows, func(t int) []float32 { return tables[t].Grads })
			g := columns[c][entry*p.Columns[c].Width:]
			for i := range a {
				part := float32(weight * g[i])
				da[i] += float32(part * b[i])
				db[i] += float32(part * a[i])
			}
		}
	})
}

// add adds weight times the start of src to dst.
func add(dst, src []float32, weight float32) {
	switch len(dst) {
	case 0: // a column that the table lacks
		return
	case 1:
		dst[0] += float32(weight * src[0])
		return
	}
	kernel.Axpy(weight, src[:len(dst)], dst)
}

// factors returns the embedding column and its two factors in what values says.
func (p *Plan) factors(parts []Part, rows []int, values func(table int) []float32) (c int, a, b []float32) {
	for p.Columns[c].Name != model.Embedding {
		c++
	}
	cut := func(j int) []float32 {
		from := rows[j] + parts[j].Pieces[c].Off
		return values(parts[j].Table)[from : from+parts[j].Pieces[c].Width]
	}
	return c, cut(0), cut(1)
}

// each calls f for every occurrence: with its sample and field, the parts of the
// field, the start of the row of each and the weight.
func (p *Plan) each(s Samples, tables []TableRows, f func(entry int, parts []Part, rows []int, weight float32)) {
	next := make([]int, len(tables)) // occurrences so far
	rows := make([]int, 0, 16)
	entry := 0
	for range s.N {
		for _, parts := range p.Fields {
			for o := s.Offsets[entry]; o < s.Offsets[entry+1]; o++ {
				rows = rows[:0]
				for j := range parts {
					t := parts[j].Table
					rows = append(rows, int(tables[t].Index[next[t]])*p.Tables[t].Width)
					next[t]++
				}
				f(entry, parts, rows, s.Weights[o])
			}
			entry++
		}
	}
}
