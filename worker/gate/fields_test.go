package gate

import (
	"fmt"
	"testing"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

func TestEachFieldIsMeasuredOnItsOwnValues(t *testing.T) {
	const fields = 2*copiedFields + 3
	var sample []*dataset.Batch
	for piece := range 2 {
		b := &dataset.Batch{N: 3, Fields: fields, Offsets: []int32{0}, Samples: []float32{1, 2, float32(3 + piece)}}
		for at := range b.N * fields {
			for range 1 + at%2 {
				b.Keys = append(b.Keys, shard.Key(1000*piece+len(b.Keys)))
				b.Weights = append(b.Weights, float32(len(b.Keys)))
			}
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		sample = append(sample, b)
	}
	describe := func(field int, b *dataset.Batch, place int) (text string, _ error) {
		for r := range b.N {
			text += fmt.Sprintln(field, b.Weight(r), b.Values(r, place), b.Weights[b.Offsets[r*b.Fields+place]])
		}
		return text, nil
	}
	got, err := mapFields(sample, fields, describe)
	if err != nil || len(got) != fields {
		t.Fatalf("%d fields are measured: %v", len(got), err)
	}
	for f := range fields {
		first, _ := describe(f, sample[0], f)
		second, _ := describe(f, sample[1], f)
		if want := first + second; got[f] != want {
			t.Errorf("field %d has\n%swant\n%s", f, got[f], want)
		}
	}
}
