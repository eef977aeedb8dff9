package arrowipc

import (
	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
)

// sizeOf returns how many bytes the rows [lo, hi) of a column have once no value is shared. It stops counting beyond
// BatchBytesMax, and refuses a list that is too long.
func (r *Reader) sizeOf(a arrow.Array, lo, hi int) (size int64, err error) {
	if hi == lo {
		return 0, nil
	}
	if hi < lo || hi-lo > BatchBytesMax/EntryBytes {
		return BatchBytesMax + 1, nil
	}
	size = int64(hi-lo) * EntryBytes
	add := func(values arrow.Array, lo, hi int) {
		var more int64
		more, err = r.sizeOf(values, lo, hi)
		size += more
	}
	counting := func() bool { return err == nil && size <= BatchBytesMax }
	switch a := a.(type) {
	case *array.Dictionary:
		if largest, known := r.largest[a.Data().Dictionary()]; known && largest <= ShortEntryBytes {
			return int64(hi-lo) * largest, nil
		}
		for i := lo; i < hi && counting(); i++ {
			if a.IsValid(i) {
				add(a.Dictionary(), a.GetValueIndex(i), a.GetValueIndex(i)+1)
			}
		}
	case *array.RunEndEncoded:
		for i := lo; i < hi && counting(); i++ {
			run := a.GetPhysicalIndex(i)
			add(a.Values(), run, run+1)
		}
	case *array.ListView, *array.LargeListView:
		lists := a.(array.ListLike)
		for i := lo; i < hi && counting(); i++ {
			from, to := lists.ValueOffsets(i)
			if to-from > ListValuesMax {
				return 0, ErrLongList
			}
			add(lists.ListValues(), int(from), int(to))
		}
	case array.ListLike: // load has checked their lengths
		from, _ := a.ValueOffsets(lo)
		_, to := a.ValueOffsets(hi - 1)
		add(a.ListValues(), int(from), int(to))
	case *array.Struct:
		for i := 0; i < a.NumField() && counting(); i++ {
			add(a.Field(i), lo, hi)
		}
	case *array.String:
		size += int64(a.ValueOffsets()[hi] - a.ValueOffsets()[lo])
	case interface{ ValueLen(int) int }:
		for i := lo; i < hi && counting(); i++ {
			size += int64(max(0, a.ValueLen(i)))
		}
	case *array.FixedSizeBinary:
		size += int64(hi-lo) * int64(a.DataType().(*arrow.FixedSizeBinaryType).ByteWidth)
	}
	return size, err
}

// ShortEntryBytes is the size up to which the entries of a dictionary all count as the largest, which saves looking at each row.
const ShortEntryBytes = 128

// largestOf returns the size of the largest entry of a dictionary, or that of the first one that is not short.
func (r *Reader) largestOf(entries arrow.Array) (largest int64, err error) {
	for i := 0; i < entries.Len() && largest <= ShortEntryBytes && err == nil; i++ {
		var size int64
		size, err = r.sizeOf(entries, i, i+1)
		largest = max(largest, size)
	}
	return largest, err
}
