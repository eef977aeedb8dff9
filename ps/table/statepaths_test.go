package table

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/wire"
)

// packedOn returns the bytes of a stored row and of its unpacked form, each with an untouched word behind it.
func packedOn(t *testing.T, path string, table *Table, row []float32, stream uint64) []byte {
	restore, err := kernel.SetPath(path)
	if err != nil {
		t.Fatal(err)
	}
	defer restore()
	all := make([]float32, table.rowFloats+len(row)+2)
	stored := all[:table.rowFloats]
	table.pack(stored, row, stream)
	table.unpack(all[len(stored)+1:][:len(row)], stored)
	return wire.Bytes(all)
}

func TestEveryCodePathPacksRowsAlike(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	special := []float32{0, float32(math.Inf(-1)), float32(math.NaN()), math.MaxFloat32, 127.5 / 64, 1e-42}
	for round := range 2000 {
		o := optim.Config{Name: []string{optim.Adam, optim.SGD}[draw.IntN(2)], LearningRate: 0.1}
		columns := []Column{{Name: "linear", Width: 1, Optimizer: o}, {Name: "embedding", Width: 1 + round%200, Optimizer: o}}
		table, err := New(Schema{Name: "t", Columns: columns, State: []string{BF16, Int8}[draw.IntN(2)], Uses: round%3 == 0}, 1)
		if err != nil {
			t.Fatal(err)
		}
		row := make([]float32, table.wholeFloats)
		exponent := draw.IntN(250) - 140
		for i := range row {
			row[i] = float32(math.Ldexp(draw.NormFloat64(), exponent))
		}
		if draw.IntN(3) == 0 {
			row[draw.IntN(len(row))] = special[draw.IntN(len(special))]
		}
		stream := draw.Uint64()
		want := packedOn(t, kernel.Portable, table, row, stream)
		for _, path := range kernel.Paths() {
			if got := packedOn(t, path, table, row, stream); !bytes.Equal(got, want) {
				t.Fatalf("%s stores %v as %x, want %x", path, row, got, want)
			}
		}
		table.Close()
	}
}
