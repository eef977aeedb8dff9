package table

import (
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// With Schema.State, the weights and slots of a row are stored in 16 or 8 bits, and the words behind them as they are. An
// update unpacks the row, computes in float32 and packs it again. It rounds up or down by a draw that follows from the key and the
// step, so that changes below the last bit are kept on average. A number that the format has stays as it is.

// The values of Schema.State.
const (
	// BF16 stores the upper half of every float32.
	BF16 = "bf16"
	// Int8 stores embeddings and their first moments as bytes that share a power of two. Everything else is BF16:
	// a second moment that was rounded to zero would blow up the next step.
	Int8 = "int8"
)

// run is a stretch of a row's numbers in one format.
type run struct {
	n    int
	int8 bool
}

func (r run) bytes() int {
	if r.int8 {
		return 1 + r.n
	}
	return 2 * r.n
}

// int8Width is the narrowest column that bytes with a shared exponent pay for.
const int8Width = 3

// packing returns the runs of a row, weights first, and the words that they take.
func (t *Table) packing() (runs []run, words int) {
	var slots []run
	for i, c := range t.columns {
		weights, first := run{c.width, t.schema.State == Int8 && c.width >= int8Width}, run{}
		if t.schema.Columns[i].Optimizer.WithDefaults().HasMoments() {
			first = weights
		}
		runs, slots = append(runs, weights), append(slots, first, run{n: c.slotsWidth - first.n})
	}
	runs = append(runs, slots...)
	for _, r := range runs {
		words += r.bytes()
	}
	return runs, (words + 3) / 4
}

// Whole returns a stored row with all its numbers in float32. Unless the table has a State, that is the row itself.
func (t *Table) Whole(stored []float32) []float32 {
	if t.runs == nil {
		return stored
	}
	return t.unpack(make([]float32, t.wholeFloats), stored)
}

// Unpack is Whole into dst, which may also have room for the weights alone.
func (t *Table) Unpack(dst, stored []float32) {
	if t.runs == nil {
		copy(dst, stored)
	} else {
		t.unpack(dst, stored)
	}
}

// open is Whole for a row that is about to change. store must follow before the next one is opened.
func (t *Table) open(mem unsafe.Pointer) []float32 {
	if t.runs == nil {
		return t.floats(mem)
	}
	return t.unpack(t.opened, t.floats(mem))
}

// store writes back the row that open has returned, and adds it to the hash.
func (t *Table) store(k shard.Key, mem unsafe.Pointer, step uint64) {
	addTerm(&t.hash, t.storeFrom(t.opened, k, mem, step))
}

// storeFrom is store for a row that was unpacked elsewhere. It returns the hash to add.
func (t *Table) storeFrom(opened []float32, k shard.Key, mem unsafe.Pointer, step uint64) xxh3.Uint128 {
	if t.runs != nil {
		t.pack(t.floats(mem), opened, random.Stream(t.seed, random.Rounding, step, uint64(t.schema.ID), uint64(k)))
	}
	return t.termOf(k, mem)
}

// word returns a word behind the slots, by its place in a whole row. The row may be whole or stored.
func (t *Table) word(row []float32, at int) *float32 { return &row[len(row)-t.wholeFloats+at] }

// unpack fills dst, which is a whole row or only its weights.
func (t *Table) unpack(dst, stored []float32) []float32 {
	if len(dst) == t.wholeFloats {
		if done := unpackVector(&dst[0], &stored[:t.rowFloats][0], t.runs); done > 0 {
			copy(dst[done:], stored[len(stored)-len(dst)+done:])
			return dst
		}
	}
	rest, src := dst, wire.Bytes(stored)
	for _, r := range t.runs {
		if len(rest) == 0 {
			return dst
		}
		if to := rest[:r.n]; r.int8 {
			unit := unitOf(src[0])
			for i, code := range src[1 : 1+len(to)] {
				to[i] = float32(int8(code)) * unit
			}
		} else {
			for i := range to {
				to[i] = math.Float32frombits(uint32(binary.LittleEndian.Uint16(src[2*i:])) << 16)
			}
		}
		rest, src = rest[r.n:], src[r.bytes():]
	}
	copy(rest, stored[len(stored)-len(rest):])
	return dst
}

// draws hands out a stream of random bits, 16 at a time.
type draws struct{ stream, word, n uint64 }

func (d *draws) next() uint32 {
	if d.word >>= 16; d.n%4 == 0 {
		d.word = random.Word(d.stream, d.n)
	}
	d.n++
	return uint32(uint16(d.word))
}

// vectorFloats is for how many numbers the frames of the vector code have draws.
const vectorFloats = 512

// pack is the inverse of unpack for a whole row.
func (t *Table) pack(stored, row []float32, stream uint64) {
	if len(row) <= vectorFloats {
		done := packVector(&stored[:t.rowFloats][0], &row[:t.wholeFloats][0], t.runs, stream, len(row))
		if done > 0 {
			copy(stored[len(stored)-len(row)+done:], row[done:])
			return
		}
	}
	dst, d := wire.Bytes(stored), draws{stream: stream}
	for _, r := range t.runs {
		if r.int8 {
			packInt8(dst, row[:r.n], &d)
		} else {
			for i, v := range row[:r.n] { // an infinity and the canonical NaN have no low bits to carry
				binary.LittleEndian.PutUint16(dst[2*i:], uint16((math.Float32bits(v)+d.next())>>16))
			}
		}
		row, dst = row[r.n:], dst[r.bytes():]
	}
	copy(stored[len(stored)-len(row):], row)
}

// The bounds of the shared exponent. The last stands for numbers that are not finite, which read as infinite and so stay visible.
const leastExponent, notFinite = 17, 255

func unitOf(exponent byte) float32 { return math.Float32frombits(uint32(exponent) << 23) }

// packInt8 writes the least power of two of which 127 reach all values, and their multiples of it.
func packInt8(dst []byte, values []float32, d *draws) {
	var most uint32
	for _, v := range values {
		most = max(most, math.Float32bits(v)&^(1<<31))
	}
	codes := dst[1 : 1+len(values)]
	if most>>23 == notFinite {
		dst[0] = notFinite
		for i := range codes {
			codes[i] = 1
		}
		return
	}
	// Above 127/64 times a power of two, the addition carries into the exponent.
	exponent := max(int((most+1<<17-1)>>23)-6, leastExponent)
	dst[0] = byte(exponent)
	toFixed := unitOf(byte(2*127 + 16 - exponent)) // leaves 16 bits behind the point
	for i, v := range values {
		codes[i] = byte((int32(v*toFixed) + int32(d.next())) >> 16)
	}
}
