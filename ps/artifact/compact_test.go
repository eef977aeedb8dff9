package artifact

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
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

// compactModel has three tables, the last of counters, and a matrix that is large enough for int8.
func compactModel(t testing.TB) CompactModel {
	_, about := madeModel(0, 1)
	about.Tensors = []Tensor{{Name: "weight", Shape: []int{9, 31}}, {Name: "bias", Shape: []int{2}}}
	c := CompactModel{Manifest: Manifest{About: about, KeyFunction: KeyFunction}, Dense: [][]float32{make([]float32, 9*31), {0.1, 0.3}}}
	for i := range 8 * 31 {
		c.Dense[0][i] = float32(math.Sin(float64(i))) * float32(i)
	}
	for i, optimizer := range []string{optim.Adam, optim.Adam, optim.Sum} {
		file, _ := compactExample(20, 50*i, 50)
		opened, err := OpenCompact(file, 2)
		if err != nil {
			t.Fatal(err)
		}
		s := table.Schema{Name: fmt.Sprint(i), Columns: []table.Column{{Name: "c", Width: 2, Optimizer: optim.Config{Name: optimizer}}}}
		c.Tables, c.Manifest.Tables = append(c.Tables, opened), append(c.Manifest.Tables, Table{Schema: s})
	}
	return c
}

func TestCompactModelIsReadAndWrittenAgain(t *testing.T) {
	for _, inInt8 := range []bool{false, true} {
		c, dir := compactModel(t), filepath.Join(t.TempDir(), "a")
		want := c.Dense
		if c.Int8 = inInt8; inInt8 {
			want = RoundDense(c.Manifest.Tensors, c.Dense)
		}
		written, err := c.Write(dir)
		if err := errors.Join(err, Link(dir, dir+"-linked")); err != nil {
			t.Fatal(err)
		}
		a, err := Open(dir + "-linked")
		if err != nil {
			t.Fatal(err)
		}
		read := a.CompactModel()
		if !slices.EqualFunc(read.Dense, want, sameBits) || !sameBits(want[1], c.Dense[1]) || inInt8 != (written.Dense.Bytes < 2*9*31) {
			t.Errorf("int8 %t: the network has %d bytes and is %v, want %v", inInt8, written.Dense.Bytes, read.Dense, want)
		}
		for i, got := range read.Tables {
			if !slices.Equal(got.file, c.Tables[i].file) || read.Manifest.Tables[i].Schema.Sums() != (i == 2) {
				t.Errorf("table %d has changed: %v", i, read.Manifest.Tables[i])
			}
		}
		again, err := read.Write(dir + "-again")
		if err := errors.Join(err, a.Close()); err != nil || !reflect.DeepEqual(again, written) {
			t.Errorf("written again: %v, want %v: %v", again, written, err)
		}
	}
}

func TestRoundDenseIsCloseAndIdempotent(t *testing.T) {
	tensors := []Tensor{{Shape: []int{64, 4}}}
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Float32Range(-1e30, 1e30), 256, 256).Draw(t, "weights")
		once := RoundDense(tensors, [][]float32{values})
		if !sameBits(RoundDense(tensors, once)[0], once[0]) {
			t.Fatal("rounding again changes the weights")
		}
		for i, x := range values {
			if row := values[i&^3:][:4]; max(x-once[0][i], once[0][i]-x) > max(slices.Max(row), -slices.Min(row), 1e-27)/252 {
				t.Fatalf("%v of the row %v became %v", x, row, once[0][i])
			}
		}
	})
}

func FuzzCompactModel(f *testing.F) {
	c, dir := compactModel(f), filepath.Join(f.TempDir(), "a")
	c.Int8 = true
	m, err := c.Write(dir)
	if err != nil {
		f.Fatal(err)
	}
	text, err := json.Marshal(m.brief())
	dense, readErr := readText(nil, dir, m.Dense.Name)
	if err := errors.Join(err, readErr); err != nil {
		f.Fatal(err)
	}
	f.Add(text, dense)
	f.Fuzz(func(t *testing.T, text, dense []byte) {
		m, err := parseManifest(fmt.Appendf(nil, `{"sha256":"%x","manifest":%s}`, sha256.Sum256(text), text))
		if err != nil {
			return
		}
		values, err := parseTensors(dense, m.Tensors)
		if err == nil && !slices.EqualFunc(m.Tensors, values, func(t Tensor, v []float32) bool { return t.Size() == len(v) }) {
			t.Errorf("the tensors %v are read as %v", m.Tensors, values)
		}
	})
}

func TestCompactTablesInFilesOfTheirOwnStillOpen(t *testing.T) {
	c, dir := compactModel(t), filepath.Join(t.TempDir(), "a")
	m, err := c.Write(dir)
	for i := 0; i < len(c.Tables) && err == nil; i++ {
		m.Tables[i].File, err = writeFile(dir, fmt.Sprintf("table-%04d.bits", i), c.Tables[i].file)
	}
	if err != nil {
		t.Fatal(err)
	}
	m.Format = 4
	if err := errors.Join(os.Remove(filepath.Join(dir, ManifestName)), m.writeTo(dir)); err != nil {
		t.Fatal(err)
	}
	a, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if !slices.EqualFunc(a.CompactModel().Tables, c.Tables, func(x, y *CompactTable) bool { return bytes.Equal(x.file, y.file) }) {
		t.Error("the tables have changed")
	}
}
