package columnstest

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"runtime/metrics"
	"testing"
)

// Open opens a file whose bytes are in memory.
func Open[File any](t testing.TB, open func(io.ReaderAt, int64) (File, error), b []byte) (File, *bytes.Reader) {
	t.Helper()
	in := bytes.NewReader(b)
	f, err := open(in, int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return f, in
}

// Written returns one of the files that other programs wrote, for a test of a package beside this one.
func Written(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("../../testdata/writers/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// UpTo are the numbers of the first n columns.
func UpTo(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}

// Bounded fails if f allocates more than most bytes, garbage included. No other test may run beside it.
func Bounded(t testing.TB, most uint64, f func()) {
	t.Helper()
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(allocated)
	before := allocated[0].Value.Uint64()
	f()
	metrics.Read(allocated)
	if taken := allocated[0].Value.Uint64() - before; taken > most {
		t.Fatalf("%d MiB were allocated, want at most %d", taken>>20, most>>20)
	}
}

// Damage reads copies of each sample with one to three other bytes.
func Damage(t *testing.T, samples [][]byte, copies int, read func(*testing.T, []byte)) {
	t.Helper()
	r := rand.New(rand.NewPCG(5, 5))
	for _, good := range samples {
		for range copies {
			bad := bytes.Clone(good)
			for range 1 + r.IntN(3) {
				bad[r.IntN(len(bad))] = byte(r.Uint32())
			}
			read(t, bad)
		}
	}
}
