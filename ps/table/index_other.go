//go:build !amd64

package table

import "github.com/fathom-train/fathom/shard"

func (x *index) guessAll(rows []uint32, keys []shard.Key) { x.guessEach(rows, keys) }
