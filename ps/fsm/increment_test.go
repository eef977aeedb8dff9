package fsm

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

var allKeys = shard.Even(1).Shards[0].Range

func chainOf(files [][]byte) (*CheckpointReader, error) {
	var readers []io.Reader
	for _, f := range files {
		readers = append(readers, bytes.NewReader(f))
	}
	return NewChainReader(readers)
}

// sparse is a model with so many rows that a few steps change less than half of them.
func sparse(t rapid.TB, schema Schema) *cutModel {
	h, err := NewWarmStartBuilder(schema, 0, allKeys)
	if err != nil {
		t.Fatal(err)
	}
	for _, of := range h.model.tables {
		for k := range shard.Key(300) {
			of.table.InsertRow(k+1, func([]float32) {})
		}
	}
	c := newCut(schema, 1)
	c.states = []*State{h.Finish(1)}
	c.train(t, 1, 1)
	return c
}

// continued takes a model over in memory, trains some steps, and puts its checkpoint in front of the chain of files, or
// in its place if it has to be a full one.
func continued(t rapid.TB, c *cutModel, schema Schema, steps uint64, files [][]byte) (*cutModel, [][]byte) {
	version, _ := c.states[0].Version()
	h, err := NewWarmStartBuilder(schema, version, allKeys)
	if err != nil {
		t.Fatal(err)
	}
	since := hexOf(c.hash())
	if !h.TakeOver(c.states[0]) {
		t.Fatal("the state is not taken over")
	}
	c.close()
	h.Track(since)
	next := newCut(schema, 1)
	next.states = []*State{h.Finish(1)}
	next.train(t, version+1, version+steps)
	v := next.states[0].View()
	defer v.Release()
	if v.Since() == "" {
		return next, next.files(t)
	}
	var out bytes.Buffer
	if _, err := v.WriteIncrement(&out); err != nil {
		t.Fatal(err)
	}
	return next, slices.Insert(files, 0, out.Bytes())
}

// A model that is taken over in memory is the one that is read from a full checkpoint, and so is a chain of
// incremental ones, while rows come, go and get an age.
func TestIncrementsMakeTheModel(t *testing.T) {
	longest := 0
	rapid.Check(t, func(t *rapid.T) {
		schema := example(2, rapid.IntRange(0, 2).Draw(t, "images"))
		for i := range schema.Tables {
			schema.Tables[i].MinCount = rapid.SampledFrom([]uint32{0, 3}).Draw(t, "min count")
			schema.Tables[i].ExpireSteps = rapid.SampledFrom([]uint64{0, 2, 8}).Draw(t, "expire steps")
			schema.Tables[i].Sketch = rapid.IntRange(0, int(schema.Tables[i].MinCount)).Draw(t, "sketch")
		}
		first := schema
		if rapid.Bool().Draw(t, "the first model is lazy") {
			first.Tables = slices.Clone(first.Tables)
			first.Tables[1].Columns = slices.Clone(first.Tables[1].Columns)
			first.Tables[1].Columns[0].Optimizer = optim.Config{Name: optim.Adam, WeightDecay: .1, EveryRow: true}
		}
		c := sparse(t, first)
		defer func() { c.close() }()
		c.train(t, 2, 3)
		files, version := c.files(t), uint64(3)
		for range rapid.IntRange(1, 5).Draw(t, "jobs") {
			if rapid.Bool().Draw(t, "boost") {
				schema.Tables = slices.Clone(schema.Tables)
				schema.Tables[rapid.IntRange(0, 1).Draw(t, "table")].Boost = 2
			}
			if rapid.Bool().Draw(t, "settle") {
				schema.Tables = slices.Clone(schema.Tables)
				schema.Tables[rapid.IntRange(0, 1).Draw(t, "table")].Settling = table.Settling{After: 1, Least: 0.1, Uncounted: 100, Step: version, Batch: 8}
			}
			steps := rapid.Uint64Range(0, 3).Draw(t, "steps")
			want := inherit(t, schema, version, c.files(t), 1)
			defer want.close()
			want.train(t, version+1, version+steps)
			c, files = continued(t, c, schema, steps, files)
			version, longest = version+steps, max(longest, len(files))
			if c.hash() != want.hash() {
				t.Fatal("the model that was taken over differs from the one that was read")
			}
			var hashes [][16]byte
			cut := newCut(schema, 3)
			for at, s := range cut.m.Shards {
				l, err := NewLoader(cut.part(at), version, s.Range)
				if err != nil {
					t.Fatal(err)
				}
				r, err := chainOf(files)
				if err == nil {
					err = l.Add(r)
				}
				if err != nil {
					t.Fatal(err)
				}
				state, err := l.Finish(1)
				if err != nil {
					t.Fatal(err)
				}
				hashes = append(hashes, state.Hash())
				state.Close()
			}
			if SumHashes(hashes...) != want.hash() {
				t.Fatalf("a chain of %d files has another model", len(files))
			}
		}
	})
	if longest < 4 {
		t.Errorf("the longest chain had %d files", longest)
	}
}

func threeFiles(t rapid.TB) [][]byte {
	schema := example(2, 1)
	schema.Tables[0].ExpireSteps = 8
	c := sparse(t, schema)
	c, files := continued(t, c, schema, 2, c.files(t))
	c, files = continued(t, c, schema, 2, files)
	if c.close(); len(files) != 3 {
		t.Fatalf("%d files", len(files))
	}
	return files
}

func verifyChain(files ...[]byte) error {
	r, err := chainOf(files)
	if err == nil {
		_, err = r.Verify()
	}
	return err
}

func TestBrokenChainsAreRefused(t *testing.T) {
	f := threeFiles(t)
	if err := verifyChain(f...); err != nil {
		t.Fatal(err)
	}
	changed := bytes.Clone(f[2])
	changed[len(changed)/2] ^= 1
	_, alone := verifyCheckpoint(bytes.NewReader(f[0]))
	for name, err := range map[string]error{
		"alone": alone, "without the last base": verifyChain(f[:2]...), "without a link": verifyChain(f[0], f[2]),
		"out of order": verifyChain(f[1], f[0], f[2]), "with another row in the base": verifyChain(f[0], f[1], mended(changed)),
	} {
		if !errors.Is(err, ErrSnapshot) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestChangedTablesAreNotTakenOver(t *testing.T) {
	c := sparse(t, example(2, 0))
	defer c.close()
	for name, change := range map[string]func(*Schema){
		"width":     func(s *Schema) { s.Tables[1].Columns[0].Width++ },
		"optimizer": func(s *Schema) { s.Tables[1].Columns[0].Optimizer.Name = "lamb" },
		"every row": func(s *Schema) { s.Tables[1].Columns[0].Optimizer.EveryRow = true },
		"frozen":    func(s *Schema) { s.Tables[1].Columns[0].Frozen = true },
		"eviction":  func(s *Schema) { s.Tables[1].ExpireSteps = 9 },
		"tables":    func(s *Schema) { s.Tables = s.Tables[:1] },
	} {
		schema := example(2, 0)
		change(&schema)
		h, err := NewWarmStartBuilder(schema, 1, allKeys)
		if err != nil {
			t.Fatal(err)
		}
		r, err := chainOf(c.files(t))
		if taken := h.TakeOver(c.states[0]); taken || err != nil || h.Add(r, nil) != nil {
			t.Fatalf("%s: taken over: %t, %v", name, taken, err)
		}
		h.Track(hexOf(c.hash()))
		state := h.Finish(1)
		v := state.View()
		if v.Since() != "" {
			t.Errorf("%s: the next checkpoint is incremental", name)
		}
		v.Release()
		state.Close()
	}
}

// FuzzChain reads any bytes as a chain of files: no panic, only the declared error.
func FuzzChain(f *testing.F) {
	files := threeFiles(f)
	f.Add(files[0], files[1], files[2])
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		if len(a)+len(b)+len(c) > 3*fuzzMax {
			return
		}
		if err := verifyChain(mended(a), mended(b), mended(c)); err != nil && !errors.Is(err, ErrSnapshot) {
			t.Fatal(err)
		}
	})
}
