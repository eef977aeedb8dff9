package dataset

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// sampledMax bounds the keys of a keySample.
const sampledMax = 1 << 16

// keySample remembers different keys in bounded memory: those whose level lowest bits
// are 0. Keys are hashes, so that is a fair sample. What it holds does not depend on
// the order in which keys came.
type keySample struct {
	// slots is a hash table of size keys, about half full at most; 0 is a free one, and the key 0
	// is taken for 1. Their number is a power of two.
	slots []shard.Key
	size  int
	level int
	// limit bounds size; 0 is sampledMax.
	limit int
}

// covers reports whether the sample remembers keys like k.
func (s *keySample) covers(k shard.Key) bool { return covered(k, s.level) }

func covered(k shard.Key, level int) bool { return uint64(k)&(1<<(level&63)-1) == 0 }

// raise forgets the keys that a sample of a level has not.
func (s *keySample) raise(level int) {
	if level > s.level {
		s.level = level
		s.rebuild(len(s.slots))
	}
}

func (s *keySample) add(k shard.Key) {
	if !s.covers(k) {
		return
	}
	if 2*s.size > len(s.slots) || len(s.slots) == 0 { // so a full sample thins out before it doubles
		s.rebuild(s.grownSlots())
	}
	at := s.find(k)
	if s.slots[at] != 0 {
		return
	}
	s.slots[at] = max(k, 1)
	for s.size++; s.size > cmp.Or(s.limit, sampledMax); {
		s.raise(s.level + 1)
	}
}

// grownSlots returns the size of the next table. Few large steps move fewer keys, and the last one ends at the size of a full sample.
func (s *keySample) grownSlots() int {
	full := 2 << bits.Len(uint(cmp.Or(s.limit, sampledMax)-1))
	return min(max(64, 8*len(s.slots)), full)
}

// addAll adds keys, most of which are there already. Their first slots are read side by side, not one after the other.
func (s *keySample) addAll(keys []shard.Key) {
	if len(s.slots) == 0 {
		s.rebuild(s.grownSlots())
	}
	var left, found [256]shard.Key
	for some := range slices.Chunk(keys, len(left)) {
		some = keepCovered(left[:], some, s.level)
		for i, k := range some {
			found[i] = s.slots[s.home(k)]
		}
		n := 0
		for i, k := range some {
			if some[n] = k; found[i] != max(k, 1) { // compiled without a branch
				n++
			}
		}
		for _, k := range some[:n] {
			s.add(k)
		}
	}
}

// keepCovered copies the keys that a sample of a level has to some room, and returns them.
func keepCovered(room, keys []shard.Key, level int) []shard.Key {
	n := 0
	for _, k := range keys {
		if room[n] = k; covered(k, level) { // compiled without a branch
			n++
		}
	}
	return room[:n]
}

// home returns the first slot in which a key may be. The high bits choose it: the low ones are all 0 in a large sample.
func (s *keySample) home(k shard.Key) int { return int(uint64(k)>>32) & (len(s.slots) - 1) }

// find returns the slot of a key, which may be free.
func (s *keySample) find(k shard.Key) int {
	k = max(k, 1)
	for i := s.home(k); ; i = (i + 1) & (len(s.slots) - 1) {
		if s.slots[i] == 0 || s.slots[i] == k {
			return i
		}
	}
}

// rebuild enters the keys that the sample covers anew, in a table of so many slots.
func (s *keySample) rebuild(slots int) {
	kept := keepCovered(s.slots, withoutFree(s.slots), s.level)
	if slots == len(s.slots) {
		kept = slices.Clone(kept)
	} else {
		s.slots = make([]shard.Key, slots)
	}
	clear(s.slots) // also a new page, which takes two page faults if it is read before it is written
	for _, k := range kept {
		s.slots[s.find(k)] = k
	}
	s.size = len(kept)
}

// withoutFree moves the keys of some slots to their start, and returns them.
func withoutFree(slots []shard.Key) []shard.Key {
	n := 0
	for _, k := range slots {
		if slots[n] = k; k != 0 { // compiled without a branch
			n++
		}
	}
	return slots[:n]
}

// compare counts the occurrences of the values that the sample covers, and of those among them that it does not have.
func (s *keySample) compare(values unitValues) (of, lack int64) {
	for i, k := range values.keys {
		if times := int64(values.times[i]); s.covers(k) {
			if of += times; !s.has(k) {
				lack += times
			}
		}
	}
	return of, lack
}

func (s *keySample) has(k shard.Key) bool { return s.size > 0 && s.slots[s.find(k)] != 0 }

// keys returns those that the sample has.
func (s *keySample) keys() []shard.Key {
	return withoutFree(slices.Clone(s.slots))
}

// distinct estimates the number of different keys, to about one per cent; exact
// says that it is the number.
func (s *keySample) distinct() (n int64, exact bool) {
	return int64(s.size) << s.level, s.level == 0
}
