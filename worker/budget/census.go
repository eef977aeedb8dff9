package budget

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// keysInMemory is about how many keys a census holds at a time.
var keysInMemory = 1 << 21

// census counts how often records read each row of a model. The counts go to files, one for each range of keys.
type census struct {
	model *artifact.Artifact
	// plan is that of the model, except that it may have several tables in the place of the first.
	plan    *embedding.Plan
	dir     string
	ranges  int
	records int
	pending []map[shard.Key]uint64 // by table of the plan

	seen              embedding.Samples
	keys, counterKeys [][]shard.Key
}

// entryBytes is the size of a key, its table and its count in a file. The count 0 says that the model has such a row.
const entryBytes = 8 + 2 + 8

func newCensus(ctx context.Context, model *artifact.Artifact, plan *embedding.Plan, scratch string) (*census, error) {
	c := &census{model: model, plan: plan, dir: scratch, ranges: 1 + int(rowsIn(model))/keysInMemory}
	for range len(plan.Tables) + len(plan.Counters) {
		c.pending = append(c.pending, map[shard.Key]uint64{})
	}
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return nil, err
	}
	for t := range model.Manifest.Tables {
		if err := model.Scan(ctx, t, func(keys []shard.Key, _ []float32) error { return c.count(t+c.added(), keys, 0) }); err != nil {
			return nil, err
		}
	}
	return c, c.flush()
}

// added is how many more tables the plan has than the model.
func (c *census) added() int { return len(c.pending) - len(c.model.Manifest.Tables) }

// origin is the model's table for one of the plan.
func (c *census) origin(table int) int { return max(0, table-c.added()) }

func (c *census) file(i int) string { return filepath.Join(c.dir, fmt.Sprint("counts-", i)) }

func (c *census) add(b *dataset.Batch) error {
	s := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
	c.plan.Expand(&c.seen, s)
	c.keys, c.counterKeys, c.records = c.plan.Keys(c.keys, c.seen), c.plan.CounterKeys(c.counterKeys, s), c.records+b.N
	for t, keys := range append(c.keys, c.counterKeys...) {
		if err := c.count(t, keys, 1); err != nil {
			return err
		}
	}
	return nil
}

func (c *census) count(table int, keys []shard.Key, times uint64) error {
	counts, held := c.pending[table], 0
	for _, k := range keys {
		counts[k] += times
	}
	for _, counts := range c.pending {
		held += len(counts)
	}
	if held < keysInMemory {
		return nil
	}
	return c.flush()
}

func (c *census) flush() error {
	entries, le := make([][]byte, c.ranges), binary.LittleEndian
	for t, counts := range c.pending {
		for k, n := range counts { // in any order, because load only adds integers
			i, _ := bits.Mul64(uint64(k), uint64(c.ranges))
			entries[i] = le.AppendUint64(le.AppendUint16(le.AppendUint64(entries[i], uint64(k)), uint16(t)), n)
		}
		c.pending[t] = map[shard.Key]uint64{}
	}
	for i, b := range entries {
		f, err := os.OpenFile(c.file(i), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(b)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// rowUse says how often a row was read, and as part of which table of the plan. That is -1 if it was none, or several.
type rowUse struct{ times, table int }

// load returns the rows in a range of keys, by table of the model.
func (c *census) load(i int) (uses []map[shard.Key]rowUse, err error) {
	f, err := os.Open(c.file(i))
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	for range c.model.Manifest.Tables {
		uses = append(uses, map[shard.Key]rowUse{})
	}
	for r, b, le := bufio.NewReader(f), make([]byte, entryBytes), binary.LittleEndian; ; {
		if _, err := io.ReadFull(r, b); err == io.EOF {
			return uses, nil
		} else if err != nil {
			return nil, err
		}
		k, table, times := shard.Key(le.Uint64(b)), int(le.Uint16(b[8:])), int(le.Uint64(b[10:]))
		rows := uses[c.origin(table)]
		before, has := rows[k]
		if times == 0 || before.times > 0 && before.table != table {
			table = -1
		}
		if has || times == 0 {
			rows[k] = rowUse{before.times + times, table}
		}
	}
}
