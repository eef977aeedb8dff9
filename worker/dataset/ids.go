package dataset

import (
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
)

// IDs gives all spellings of a user's or an item's id one key. It is safe for concurrent use.
type IDs struct{ normal *normal.Normalizer }

// IDsOf returns those of a job.
func IDsOf(d job.Data) IDs { return IDs{normal.New(d.Missing, d.Rules)} }

var idHasher = shard.NewHasher("id")

// Key returns 0 for a missing id.
func (x IDs) Key(id string) uint64 {
	if v := cells.UnsafeBytes(id); len(v) == 0 {
		return 0
	} else if x.normal == nil || x.normal.Plain(v) {
		return uint64(idHasher.Bytes(v))
	}
	if v := x.normal.Value(new([]byte), cells.UnsafeBytes(id)); len(v) > 0 {
		return uint64(idHasher.Bytes(v))
	}
	return 0
}
