package budget

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/bits"
	"os"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	pstable "github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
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

// openUncounted opens an artifact, with the frequencies of its training data. With final, those include the records of its
// final stage if its job has one.
func openUncounted(ctx context.Context, model string, place dataPlace, final bool) (m *full, err error) {
	err = trained.InScratch(func(scratch string) error {
		dir, frequencies, err := counted(ctx, model, place, scratch, final)
		if err == nil {
			m, err = openCounted(ctx, dir, frequencies, place)
		}
		return err
	})
	return m, err
}

// counted counts the values in the training data of a model that has no frequencies. It writes the model and the frequencies
// as artifacts below scratch. A shared table becomes one for each field, if the data tell the field of every row.
func counted(ctx context.Context, model string, place dataPlace, scratch string, final bool) (fullDir, frequenciesDir string, err error) {
	fullDir, frequenciesDir = filepath.Join(scratch, "full"), filepath.Join(scratch, "frequencies")
	return fullDir, frequenciesDir, probe.With(ctx, model, func(m *probe.Model) error {
		apart := *m.Job
		apart.Spec.Embedding.Tables = embedding.PerField
		plan, err := apart.Embedding()
		if err != nil || len(m.Plan.Tables) != 1 || apart.Validate() != nil { // its fields cannot have tables of their own
			plan = m.Plan
		}
		c, err := newCensus(ctx, m.Artifact, plan, scratch)
		if err != nil {
			return err
		}
		data := place.dataOf(m.Job)
		for _, split := range trainedSplits(m.Job, final) {
			if err := c.addSplit(ctx, data, split); err != nil {
				return fmt.Errorf("count the values in the model's training data (--root says where they are): %w", err)
			}
		}
		src, about := censusSource{census: c}, m.Artifact.Manifest.About
		if src.split, err = c.splits(); src.split {
			about.Job = apart.JSON()
			about.Precision, err = trained.PrecisionOf(&apart)
		}
		if err == nil {
			_, err = artifact.Write(ctx, fullDir, about, src)
		}
		src.perStep = float32(m.Job.Spec.Train.BatchSize) / float32(max(1, c.records))
		if err == nil {
			_, err = artifact.Write(ctx, frequenciesDir, artifact.About{}, src)
		}
		return err
	})
}

func (c *census) addSplit(ctx context.Context, d job.Data, split string) (err error) {
	data, err := dataset.OpenScoring(ctx, d, split, quiet)
	var caused interface{ JobCause() string }
	if errors.As(err, &caused) && caused.JobCause() == job.CauseTooFew && slices.Contains(d.Seen, split) {
		return nil // the holdout of a small update has drawn no record for it
	}
	if err != nil {
		return err
	}
	rows, _ := data.Split(split)
	var b dataset.Batch
	for lo := int64(0); lo < rows.Rows() && err == nil; lo += probe.PieceRows {
		if err = rows.Read(ctx, &b, lo, min(lo+probe.PieceRows, rows.Rows())); err == nil {
			err = c.add(&b)
		}
	}
	return errors.Join(err, c.flush(), data.Close())
}

// splits reports whether each row of a shared table belongs to exactly one table of the plan.
func (c *census) splits() (bool, error) {
	for i := 0; i < c.ranges && c.added() > 0; i++ {
		uses, err := c.load(i)
		if err != nil {
			return false, err
		}
		for _, u := range uses[0] {
			if u.table < 0 {
				return false, nil
			}
		}
	}
	return c.added() > 0, nil
}

// censusSource is the artifact.Source of the counted model, or of its frequencies.
type censusSource struct {
	*census
	// split gives it the tables of the plan.
	split bool
	// perStep is the frequency of a value that occurs once. It is 0 for the model itself.
	perStep float32
}

// unreadTimes is what a row counts for that no record reads, such as one of an earlier day. 0 would mean that it is absent.
const unreadTimes = 0.25

func (s censusSource) Shards() int { return s.ranges }

func (s censusSource) Head(ctx context.Context) (artifact.Head, error) {
	h, err := artifact.FromArtifact(s.model).Head(ctx)
	if s.split {
		h.Schema.Tables = append(slices.Repeat(h.Schema.Tables[:1], s.added()), h.Schema.Tables...)
		for t, of := range s.plan.Tables {
			h.Schema.Tables[t].Name, h.Schema.Tables[t].Common = of.Name, of.Common
		}
	}
	for i := range h.Schema.Tables {
		t := &h.Schema.Tables[i]
		t.ID = uint16(i)
		if s.perStep > 0 {
			*t = pstable.Schema{ID: t.ID, Name: t.Name, Closed: true, Columns: []pstable.Column{{Name: "frequency", Width: 1}}}
		}
	}
	return h, err
}

func (s censusSource) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	uses, err := s.load(i)
	if err != nil {
		return err
	}
	for from, of := range uses {
		byTable := make([][]shard.Key, len(s.pending))
		for _, k := range slices.Sorted(maps.Keys(of)) {
			to := from
			if s.split && from == 0 {
				to = of[k].table
			} else if s.split {
				to += s.added()
			}
			byTable[to] = append(byTable[to], k)
		}
		for to, all := range byTable {
			for keys := range slices.Chunk(all, probe.PieceRows) {
				values, err := s.values(ctx, from, keys, of)
				if err := errors.Join(err, rows(to, keys, values)); err != nil {
					return err
				}
			}
		}
	}
	for id := 0; id < len(s.model.Manifest.Tensors) && i == 0 && err == nil; id++ {
		err = dense(uint16(id), s.model.Dense(id))
	}
	return err
}

func (s censusSource) values(ctx context.Context, table int, keys []shard.Key, uses map[shard.Key]rowUse) (values []float32, err error) {
	if s.perStep > 0 {
		for _, k := range keys {
			values = append(values, s.perStep*max(unreadTimes, float32(uses[k].times)))
		}
		return values, ctx.Err()
	}
	return pull(ctx, s.model, table, s.model.Manifest.Tables[table].Schema.Width(), keys)
}
