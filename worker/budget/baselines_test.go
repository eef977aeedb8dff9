package budget

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/supernet/strategy"
	"github.com/fathom-train/fathom/shard"
)

func TestBaselinesReachTheirBytesOrSayWhyNot(t *testing.T) {
	fields := []strategy.FieldReport{{Name: "user", Rows: 9000}, {Name: "item", Rows: 5000}, {Name: "sex", Rows: 3}}
	for _, c := range []struct {
		bytes        int64
		one, hashing string
	}{
		{3000, "1 wide", "4 wide"},
		{14003 * 4 * 3, "3 wide", "6 wide"},
		{14003 * 4 * 25 / 2, "13 wide", "16 wide"},
		{14003 * 4 * 16, "16 wide", "a row for every value"},
		{14003 * 4 * 17, "at the full width", "at the full width"},
		{0, "no embeddings", "no embeddings"},
	} {
		all := terms{fields: fields, dim: 16, bytes: c.bytes, precision: embedding.F32}.baselines("")
		one, hashing := all[0], all[1]
		if !strings.Contains(one.Name+one.Missing, c.one) || !strings.Contains(hashing.Name+hashing.Missing, c.hashing) {
			t.Errorf("%d bytes: %+v", c.bytes, all)
		}
		rows := int64(14003)
		for i, f := range hashing.Embedding.Fields { // only the buckets that get a value are stored
			seen, key := map[shard.Key]bool{}, embedding.Key{Buckets: uint64(f.Buckets), Of: uint64(f.Buckets), Divide: 1}
			for v := range fields[i].Rows {
				seen[key.Row(shard.Key(v))] = true
			}
			rows += int64(len(seen)) - fields[i].Rows
		}
		if got := 4 * rows * int64(hashing.Embedding.Width); hashing.Missing == "" && (got < c.bytes || got > c.bytes*103/100) {
			t.Errorf("hashing has %d bytes before it is cut to %d", got, c.bytes)
		}
	}
}
