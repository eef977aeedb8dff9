package schema

import (
	"hash/maphash"
	"slices"
)

// textCodes numbers texts in the order in which they come. A map would take several times the memory, and hash every text anew
// when it grows.
type textCodes struct {
	// distinct has the text of each code.
	distinct []string
	slots    []textSlot // at most half full
}

type textSlot struct {
	word  uint64
	after int32 // the code plus 1, and 0 in a free slot
}

// textSeed decides only where the slots lie, and not the codes.
var textSeed = maphash.MakeSeed()

// shortText is the length up to which no two texts have the same word.
const shortText = 7

// wordOf returns the bytes of a short text behind a 1. For any other text it returns a hash, whose highest bit is set.
func wordOf(text string) uint64 {
	if len(text) > shortText {
		return maphash.String(textSeed, text) | 1<<63
	}
	word := uint64(1)
	for _, b := range []byte(text) {
		word = word<<8 | uint64(b)
	}
	return word
}

// slot returns the slot of a text, which is free if the text is new.
func (m *textCodes) slot(text string, word uint64) *textSlot {
	for at := int(word * 0x9e3779b97f4a7c15 >> 40); ; at++ {
		s := &m.slots[at&(len(m.slots)-1)]
		if s.after == 0 || s.word == word && (len(text) <= shortText || m.distinct[s.after-1] == text) {
			return s
		}
	}
}

// codeOf returns the code of a text, or -1.
func (m *textCodes) codeOf(text string) int32 {
	if len(m.slots) == 0 {
		return -1
	}
	return m.slot(text, wordOf(text)).after - 1
}

// add returns the code of a text, and gives a new text the next one.
func (m *textCodes) add(text string) int32 {
	if 2*len(m.distinct) >= len(m.slots) {
		m.grow()
	}
	word := wordOf(text)
	s := m.slot(text, word)
	if s.after == 0 {
		m.distinct = append(m.distinct, text)
		*s = textSlot{word, int32(len(m.distinct))}
	}
	return s.after - 1
}

func (m *textCodes) grow() {
	old := m.slots
	m.slots = make([]textSlot, max(64, 4*len(old)))
	m.distinct = slices.Grow(m.distinct, len(m.slots)/2-len(m.distinct))
	for _, s := range old {
		if s.after > 0 {
			*m.slot(m.distinct[s.after-1], s.word) = s
		}
	}
}
