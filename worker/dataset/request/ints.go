package request

import (
	"encoding/binary"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
)

// AddInts adds the values of several records, each an Int of eight bytes, little endian: what Add does
// for each of them, in a fraction of the time.
func (v *Values) AddInts(column int, values []byte) error {
	slow := v.keeps(column) || v.DenseSize(column) > 0 || v.Unpacks(column) || v.ageOf(column) != ""
	for _, i := range v.readers[column] {
		f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
		slow = slow || f.Sequence || f.Numeric || f.Words || f.Part != "" || f.Speller != nil || f.ValueWeight != 0 || len(f.Absent) > 0 || len(c.Ends) > 0 || len(c.Weights) > 0 // more than keys
	}
	if slow {
		for ; len(values) >= 8; values = values[8:] {
			if err := v.Add(column, Int(int64(binary.LittleEndian.Uint64(values)))); err != nil {
				return err
			}
		}
		return nil
	}
	v.records[column] += len(values) / 8
	for _, i := range v.readers[column] {
		c := &v.e.Cols[i]
		c.Keys = appendInts(c.Keys, v.e.Schema.Fields[i].Hash, values)
	}
	return nil
}

// appendInts appends the keys of integers.
func appendInts(keys []shard.Key, h shard.Hasher, values []byte) []shard.Key {
	from := len(keys)
	keys = slices.Grow(keys, len(values)/8)[:from+len(values)/8]
	for left := keys[from:]; len(left) > 0; {
		done := kernel.HashDecimals(left, uint64(h), values)
		left, values = left[done:], values[8*done:]
		// The next ones are large, or the processor has no vectors for them.
		slow := min(len(left), intsAtOnce)
		for i := range slow {
			left[i] = h.Int(int64(binary.LittleEndian.Uint64(values[8*i:])))
		}
		left, values = left[slow:], values[8*slow:]
	}
	return keys
}

// intsAtOnce is how many are hashed one by one before the vectors have a try again.
const intsAtOnce = 64
