package trainer

import (
	"context"
	"reflect"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/worker/network"
)

// KeptRecords counts the samples of the lanes that the cache can hand out. Package network has no use for that number, and does not export it.
func (c *Cache) KeptRecords() (n int64) {
	for _, split := range reflect.ValueOf(c.last.records).Elem().FieldByName("splits").Seq2() {
		lanes := split.Elem().FieldByName("lanes")
		for i := range int(split.Elem().FieldByName("sortedLanes").Int()) {
			n += lanes.Index(i).Elem().FieldByName("extras").FieldByName("N").Int()
		}
	}
	return n
}

// DropIndex makes a Trainer gather by its plan, and reports whether it had an index.
func (t *Trainer) DropIndex(tb testing.TB) bool {
	had := t.net.Indexed()
	net, err := network.New(network.Config{Job: t.cfg.Job, Data: t.cfg.Data, Unindexed: true})
	if err != nil {
		tb.Fatal(err)
	}
	t.net = net
	t.networks = []*network.Network{net}
	return had
}

// Evaluate scores rows [lo, hi) of a split, in the order of the files, with
// the model as it was at the version. The training split is scored as it is, with the share
// of the negatives that it has.
func (t *Trainer) Evaluate(ctx context.Context, split string, version uint64, lo, hi int64) (*eval.Accumulator, error) {
	all := &eval.Accumulator{}
	err := t.EvaluateBlocks(ctx, split, version, []network.Range{{Lo: lo, Hi: hi}}, func(_ int, acc *eval.Accumulator) error {
		all = acc
		return nil
	})
	return all, err
}
