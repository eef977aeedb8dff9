package trainer_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/network"
)

func TestBlocksSideBySideHaveTheBitsOfSingleOnes(t *testing.T) {
	defer parallel.SetThreads(parallel.Threads())
	c := newCluster(t, parse(t, "spec.train.epochs=1"), 2)
	c.trainAll(t, [][]int{{0, 1}, {2, 3}}, c.steps())
	split, _ := c.data.Split("test")
	blocks := []network.Range{{Lo: 0, Hi: 0}}
	for lo := int64(0); lo < split.Rows(); lo += 37 {
		blocks = append(blocks, network.Range{Lo: lo, Hi: min(lo+37, split.Rows())})
	}
	parallel.SetThreads(1)
	var want [][]byte
	for _, b := range blocks {
		acc, err := c.trainer(t).Evaluate(t.Context(), "test", c.steps(), b.Lo, b.Hi)
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, acc.Append(nil))
	}
	refused := errors.New("the coordinator refuses the last block")
	for _, threads := range []int{1, 16} {
		parallel.SetThreads(threads)
		var got [][]byte
		err := c.trainer(t).EvaluateBlocks(t.Context(), "test", c.steps(), blocks, func(block int, acc *eval.Accumulator) error {
			if got = append(got, acc.Append(nil)); block == len(blocks)-1 {
				return refused
			}
			return nil
		})
		if err != refused || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%d threads: %d of %d blocks are delivered, or they differ; the error is %v", threads, len(got), len(want), err)
		}
	}
}
