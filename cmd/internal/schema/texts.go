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
	hash  uint32
	after int32 // the code plus 1, and 0 in a free slot
}

// textSeed decides only where the slots lie, and not the codes.
var textSeed = maphash.MakeSeed()

func hashOfText(text string) uint32 { return uint32(maphash.String(textSeed, text)) }

// slot returns that of a text, which is free if the text is new.
func (m *textCodes) slot(text string, hash uint32) *textSlot {
	for at := int(hash); ; at++ {
		s := &m.slots[at&(len(m.slots)-1)]
		if s.after == 0 || s.hash == hash && m.distinct[s.after-1] == text {
			return s
		}
	}
}

// codeOf returns the code of a text, or -1.
func (m *textCodes) codeOf(text string) int32 {
	if len(m.slots) == 0 {
		return -1
	}
	return m.slot(text, hashOfText(text)).after - 1
}

// add returns the code of a text, and gives a new text the next one.
func (m *textCodes) add(text string) int32 {
	if 2*len(m.distinct) >= len(m.slots) {
		m.grow()
	}
	hash := hashOfText(text)
	s := m.slot(text, hash)
	if s.after == 0 {
		m.distinct = append(m.distinct, text)
		*s = textSlot{hash, int32(len(m.distinct))}
	}
	return s.after - 1
}

func (m *textCodes) grow() {
	old := m.slots
	m.slots = make([]textSlot, max(64, 4*len(old)))
	m.distinct = slices.Grow(m.distinct, len(m.slots)/2-len(m.distinct))
	for _, s := range old {
		if s.after > 0 {
			*m.slot(m.distinct[s.after-1], s.hash) = s
		}
	}
}
