package export

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/shard"
)

// compactExample returns the file of a table of width 2, and its rows by their shortened keys.
func compactExample(keyBits, rows int, expected int64) ([]byte, map[shard.Key][2]float32) {
	w := NewCompactWriter(Codebook{KeyBits: keyBits, Fallback: []float32{8}, Basis: [][]float32{{1, 1}, {0, 2}},
		Forms: [][]Component{{{Low: 3}}, {{Bits: 3, Low: -1, Step: 0.5}, {Bits: 15, Step: 1}}}}, expected)
	r, want := rand.New(rand.NewPCG(1, uint64(rows))), map[shard.Key][2]float32{}
	for range rows {
		want[shard.Key(r.Uint64()>>(64-keyBits)<<(64-keyBits))] = [2]float32{11, 3}
	}
	for _, k := range slices.Sorted(maps.Keys(want)) {
		form, a, b := r.IntN(2), r.IntN(8), r.IntN(1<<15)
		if w.Add(k|1, form, []uint16{uint16(a), uint16(b)}); form == 1 {
			want[k] = [2]float32{7 + float32(a)/2, float32(a)/2 - 1 + 2*float32(b)}
		}
	}
	return w.Bytes(), want
}

func TestCompactTableHasWhatWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keyBits := rapid.IntRange(1, KeyBitsMax).Draw(t, "key bits")
		file, want := compactExample(keyBits, rapid.IntRange(0, 500).Draw(t, "rows"), rapid.Int64Range(0, 2000).Draw(t, "expected rows"))
		table, err := OpenCompact(file, 2)
		if err != nil {
			t.Fatal(err)
		}
		got := map[shard.Key][2]float32{}
		err = table.Scan(make([]float32, 2), func(k shard.Key, row []float32) error { got[k] = [2]float32(row); return nil })
		if err != nil || !maps.Equal(got, want) || table.Rows != int64(len(want)) {
			t.Fatalf("%d rows %v, want %v: %v", table.Rows, got, want, err)
		}
		for _, k := range append(slices.Collect(maps.Keys(want)), 0) {
			for _, near := range []shard.Key{k, k - 1<<(64-keyBits), k + 1<<(64-keyBits)} {
				row, has := want[near]
				if !has {
					row = [2]float32{8, 0}
				}
				read := [2]float32{-1, -1}
				if table.Gather(read[:], []shard.Key{near + 77}); read != row || table.Has(near) != has {
					t.Fatalf("key %#x reads %v, want %v", near, read, row)
				}
			}
		}
	})
}

func TestFalseMatchesAreRowsOverShortKeys(t *testing.T) {
	file, rows := compactExample(20, 10_000, 10_000)
	table, err := OpenCompact(file, 2)
	if err != nil {
		t.Fatal(err)
	}
	r, matches := rand.New(rand.NewPCG(3, 4)), 0.0
	for range 1 << 18 {
		if table.Has(shard.Key(r.Uint64())) {
			matches++
		}
	}
	if want := float64(len(rows)) / 4; math.Abs(matches-want) > 4*math.Sqrt(want) {
		t.Errorf("%v keys match, want about %v", matches, want)
	}
}

func FuzzCompactTable(f *testing.F) {
	for _, rows := range []int{0, 3, 100} {
		file, _ := compactExample(12, rows, int64(rows))
		f.Add(file)
		f.Add(file[:len(file)-1])
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		table, err := OpenCompact(file, 2)
		if err != nil {
			return
		}
		read := make([]float32, 2)
		err = table.Scan(make([]float32, 2), func(k shard.Key, row []float32) error {
			table.Gather(read, []shard.Key{^k})
			if table.Gather(read, []shard.Key{k}); !sameBits(read, row) {
				t.Errorf("key %#x is looked up as %v, and listed as %v", k, read, row)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
}
