package source

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// plainRecords are CSV records that have no quotes and the right number of values, and wait to be split. They are split
// column by column: the searches in different records then overlap in the processor, and only one column is written at a time.
type plainRecords struct {
	text []byte // with a delimiter behind each record
	next []int  // where each record's next value begins
}

// plainBytes is how much text is split at a time. It stays in the first-level cache. Longer records are left out,
// because every column needs room for all of the text.
const plainBytes = 12 << 10

func (p *plainRecords) reset() { p.text, p.next = p.text[:0], p.next[:0] }

func (p *plainRecords) add(record []byte, delim byte) (full bool) {
	p.next = append(p.next, len(p.text))
	p.text = append(append(p.text, record...), delim)
	return len(p.text) >= plainBytes
}

// split moves the values of all records to their columns.
func (p *plainRecords) split(columns []texts, d *csvDialect) {
	if len(p.next) == 0 {
		return
	}
	p.text = binary.LittleEndian.AppendUint64(p.text, 0) // so that a whole word can be read at every value
	for _, slot := range d.slots {
		if slot >= 0 {
			p.cut(&columns[slot], d.syn.delim)
			continue
		}
		for r, at := range p.next {
			p.next[r] += bytes.IndexByte(p.text[at:], d.syn.delim) + 1
		}
	}
	p.reset()
}

// doubled is slices.Grow, but leaves less garbage: that grows a large slice by only a quarter at a time.
func doubled[T any](s []T, more int) []T {
	if len(s)+more <= cap(s) {
		return s
	}
	return append(make([]T, 0, max(len(s)+more, 2*cap(s))), s...)
}

// cut moves the next value of every record to a column. It searches and copies eight bytes at a time, because for most
// values a call would take longer than its work.
func (p *plainRecords) cut(to *texts, delim byte) {
	const ones = 0x0101010101010101
	text, next, delims := p.text, p.next, ones*uint64(delim)
	end, rows := len(to.data), len(to.offsets)
	to.offsets = doubled(to.offsets, len(next))[:rows+len(next)]
	data, offsets := doubled(to.data, len(text)), to.offsets[rows:][:len(next)]
	for r, at := range next {
		for size := 8; size == 8; at, end = at+size, end+size {
			word := binary.LittleEndian.Uint64(text[at : at+8 : at+8])
			binary.LittleEndian.PutUint64(data[end:end+8:end+8], word)
			x := word ^ delims
			size = bits.TrailingZeros64((x-ones)&^x&(0x80*ones)) >> 3
		}
		next[r], offsets[r] = at+1, int32(end)
	}
	to.data = data[:end]
}
