package encode

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

func TestOnlyEqualTextsShareAnEntry(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var short shortTexts
	for _, rows := range []int{1, shortRowsMin, 200_000} { // the last has more entries than a slot can name
		b := array.NewBinaryBuilder(memory.DefaultAllocator, arrow.BinaryTypes.Binary)
		for range rows {
			text := make([]byte, r.IntN(11))
			for i := range text {
				text[i] = []byte{0, 0, 0, 1, 8, 9, 'a'}[r.IntN(7)] // some of these bytes also mark a length
			}
			b.Append(text)
		}
		a, codes := b.NewBinaryArray(), make([]int32, rows)
		entries := short.number(codes, a)
		for row, code := range codes {
			if first := int(entries[code]); first > row || !bytes.Equal(a.Value(first), a.Value(row)) {
				t.Fatalf("row %d has %q, and its entry begins in row %d with %q", row, a.Value(row), first, a.Value(first))
			}
		}
		if rows > 1 && 10*len(entries) > 9*rows {
			t.Errorf("%d rows have %d entries", rows, len(entries))
		}
	}
}
