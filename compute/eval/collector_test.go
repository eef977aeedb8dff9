package eval

import (
	"errors"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// disk is a temporary file with room for so many bytes.
type disk struct {
	bytes  []byte
	room   int
	closed bool
}

func (d *disk) WriteAt(p []byte, at int64) (int, error) {
	if int(at)+len(p) > d.room {
		return 0, errors.New("no space left")
	}
	d.bytes = append(d.bytes[:at], p...)
	return len(p), nil
}

func (d *disk) ReadAt(p []byte, at int64) (int, error) {
	if n := copy(p, d.bytes[min(int(at), len(d.bytes)):]); n < len(p) {
		return n, io.EOF
	}
	return len(p), nil
}

func (d *disk) Close() error { d.closed = true; return nil }

func TestACollectorGivesTheBitsOfMergeInAnyMemory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		grouped, levels := rapid.Bool().Draw(t, "grouped"), rapid.SampledFrom([]int{3, 1000, 1 << 20}).Draw(t, "levels")
		var blocks []*Accumulator
		var order []int
		for i, n := range rapid.SliceOfN(rapid.IntRange(0, 6000), 1, 12).Draw(t, "samples") {
			a := new(Accumulator)
			for s := range n {
				x := (s + 1) * (i + 7) * 2654435761
				var groups []uint64
				if grouped {
					groups = []uint64{uint64(x%41) << 58}
				}
				a.Add([]float32{float32(x>>8%levels) / float32(levels)}, []float32{float32(x >> 30 & 1)}, groups)
			}
			blocks, order = append(blocks, a), append(order, i, i) // each comes twice
		}
		file, warnings := &disk{room: rapid.SampledFrom([]int{0, 50_000, 1 << 30}).Draw(t, "room")}, 0
		c := &Collector{Memory: rapid.IntRange(1, 100_000).Draw(t, "memory"), Create: func() (Scratch, error) { return file, nil }, Warn: func(error) { warnings++ }}
		for _, i := range rapid.Permutation(order).Draw(t, "order") {
			c.Add(i, blocks[i])
			if held := 8*len(c.pairs.held) + 16*len(c.members.held); warnings == 0 && held > c.Memory {
				t.Fatalf("%d bytes are held, of %d", held, c.Memory)
			}
		}
		got, err := c.Result()
		if d := cmp.Diff(Merge(blocks), got); d != "" || err != nil || warnings > 1 || len(file.bytes) > 0 && !file.closed {
			t.Fatalf("error %v, %d warnings, closed %v:\n%s", err, warnings, file.closed, d)
		}
		slope, offset, _ := c.Platt(0, 0)
		if s, o, _ := platt(blocks, 0); s != slope || o != offset {
			t.Fatalf("calibration %v and %v, want %v and %v", slope, offset, s, o)
		}
	})
}

func TestACollectorNoticesAFileThatWasCutShort(t *testing.T) {
	file, a := &disk{room: 100}, new(Accumulator)
	a.Add([]float32{0.1, 0.2}, []float32{0, 1}, nil)
	c := &Collector{Memory: 1, Create: func() (Scratch, error) { return file, nil }}
	c.Add(0, a)
	file.bytes = file.bytes[:4]
	if _, err := c.Result(); err == nil {
		t.Error("no error")
	}
}
