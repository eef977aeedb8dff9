package table

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

var allKeys = shard.Range{Hi: math.MaxUint64}

func sketchSchema(minCount uint32, size int) Schema {
	s := schema(1)
	s.MinCount, s.Sketch = minCount, size
	return s
}

// value returns the key of a value in one of the first so many parts, so that few values crowd their lines.
func value(n int, parts uint64) shard.Key {
	k := shard.NewHasher("field").Int(int64(n))
	return k/shard.Parts + shard.Key(uint64(k)%parts*(math.MaxUint64/shard.Parts+1))
}

// occur applies a step in which values occur so often.
func occur(tab *Table, step uint64, counts map[shard.Key]uint32) {
	keys := slices.Sorted(maps.Keys(counts))
	var times []uint32
	for _, k := range keys {
		times = append(times, counts[k])
	}
	tab.UpdateRows(nil, keys, times, make([]float32, len(keys)*tab.Width()), optim.At(step))
	tab.SetNow(step, nil)
	tab.Expire(step, nil)
}

func hasRow(tab *Table, k shard.Key) bool {
	_, has := tab.Row(k)
	return has
}

func TestLineAgreesWithPlainCounters(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		shape := shard.LineFor(rapid.SampledFrom([]uint32{2, 3, 5, 33, 1 << 30}).Draw(t, "min count"))
		l, plain := line{shape, make([]uint64, shape.Bytes()/8)}, make([]uint32, shape.Counters)
		for range rapid.IntRange(1, 50).Draw(t, "changes") {
			at, n := rapid.IntRange(0, shape.Counters-1).Draw(t, "counter"), rapid.Uint32Range(0, 70).Draw(t, "count")
			l.raise(at, n)
			plain[at] = max(plain[at], min(n, 1<<shape.Bits-1))
			if n%5 == 0 {
				l.fade()
				for i := range plain {
					plain[i] -= min(plain[i], 1)
				}
			}
		}
		for range rapid.IntRange(0, 400).Draw(t, "values") {
			k, times := shard.Key(rapid.Uint64Range(0, 200).Draw(t, "key")), rapid.Uint32Range(1, 9).Draw(t, "occurrences")
			at := l.places(k)
			n := min(plain[at[0]], plain[at[1]], plain[at[2]]) + times
			if enough := l.add(k, times, 40); enough != (n >= 40) {
				t.Fatalf("a count of %d is enough for 40: %v", n, enough)
			}
			for _, counter := range at {
				if n < 40 {
					plain[counter] = max(plain[counter], min(n, 1<<shape.Bits-1))
				}
			}
		}
		used := 0
		for i, n := range plain {
			if l.get(i) != n {
				t.Fatalf("counter %d is %d, want %d", i, l.get(i), n)
			}
			used += int(min(n, 1))
		}
		if l.reaching(0) != used {
			t.Fatalf("%d counters are in use, want %d", l.reaching(0), used)
		}
	})
}

func TestSketchGivesARowAtMinCountAndCountsOnlyOccurrences(t *testing.T) {
	t.Parallel()
	for _, minCount := range []uint32{2, 5, 16, 17, 300} {
		tab := open(t, sketchSchema(minCount, 3), 1)
		k := value(1, shard.Parts)
		if got := tab.Growth(k, 1, 0); got != tab.waiting.RowBytes() {
			t.Errorf("min_count %d: the first value adds %d bytes, want a line", minCount, got)
		}
		occur(tab, 1, map[shard.Key]uint32{k: minCount - 1})
		occur(tab, 2, map[shard.Key]uint32{k: 0}) // a later epoch
		if hasRow(tab, k) || tab.WaitingValues() != 1 || tab.Growth(k, 1, 0) != tab.RowBytes() {
			t.Errorf("min_count %d: one occurrence short of it, there are %d rows and %d values wait", minCount, tab.Rows(), tab.WaitingValues())
		}
		occur(tab, 3, map[shard.Key]uint32{k: 1})
		if !hasRow(tab, k) {
			t.Errorf("min_count %d: the value has no row", minCount)
		}
	}
}

func TestValueThatLostItsRowWaitsAnew(t *testing.T) {
	t.Parallel()
	k := value(1, shard.Parts)
	for name, evict := range map[string]func(*Table){
		"expire_steps": func(tab *Table) {
			for step := uint64(3); hasRow(tab, k); step++ {
				tab.Expire(step, nil)
			}
		},
		"expire_days": func(tab *Table) { tab.EvictUnseen(3, nil) },
		"budget": func(tab *Table) {
			Evict([]*Table{tab}, shard.Regions*tab.sketchCost(), 3, func(int, shard.Key, []float32) {})
		},
	} {
		s := sketchSchema(200, 1)
		s.ExpireSteps, s.Uses = 16, true
		tab := open(t, s, 1)
		occur(tab, 1, map[shard.Key]uint32{k: 199})
		occur(tab, 2, map[shard.Key]uint32{k: 1})
		evict(tab)
		if n, _ := tab.tallied(k); n != 0 || hasRow(tab, k) || tab.Expired() != 1 {
			t.Errorf("%s: the value has a count of %d, and %d rows have left", name, n, tab.Expired())
		}
	}
}

func TestCountsOfASketchExpire(t *testing.T) {
	t.Parallel()
	s := sketchSchema(3, 1)
	s.ExpireSteps = 40
	tab := open(t, s, 1)
	once := map[shard.Key]uint32{}
	for n := range 20_000 {
		once[value(n, shard.Parts)] = 1
	}
	occur(tab, 1, once)
	if n := tab.WaitingValues(); n < 19_000 || n > 21_000 {
		t.Errorf("about %d of 20,000 values wait", n)
	}
	for step := uint64(2); step <= 600; step++ {
		tab.Expire(step, nil)
		if n := tab.WaitingValues(); step == 80 && (n < 4000 || n > 10_000) {
			t.Errorf("about %d values wait after expire_steps more, want a third", n)
		}
	}
	if tab.waiting.Rows() != 0 || tab.Hash() != [2]uint64{} {
		t.Errorf("%d lines are left", tab.waiting.Rows())
	}
}

// A hundred times the values that a sketch was made for pass through it. Those that come once still get no rows to speak
// of, and one that comes regularly gets its row.
func TestSketchKeepsWorkingForYears(t *testing.T) {
	t.Parallel()
	const parts, days = 4, 400
	for minCount, perLine := range map[uint32]int{2: 32, 5: 100, 33: 340} {
		tab := open(t, sketchSchema(minCount, 1), 1)
		regular := value(-1, parts)
		perDay := parts * perLine / 4
		for day := range days {
			counts := map[shard.Key]uint32{}
			for n := range perDay {
				counts[value(day*perDay+n, parts)] = 1
			}
			if day >= days-2*int(minCount) {
				counts[regular] = 1
			}
			occur(tab, uint64(1+day), counts)
		}
		if !hasRow(tab, regular) || tab.Rows() > days*perDay/50 || tab.waiting.Rows() > parts {
			t.Errorf("min_count %d: %d rows for %d values, in %d lines; the regular one has a row: %t", minCount, tab.Rows(), days*perDay, tab.waiting.Rows(), hasRow(tab, regular))
		}
	}
}

// Lines are crowded, fade and expire, and rows are evicted, all alike in any number of shards.
func TestSketchDoesNotDependOnTheShards(t *testing.T) {
	t.Parallel()
	train := func(shards int, minCount uint32) (hash [2]uint64, left uint64) {
		s := sketchSchema(minCount, 1)
		s.ExpireSteps, s.Uses = 10, true
		for _, part := range shard.EvenRegions(shards).Shards {
			tab := open(t, s, 1)
			r := rand.New(rand.NewPCG(1, 2))
			for step := uint64(1); step <= 20; step++ {
				counts := map[shard.Key]uint32{}
				for range 2000 {
					if k := value(r.IntN(1+r.IntN(20_000)), 24); part.Range.Contains(k) {
						counts[k]++
					}
				}
				occur(tab, step, counts)
				Evict([]*Table{tab}, shard.Regions*(tab.sketchCost()+100*tab.cost()), step, func(int, shard.Key, []float32) {})
			}
			hash = AddHash(hash, tab.Hash())
			left += tab.Expired()
		}
		return hash, left
	}
	for _, minCount := range []uint32{2, 5} {
		one, left := train(1, minCount)
		if many, _ := train(64, minCount); many != one || left == 0 {
			t.Errorf("min_count %d: hash %x in one shard, %x in many; %d rows have left", minCount, one, many, left)
		}
	}
}

// No count gets lost in a warm start, whether the table before has counted exactly or in a sketch of another size or shape.
func TestSketchInheritsCounts(t *testing.T) {
	t.Parallel()
	counts := map[shard.Key]uint32{}
	for n := range 300 {
		counts[value(n, 8)] = uint32(1 + n%3)
	}
	for _, was := range []Schema{sketchSchema(5, 0), sketchSchema(5, 2), sketchSchema(4, 3)} {
		before := open(t, was, 1)
		occur(before, 1, counts)
		view := before.waiting.View()
		block := blocks(view)
		view.Release()
		for _, now := range []Schema{sketchSchema(5, 2), sketchSchema(5, 4), sketchSchema(33, 1), sketchSchema(4, 5)} {
			tab := open(t, now, 1)
			if err := tab.InheritCounts(was, block, allKeys); err != nil {
				t.Fatal(err)
			}
			higher := 0
			for k, n := range counts {
				got, _ := tab.tallied(k)
				if got < n && !hasRow(before, k) {
					t.Fatalf("a count of %d has become %d from size %d to %d", n, got, was.Sketch, now.Sketch)
				}
				if got > n {
					higher++
				}
			}
			if higher > len(counts)/10 || now.SameCounts(was) && tab.waiting.Hash() != before.waiting.Hash() {
				t.Errorf("from size %d to %d, %d counts have risen, or an equal sketch has changed", was.Sketch, now.Sketch, higher)
			}
		}
	}
}

func FuzzInheritCounts(f *testing.F) {
	f.Add(uint8(2), uint8(5), []byte{1})
	f.Add(uint8(0), uint8(2), []byte("a key and a count"))
	f.Add(uint8(1), uint8(33), []byte{7, 0, 0, 0, 0, 0, 0, 0, 255})
	f.Fuzz(func(t *testing.T, size, minCount uint8, b []byte) {
		was := sketchSchema(max(2, uint32(minCount)), int(size))
		row := BlockRow(was.WaitingFloats())
		block := make([]byte, (len(b)+row-1)/row*row) // the reader of a checkpoint hands over only whole rows
		copy(block, b)
		tab := open(t, sketchSchema(5, 3), 1)
		if err := tab.InheritCounts(was, block, allKeys); err != nil {
			return
		}
		for _, k := range tab.waiting.SortedKeys() {
			if shard.LineNumber(k) >= 3 {
				t.Fatalf("line %#x is not in the sketch", k)
			}
		}
	})
}
