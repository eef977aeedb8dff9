package request

import (
	"fmt"
	"math"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// encodedBytesMax is the size up to which a side table is encoded once. A larger one is encoded for each request, so that the versions
// of a served model share all its memory.
const encodedBytesMax = 128 << 20

// Prepare returns the Lookup of a side table for the records of v, and of the readers that are made from v. It refuses a value that the
// model cannot read, which would otherwise fail only the request that first has its key.
func (v *Values) Prepare(j source.Joined) (*Lookup, error) {
	columns, copied := make([]int, len(j.Names)), make([]bool, len(j.Names))
	for from, name := range j.Names {
		columns[from] = v.Column([]byte(name))
		isSequence := func(i int) bool { return v.e.Schema.Fields[i].Sequence }
		copied[from] = j.Bytes() <= encodedBytesMax && columns[from] >= 0 && !slices.ContainsFunc(v.readers[columns[from]], isSequence)
	}
	// The parts of a row lie together, because a request reads few rows and all of their columns.
	var parts []encodedPart
	ends, one := []int32{0}, v.Another()
	for row := range j.Len() {
		one.Reset()
		for from, to := range columns {
			if to >= 0 {
				if err := one.addFromTable(to, j, row, from); err != nil {
					return nil, err
				}
			}
			if copied[from] {
				parts = one.appendParts(parts, to)
			}
			if j.Bytes() <= encodedBytesMax {
				ends = append(ends, int32(len(parts)))
			}
		}
	}
	add := func(request *Values, to, row, from int) error {
		if !copied[from] || request.keeps(to) { // the log needs the text
			return request.addFromTable(to, j, row, from)
		}
		cell := row*len(columns) + from
		request.addParts(to, parts[ends[cell]:ends[cell+1]])
		return nil
	}
	l := &Lookup{Key: j.On, Columns: j.Names, Rows: j.Rows, Add: add}
	if len(parts) > 0 {
		l.Prefetch = func(rows []int) { prefetchParts(parts, ends, len(columns), rows) }
	}
	return l, nil
}

// prefetchParts reads the first and the last part of each row. In so short a loop, the processor waits for many rows at once.
func prefetchParts(parts []encodedPart, ends []int32, columns int, rows []int) {
	var sum uint64
	for _, row := range rows {
		if row >= 0 {
			first, end := int(ends[row*columns]), int(ends[(row+1)*columns])
			sum += parts[min(first, len(parts)-1)].bits + parts[max(end, 1)-1].bits
		}
	}
	runtime.KeepAlive(sum)
}

// addFromTable adds a cell of a side table to a column.
func (v *Values) addFromTable(to int, j source.Joined, row, from int) error {
	format := job.FormatCSV
	if j.HasLists(from) {
		format = job.FormatJSONL
	}
	if err := v.AddCell(to, j.Cell(row, from), format); err != nil {
		return fmt.Errorf("the row with the key %s: %w", fault.Clip(j.Cell(row, 0)), err)
	}
	return nil
}

// encodedPart is one of the things that a cell adds to a record.
type encodedPart struct {
	// bits are the key of a field's value, or the seconds of a time. number is the weight of the value, or a number of a dense input.
	bits   uint64
	number float32
	// of is the place of the field, the dense input or the age. An age counts twice, for its two times.
	of   uint16
	kind partKind
}

type partKind uint8

const (
	onlyValue  partKind = iota
	firstValue          // of a list
	listValue
	lastValue
	denseNumber
	ageTime
)

// appendParts appends the parts of a column in a reader with one record.
func (v *Values) appendParts(parts []encodedPart, column int) []encodedPart {
	for _, i := range v.readers[column] {
		c := &v.e.Cols[i]
		for at, key := range c.Keys {
			part := encodedPart{uint64(key), c.Weight(at), uint16(i), listValue}
			switch {
			case len(c.Keys) == 1:
				part.kind = onlyValue
			case at == 0:
				part.kind = firstValue
			case at == len(c.Keys)-1:
				part.kind = lastValue
			}
			parts = append(parts, part)
		}
	}
	for i, in := range v.e.Schema.Dense {
		for k := 0; in.Col == column && k < in.Size; k++ {
			parts = append(parts, encodedPart{number: v.dense[i][k], of: uint16(i), kind: denseNumber})
		}
	}
	for i, age := range v.ages {
		for k, f := range age.columns {
			if f.Col == column {
				parts = append(parts, encodedPart{bits: math.Float64bits(age.seconds[k][0]), of: uint16(2*i + k), kind: ageTime})
			}
		}
	}
	return parts
}

// addParts adds the value of one record to a column.
func (v *Values) addParts(column int, parts []encodedPart) {
	v.records[column]++
	for _, part := range parts {
		switch part.kind {
		case onlyValue:
			v.e.Cols[part.of].One(shard.Key(part.bits), part.number)
		case firstValue:
			v.e.Cols[part.of].Several()
			fallthrough
		case listValue, lastValue:
			c := &v.e.Cols[part.of]
			c.Keys, c.Weights = append(c.Keys, shard.Key(part.bits)), append(c.Weights, part.number)
			if part.kind == lastValue {
				c.Ends = append(c.Ends, int32(len(c.Keys)))
			}
		case denseNumber:
			v.dense[part.of] = append(v.dense[part.of], part.number)
		case ageTime:
			times := &v.ages[part.of/2].seconds[part.of%2]
			*times = append(*times, math.Float64frombits(part.bits))
		}
	}
}
