package block

import (
	"github.com/fathom-train/fathom/shard"
)

// Items are the catalog of a retrieval task, as a model reads it. They are never changed.
type Items struct {
	// Pieces has a sample for each item, in which the user's fields are missing.
	Pieces []*Batch
	// Places has the number of each item, by the key of its id.
	Places map[shard.Key]int32
	// Counts says how often each id occurs in Counted training records. It is empty where those are not read.
	Counts  map[shard.Key]int32
	Counted int64
}

// Share is that of the training records which have an item. One that was not counted has occurred once.
func (c *Items) Share(id uint64) float64 {
	return float64(max(1, c.Counts[shard.Key(id)])) / float64(c.Counted)
}
