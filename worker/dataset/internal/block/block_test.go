package block

import (
	"math"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

func TestBothFormsOfABlockHaveTheSameNumbers(t *testing.T) {
	const value, missing, one = 10, 11, 20
	indexed := &Block{
		Rows: 3, Fields: 2, Labels: []uint8{0, 1, 0},
		Index: []uint16{0, 0, 1, 0, 1, 0}, First: []int32{0, 2, 3}, Keys: []shard.Key{missing, value, one},
		Weighted: []int32{0}, Weights: []float32{1, -2.5, 0},
	}
	written := &Block{
		Rows: 3, Fields: 2, Labels: indexed.Labels,
		Keys: []shard.Key{missing, one, value, one, value, one}, Weights: []float32{1, 1, -2.5, 1, 0, 1},
	}
	none := float32(math.NaN())
	for _, b := range []*Block{indexed, written} {
		got := b.Numbers(nil, 0, value)
		got = b.Numbers(got, 1, one)
		got = b.Numbers(got, 1, value)
		if want := []float32{none, -2.5, 0, 1, 1, 1, none, none, none}; slices.Compare(got, want) != 0 {
			t.Errorf("the numbers are %v, want %v", got, want)
		}
	}
	if indexed.Sum() != written.Sum() || indexed.Marks() != written.Marks() {
		t.Error("the sum or the marks depend on the form")
	}
	if got := indexed.Times([]int32{7, 7, 7, 7}); !slices.Equal(got, []int32{1, 2, 3}) {
		t.Errorf("the keys occur %v times, want [1 2 3]", got)
	}
}
