package dataset

import (
	"cmp"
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

func covered(k shard.Key, level int) bool { return uint64(k)&(1<<level-1) == 0 }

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
		s.rebuild(max(64, 2*len(s.slots)))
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

// addAll adds keys, most of which are there already. Their first slots are read side by side, not one after the other.
func (s *keySample) addAll(keys []shard.Key) {
	var left [256]shard.Key
	for some := range slices.Chunk(keys, len(left)) {
		if len(s.slots) == 0 {
			s.rebuild(64)
		}
		n, slots := 0, s.slots
		for _, k := range some {
			if !s.covers(k) {
				continue
			}
			left[n] = k
			if slots[int(uint64(k)>>32)&(len(slots)-1)] != max(k, 1) { // compiled without a branch
				n++
			}
		}
		for _, k := range left[:n] {
			s.add(k)
		}
	}
}

// find returns the slot of a key, which may be free. The high bits choose it: the low ones
// are all 0 in a large sample.
func (s *keySample) find(k shard.Key) int {
	k = max(k, 1)
	for i := int(uint64(k)>>32) & (len(s.slots) - 1); ; i = (i + 1) & (len(s.slots) - 1) {
		if s.slots[i] == 0 || s.slots[i] == k {
			return i
		}
	}
}

// rebuild moves the keys that the sample covers to a new table.
func (s *keySample) rebuild(slots int) {
	old := s.slots
	s.slots, s.size = make([]shard.Key, slots), 0
	clear(s.slots) // a new page that is read before it is written takes two page faults
	for _, k := range old {
		if k != 0 && s.covers(k) {
			s.slots[s.find(k)] = k
			s.size++
		}
	}
}

func (s *keySample) has(k shard.Key) bool { return s.size > 0 && s.slots[s.find(k)] != 0 }

// keys returns those that the sample has.
func (s *keySample) keys() []shard.Key {
	return slices.DeleteFunc(slices.Clone(s.slots), func(k shard.Key) bool { return k == 0 })
}

// distinct estimates the number of different keys, to about one per cent; exact
// says that it is the number.
func (s *keySample) distinct() (n int64, exact bool) {
	return int64(s.size) << s.level, s.level == 0
}
