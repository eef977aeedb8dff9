package onnx

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/shard"
)

// lookup finds the rows of keys in tables, of which no two have the same key. The keys lie
// in one tensor in ascending order. Where those with the same first bits begin is in another,
// so that few are compared: keys are hashes.
type lookup struct {
	name   string
	tables []int
	groups []*group
	rows   int
	shift  int // leaves the first bits of a key
	width  int // how many keys with the same first bits there are at most

	begins                []int32
	keys, starts, numbers onnx.Value
}

// newLookups makes one lookup for tables that have embeddings, one for tables that only have
// the other columns of the same keys, and one for heads.
func (b *builder) newLookups() ([]*lookup, error) {
	finds := []*lookup{{name: "rows"}, {name: "other_rows"}, {name: "head_rows"}}
	for t, of := range b.plan.Tables {
		l := finds[0]
		if b.from.Compact(t) != nil { // short keys of different tables can be equal
			l = &lookup{name: fmt.Sprint("rows.", t)}
			finds = append(finds, l)
		} else if of.Head {
			l = finds[2]
		} else if of.EmbeddingWidth() == 0 {
			l = finds[1]
		}
		l.tables = append(l.tables, t)
		l.rows += b.rowsOf(t)
	}
	finds = slices.DeleteFunc(finds, func(l *lookup) bool { return len(l.tables) == 0 })
	for _, l := range finds {
		if err := b.index(l); err != nil {
			return nil, err
		}
		if err := b.group(l); err != nil {
			return nil, err
		}
	}
	return finds, nil
}

// index finds out where the keys with the same first bits begin.
func (b *builder) index(l *lookup) error {
	if l.rows > math.MaxInt32/2 {
		return fmt.Errorf("%d rows are more than one tensor of an ONNX file is good for: at most %d", l.rows, math.MaxInt32/2)
	}
	first := max(1, bits.Len(uint(l.rows)))
	l.shift = 64 - first
	l.begins = make([]int32, 1<<first+1)
	last, n := shard.Key(0), 0
	if err := b.merged(l.tables, func(t int, k shard.Key, _ []float32) error {
		if n > 0 && k == last && k != embedding.OOVKey { // which no value has
			return fmt.Errorf("key %#x of table %s is in another one, too", uint64(k), b.plan.Tables[t].Name)
		}
		last, n = k, n+1
		l.begins[uint64(k)>>l.shift+1]++
		return nil
	}); err != nil {
		return err
	}
	l.width = max(1, int(slices.Max(l.begins)))
	for i := range l.begins[1:] {
		l.begins[i+1] += l.begins[i]
	}
	l.begins = l.begins[:1<<first]
	// Behind the last key there are zeros, so that width keys can always be read. Whoever asks for the key
	// 0 reads the first ones.
	l.keys = b.Constant(l.name+".keys", onnx.Int64, []int{l.rows + l.width}, func(w io.Writer) error {
		err := b.merged(l.tables, func(_ int, k shard.Key, _ []float32) error {
			_, err := w.Write(binary.LittleEndian.AppendUint64(nil, uint64(k)))
			return err
		})
		if err == nil {
			_, err = w.Write(make([]byte, 8*l.width))
		}
		return err
	})
	l.starts = b.Constant(l.name+".starts", onnx.Int32, []int{len(l.begins)}, func(w io.Writer) error {
		_, err := w.Write(onnx.Bytes(l.begins))
		return err
	})
	return nil
}

// find returns the numbers [rows, slots] of the rows that keys [rows, slots] have in the tensors of
// their groups.
func (b *builder) find(l *lookup, keys onnx.Value, slots []slot) onnx.Value {
	if c := b.from.Compact(l.tables[0]); c != nil { // as scan has them
		keys = b.Do("Add", b.Do("Mul", b.shifted(keys, uint64(64-c.KeyBits)), b.int64(1<<(64-c.KeyBits))), b.int64(1))
	}
	start := b.Do("Gather", l.starts, b.shifted(keys, uint64(l.shift)))
	last := b.Ints(2)
	steps := make([]int32, l.width)
	for i := range steps {
		steps[i] = int32(i)
	}
	at := b.Do("Add", b.Do("Unsqueeze", start, last), onnx.Numbers(b.Graph, steps, len(steps)))
	same := b.Do("Equal", b.Do("Gather", l.keys, at), b.Do("Unsqueeze", keys, last))
	number, none := l.numbers, onnx.Numbers(b.Graph, []int32{0})
	if number != "" {
		number = b.Do("Gather", number, at)
	} else {
		number = b.Do("Add", at, onnx.Numbers(b.Graph, []int32{int32(len(l.groups[0].others))}))
	}
	row := b.Sum(b.Do("Where", same, number, none), 2)
	others := make([]int32, len(slots))
	for i, s := range slots {
		others[i] = int32(l.groupOf(s.part.Table).of[s.part.Table][s.part.Common])
	}
	if slices.Max(others) > 0 {
		row = b.Do("Where", b.Do("Equal", row, none), onnx.Numbers(b.Graph, others, len(others)), row)
	}
	return row
}
