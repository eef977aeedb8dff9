package wire

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/shard"
)

// mostlyZero returns a push in which every so many rows have a gradient. Some of those are -0, and some vanish in bfloat16.
// The other numbers are zero, or else the filler.
func mostlyZero(filler float32, rows, width, every int) *PushBuilder {
	keys, counts, grads := make([]shard.Key, rows), make([]uint32, rows), slices.Repeat([]float32{filler}, rows*width)
	for i := range keys {
		keys[i] = shard.Key(i)
		counts[i] = uint32(i % 3)
		if i%every == every-1 {
			grads[i*width+i%width] = []float32{float32(i), float32(math.Copysign(0, -1)), 1e-45}[i/every%3]
		}
	}
	b := NewPush(PushID{Factor: 1})
	b.Rows(0, width, keys, counts, grads)
	b.Rows(1, width, keys, counts, grads)
	b.Dense(0, []float32{1, 2, 3})
	return b
}

// withAllZeros returns the chunks of mostlyZero with no gradient left out, as stored logs have them.
func withAllZeros(rows, width, every int) (chunks [][]byte) {
	const filler = -0.1234567
	for _, chunk := range mostlyZero(filler, rows, width, every).Chunks() {
		chunks = append(chunks, resealed(chunk, KindPush, func(b []byte) {
			copy(b, bytes.ReplaceAll(b, Bytes([]float32{filler}), make([]byte, 4)))
		}))
	}
	return chunks
}

func parsed(t rapid.TB, cmd []byte) *Push {
	var p Push
	if err := ParsePush(cmd, &p); err != nil {
		t.Fatal(err)
	}
	return &p
}

func sameRows(a, b RowSection) bool {
	return slices.Equal(a.Keys, b.Keys) && slices.Equal(a.Counts, b.Counts) && bytes.Equal(Bytes(a.Grads), Bytes(b.Grads))
}

func TestSparsePushHasTheSameGradients(t *testing.T) {
	t.Parallel()
	all := func(uint16) bool { return true }
	rapid.Check(t, func(t *rapid.T) {
		rows, width := rapid.SampledFrom([]int{1, 2, 63, 64, 65, 5000}).Draw(t, "rows"), rapid.IntRange(1, 17).Draw(t, "width")
		every := rapid.SampledFrom([]int{1, 2, 5, 10_000}).Draw(t, "every")
		whole, sparse := withAllZeros(rows, width, every), mostlyZero(0, rows, width, every).Chunks()
		if len(sparse) != len(whole) {
			t.Fatalf("%d chunks, want %d", len(sparse), len(whole))
		}
		for i := range whole {
			want, got := parsed(t, whole[i]), parsed(t, sparse[i])
			if len(sparse[i]) > len(whole[i]) || !slices.EqualFunc(got.Rows, want.Rows, sameRows) {
				t.Fatalf("chunk %d differs, or has %d bytes instead of %d", i, len(sparse[i]), len(whole[i]))
			}
			rounded := got.Rounded(all)
			compact := Push{Compact: true}
			if err := ParsePush(sparse[i], &compact); err != nil || !bytes.Equal(compact.Rounded(all), rounded) {
				t.Fatalf("chunk %d differs if its zeros stay out: %v", i, err)
			}
			again := parsed(t, rounded)
			if !slices.EqualFunc(again.Rows, parsed(t, want.Rounded(all)).Rows, sameRows) || !bytes.Equal(again.Rounded(all), rounded) {
				t.Fatalf("chunk %d differs once it is rounded, or twice", i)
			}
		}
	})
	if n := len(mostlyZero(0, 1000, 17, 10_000).Chunks()[0]); n > 2*1000*13 {
		t.Errorf("2,000 keys without gradients take %d bytes", n)
	}
}

// shortReply returns a request for a table with three rows, of which the second is absent, and for a table and a tensor
// that are not packed. It also returns the answer and its values.
func shortReply() (r *PullRequest, reply []byte, want []float32) {
	r = &PullRequest{Dense: []uint16{0}, Tables: []TableKeys{
		{Table: 0, Keys: []shard.Key{1, 2, 3}, Packing: Packing{Precision: embedding.F32, Width: 3}},
		{Table: 1, Keys: []shard.Key{4}},
	}}
	nan := float32(math.NaN())
	want = []float32{1, 2, 3, nan, nan, nan, 4, 5, 6, 7, 8, 9}
	buf, values := NewPullReply(nil, 0, len(want))
	copy(values, want)
	return r, FinishPullReply(buf, r), want
}

func TestKeyWithoutARowIsAnsweredWithOneNumber(t *testing.T) {
	t.Parallel()
	r, reply, want := shortReply()
	var seen PullRequest
	if err := ParsePullRequest(r.Append(nil), &seen); err != nil || seen.Tables[0].Packing != r.Tables[0].Packing {
		t.Fatalf("the server sees %+v: %v", seen.Tables, err)
	}
	got := make([]float32, len(want))
	if _, err := ReadPullReply(reply, r, [][]float32{got[:9], got[9:11], got[11:]}); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(Bytes(got), Bytes(want)) || len(reply) != replyHeaderSize+4*(len(want)-2) {
		t.Errorf("read %v from %d bytes", got, len(reply))
	}
}

func FuzzPackedReply(f *testing.F) {
	r, reply, want := shortReply()
	f.Add(reply[replyHeaderSize:])
	f.Add(reply[replyHeaderSize : replyHeaderSize+14])
	f.Fuzz(func(t *testing.T, b []byte) {
		got := make([]float32, len(want))
		if err := r.unpack(b, uint32(len(b)), checksum(b), [][]float32{got[:9], got[9:11], got[11:]}); err != nil && !errors.Is(err, ErrCorrupt) {
			t.Fatalf("undeclared error %v", err)
		}
	})
}
