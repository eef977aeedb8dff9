package fsm

import (
	"bytes"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// The sum of two pushes has the bytes of the push of a worker that had all the lanes.
func TestAddedPushesAreThoseOfOneWorker(t *testing.T) {
	t.Parallel()
	for _, schema := range []Schema{example(8, 0), big(example(4, 0))} {
		for step := uint64(1); step <= 7; step++ { // some have lanes without samples
			for n := 1; n < schema.Lanes; n *= 2 {
				for first := 0; first < schema.Lanes; first += 2 * n {
					lower, upper := summed(schema, step, first, n), summed(schema, step, first+n, n)
					before := slices.Concat(slices.Concat(lower...), slices.Concat(upper...))
					sum, err := addPushes(lower, upper)
					if err != nil {
						t.Fatalf("step %d, %d lanes from %d on: %v", step, 2*n, first, err)
					}
					if !slices.EqualFunc(sum, summed(schema, step, first, 2*n), bytes.Equal) {
						t.Errorf("step %d, %d lanes from %d on: not what a worker would push", step, 2*n, first)
					}
					if !bytes.Equal(before, slices.Concat(slices.Concat(lower...), slices.Concat(upper...))) {
						t.Fatal("the pushes were changed")
					}
				}
			}
		}
	}
}

func TestPushesThatDoNotGoTogetherAreNotAdded(t *testing.T) {
	t.Parallel()
	schema := big(example(8, 0))
	push := func(step uint64, first, n int) [][]byte { return summed(schema, step, first, n) }
	wider, larger := big(example(8, 0)), example(8, 0)
	wider.Tables[1].Columns[0].Width++
	good := push(1, 2, 1)
	for name, c := range map[string]struct{ lower, upper [][]byte }{
		"the wrong way round":  {push(1, 3, 1), push(1, 2, 1)},
		"no branch":            {push(1, 1, 1), push(1, 2, 1)},
		"not neighbours":       {push(1, 0, 1), push(1, 2, 1)},
		"of different numbers": {push(1, 0, 2), push(1, 2, 1)},
		"of different steps":   {push(1, 2, 1), push(4, 3, 1)}, // with equal factors
		"a chunk is missing":   {good[:len(good)-1], push(1, 3, 1)},
		"chunks in no order":   {append([][]byte{good[1], good[0]}, good[2:]...), push(1, 3, 1)},
		"a chunk of another":   {append(push(1, 3, 1)[:1:1], good[1:]...), push(1, 3, 1)},
		"other widths":         {good, summed(wider, 1, 3, 1)},
		"other tensors":        {good, summed(larger, 1, 3, 1)},
		"nothing":              {good, nil},
		"damaged":              {good, [][]byte{good[0][:20]}},
	} {
		if sum, err := addPushes(c.lower, c.upper); err == nil {
			t.Errorf("%s: added to %d chunks", name, len(sum))
		} else if !errors.Is(err, ErrMismatch) && !errors.Is(err, ErrInvalid) && !errors.Is(err, wire.ErrMalformed) && !errors.Is(err, wire.ErrCorrupt) {
			t.Errorf("%s: undeclared error %v", name, err)
		}
	}
}

// FuzzAdd adds any two commands behind sound envelopes: no panic, and what comes out can
// be parsed.
func FuzzAdd(f *testing.F) {
	schema := example(2, 0)
	const body = 16
	for _, step := range []uint64{1, 5} {
		f.Add(whole(schema, step, 0)[0][body:], whole(schema, step, 1)[0][body:])
	}
	f.Fuzz(func(t *testing.T, a, b []byte) {
		a, b = a[:min(len(a), wire.MaxSchema)], b[:min(len(b), wire.MaxSchema)]
		sum, err := addPushes([][]byte{sound(uint8(wire.KindPush), a)}, [][]byte{sound(uint8(wire.KindPush), b)})
		if err != nil {
			return
		}
		if _, err := laneOf(sum); err != nil {
			t.Fatal(err)
		}
	})
}

// A shard takes other bytes for the same lanes as proof of a fault, so the sum of sparse pushes must be cut and packed like a worker's.
func TestAddedSparsePushesAreThoseOfOneWorker(t *testing.T) {
	t.Parallel()
	const rows, width = 9000, 9
	push := func(id wire.PushID, gradient func(row int) float32) [][]byte {
		keys, counts, grads := make([]shard.Key, rows), make([]uint32, rows), make([]float32, rows*width)
		for i := range keys {
			keys[i] = shard.Key(i)
			counts[i] = 1 + uint32(id.More)
			grads[i*width] = gradient(i)
		}
		id.Factor = 1
		b := wire.NewPush(id)
		b.Rows(0, width, keys, counts, grads)
		return b.Chunks()
	}
	lower := func(row int) float32 { return float32(row % 5 / 4) }
	upper := func(row int) float32 { return float32(row % 7 / 6) }
	sum, err := addPushes(push(wire.PushID{}, lower), push(wire.PushID{Lane: 1}, upper))
	if err != nil {
		t.Fatal(err)
	}
	want := push(wire.PushID{More: 1}, func(row int) float32 { return lower(row) + upper(row) })
	if len(want) < 2 || !slices.EqualFunc(sum, want, bytes.Equal) {
		t.Errorf("the sum of %d chunks is not what a worker would push", len(sum))
	}
}

// sparsePush has a part of some keys. Their gradients are often left out, may be -0, and may cancel each other.
func sparsePush(r *rand.Rand, lane int) [][]byte {
	const width = 4
	var keys []shard.Key
	var counts []uint32
	var grads []float32
	for k := 1; k < 20_000; k += 1 + r.IntN(3) {
		row := make([]float32, width)
		if k%3 == 0 || k > 15_000 {
			row[k%width] = []float32{0, float32(math.Copysign(0, -1)), 1, -1, 1e-45, r.Float32()}[r.IntN(6)]
		}
		keys = append(keys, shard.Key(k))
		counts = append(counts, 1)
		grads = append(grads, row...)
	}
	b := wire.NewPush(wire.PushID{Step: 1, Lane: uint16(lane), Factor: 1})
	b.Rows(0, width, keys, counts, grads)
	b.Dense(0, []float32{r.Float32(), 1e8 * r.Float32()})
	return b.Chunks()
}

// addedPlainly adds two pushes of sparsePush with all their zeros, as a worker does.
func addedPlainly(t *testing.T, lower, upper [][]byte) [][]byte {
	rows := map[shard.Key][]float32{}
	counts := map[shard.Key]uint32{}
	var dense []float32
	var p wire.Push
	for _, cmd := range slices.Concat(upper, lower) {
		if err := wire.ParsePush(cmd, &p); err != nil {
			t.Fatal(err)
		}
		for _, s := range p.Rows {
			for i, k := range s.Keys {
				rows[k] = plus(rows[k], s.Grads[i*s.Width:][:s.Width])
				counts[k] += s.Counts[i]
			}
		}
		for _, s := range p.Dense {
			dense = plus(dense, s.Values)
		}
	}
	all := wire.RowSection{Keys: slices.Sorted(maps.Keys(rows))}
	for _, k := range all.Keys {
		all.Counts = append(all.Counts, counts[k])
		all.Grads = append(all.Grads, rows[k]...)
	}
	p.ID.More = 2*p.ID.More + 1
	b := wire.NewPush(p.ID)
	b.Rows(0, len(all.Grads)/len(all.Keys), all.Keys, all.Counts, all.Grads)
	b.Dense(0, dense)
	return b.Chunks()
}

func plus(sum, values []float32) []float32 {
	if sum == nil {
		return slices.Clone(values)
	}
	for i, v := range values {
		sum[i] += v
	}
	return sum
}

func TestSumInOnePassIsThatOfTheTree(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var lanes [][][]byte
	for lane := range 4 {
		lanes = append(lanes, sparsePush(r, lane))
	}
	lower := addedPlainly(t, lanes[0], lanes[1])
	upper := addedPlainly(t, lanes[2], lanes[3])
	whole := addedPlainly(t, lower, upper)
	for _, rounds := range []bool{false, true} {
		schema := example(4, 0)
		schema.RoundRows = rounds
		s := configured(t, schema)
		want := s.Shorten(whole)
		if shorter := len(want[0]) < len(whole[0]); shorter != rounds {
			t.Fatalf("rounding is %t, and the log is shorter: %t", rounds, shorter)
		}
		for _, pushes := range [][][][]byte{lanes, {lower, lanes[2], lanes[3]}, {lanes[0], lanes[1], upper}, {whole}} {
			got, err := s.Sum(func(n int) []byte { return bytes.Repeat([]byte{0xff}, n) }, pushes)
			if err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("rounding %t: %d pushes do not give the bytes of one worker: %v", rounds, len(pushes), err)
			}
		}
	}
}

// addPushes returns the commands of a push with the sum of the gradients of two neighbouring branches of lanes.
func addPushes(lower, upper [][]byte) ([][]byte, error) {
	return sum(func(n int) []byte { return make([]byte, n) }, new(Schema), [][][]byte{lower, upper})
}
