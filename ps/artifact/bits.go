package artifact

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Streams of bits, the lowest bit of each byte first.

// bitsAtOnce is the most that one call reads or writes.
const bitsAtOnce = 56

type bitWriter struct {
	bytes []byte
	n     uint64 // bits so far
}

func (w *bitWriter) write(v uint64, width int) {
	at, used := w.n/8, w.n%8
	if v = v & (1<<width - 1) << used; used > 0 {
		v |= uint64(w.bytes[at])
	}
	w.n += uint64(width)
	w.bytes = binary.LittleEndian.AppendUint64(w.bytes[:at], v)[:(w.n+7)/8]
}

// rice writes a Rice code: v>>low as so many zeros and a one, and then the low bits.
func (w *bitWriter) rice(v uint64, low int) {
	for range v >> low {
		w.write(0, 1)
	}
	w.write(v<<1|1, low+1)
}

func (w *bitWriter) numbers(v ...float32) {
	for _, x := range v {
		w.write(uint64(math.Float32bits(x)>>16), 16)
	}
}

// bitReader reads zeros beyond the end, so that a caller needs to check for that only once.
type bitReader struct {
	bytes []byte
	at    uint64
}

func (r *bitReader) overrun() bool { return r.at > 8*uint64(len(r.bytes)) }

// peek has the next bitsAtOnce bits, and perhaps more.
func (r *bitReader) peek() uint64 {
	at, size := r.at/8, uint64(len(r.bytes))
	if at+8 <= size {
		return binary.LittleEndian.Uint64(r.bytes[at:]) >> (r.at % 8)
	}
	var last [8]byte
	copy(last[:], r.bytes[min(at, size):])
	return binary.LittleEndian.Uint64(last[:]) >> (r.at % 8)
}

func (r *bitReader) read(width int) uint64 {
	v := r.peek() & (1<<width - 1)
	r.at += uint64(width)
	return v
}

// twoRices reads two Rice codes, mostly with one load: a lookup spends its time here.
func (r *bitReader) twoRices(lowA, lowB int) (a, b uint64) {
	v := r.peek()
	highA := bits.TrailingZeros64(v)
	a = v >> ((highA + 1) & 63)
	b = a >> (lowA & 63)
	highB := bits.TrailingZeros64(b)
	n := highA + lowA + highB + lowB + 2
	if n > bitsAtOnce {
		return r.rice(lowA), r.rice(lowB)
	}
	r.at += uint64(n)
	return joined(highA, a, lowA), joined(highB, b>>((highB+1)&63), lowB)
}

// joined puts a number in front of the low bits of another. The masks spare the shifts a check.
func joined(high int, rest uint64, low int) uint64 {
	return uint64(high)<<(low&63) | rest&(1<<(low&63)-1)
}

func (r *bitReader) rice(low int) uint64 {
	var high uint64
	for r.read(1) == 0 && !r.overrun() {
		high++
	}
	return high<<low | r.read(low)
}

func (r *bitReader) number() float32 { return math.Float32frombits(uint32(r.read(16)) << 16) }

func (r *bitReader) numbers(n int) (v []float32) {
	for len(v) < n && !r.overrun() {
		v = append(v, r.number())
	}
	return v
}
