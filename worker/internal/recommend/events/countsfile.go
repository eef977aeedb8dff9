package events

import (
	"encoding/binary"
	"io"
	"iter"
	"math"
	"slices"
	"unsafe"
)

// Counted has the items of the log and of the catalog, on their way to a file.
type Counted struct {
	Actions []string
	Items   []Item
	// Span is that of the counted events. It is nil in counts without a Trend.
	Span *Span
}

// Item is what the log says of one.
type Item struct {
	ID string
	Popularity
	// Neighbors are chosen shortly before or after it, and Companions at the same time.
	Neighbors, Companions []Neighbor
}

// Popularity has the counts of an item.
type Popularity struct {
	// Total counts its choices. In Recent they fade with time, and in Latest faster.
	Total, Recent, Latest float32
	// Trend counts its users, with each of the HalfLives. In all fading counts, no user weighs more than the next one.
	Trend [len(HalfLives)]float32
}

// Neighbor is an item with its share of what is chosen near another one.
type Neighbor struct {
	Item  int32
	Share float32
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendCount(b []byte, x float32) []byte {
	return binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
}

func appendNeighbors(b []byte, all []Neighbor) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, n := range all {
		b = appendCount(binary.AppendUvarint(b, uint64(n.Item)), n.Share)
	}
	return b
}

// Write writes a counts file, which ParseCounts reads.
func (c *Counted) Write(w io.Writer) error {
	b := binary.AppendUvarint(nil, uint64(len(c.Actions)))
	for _, action := range c.Actions {
		b = appendText(b, action)
	}
	_, err := w.Write(binary.AppendUvarint(b, uint64(len(c.Items))))
	for i := 0; i < len(c.Items) && err == nil; i++ {
		item := &c.Items[i]
		b = appendCount(appendCount(appendCount(appendText(b[:0], item.ID), item.Total), item.Recent), item.Latest)
		b = appendNeighbors(b, item.Neighbors)
		_, err = w.Write(b)
	}
	if err != nil || c.Span == nil {
		return err
	}
	err = binary.Write(w, binary.LittleEndian, c.Span)
	for i := 0; i < len(c.Items) && err == nil; i++ {
		b = b[:0]
		for _, users := range c.Items[i].Trend {
			b = appendCount(b, users)
		}
		_, err = w.Write(b)
	}
	hasBaskets := slices.ContainsFunc(c.Items, func(item Item) bool { return len(item.Companions) > 0 })
	for i := 0; i < len(c.Items) && hasBaskets && err == nil; i++ {
		b = appendNeighbors(b[:0], c.Items[i].Companions)
		_, err = w.Write(b)
	}
	return err
}

// Counts is a file of Counted. It stays encoded, which takes the least memory and gives the garbage collector nothing to scan.
// Items are known by their numbers, from 0 on.
type Counts struct {
	Actions []string
	Span    *Span

	// file was checked when it was parsed. starts says where each item begins, and trends is the part that follows them.
	file, trends []byte
	starts       []int
	// companions says where those of each item begin. It is empty for a log without baskets.
	companions []int
}

// The sizes of one count, of those that follow an id, and of an item's Trend.
const countBytes, ownBytes, trendBytes = 4, 3 * countBytes, len(HalfLives) * countBytes

// ParseCounts checks the bytes of a counts file, and keeps them.
func ParseCounts(file []byte) (*Counts, error) {
	d := decoder{rest: file}
	c := &Counts{Actions: make([]string, d.length()), file: file}
	for i := range c.Actions {
		c.Actions[i] = string(d.bytes(d.length()))
	}
	c.starts = make([]int, d.length())
	for i := range c.starts {
		c.starts[i] = len(file) - len(d.rest)
		d.bytes(d.length())
		d.skipCounts(ownBytes / countBytes)
		d.skipNeighbors(d.length(), c.Len())
	}
	if len(d.rest) == 0 {
		return c, d.err
	}
	c.Span = &Span{int64(binary.LittleEndian.Uint64(d.bytes(8))), int64(binary.LittleEndian.Uint64(d.bytes(8)))}
	c.trends = d.rest
	d.skipCounts(c.Len() * len(HalfLives))
	if len(d.rest) > 0 {
		c.companions = make([]int, c.Len())
	}
	for i := range c.companions {
		c.companions[i] = len(file) - len(d.rest)
		d.skipNeighbors(d.length(), c.Len())
	}
	return c, d.err
}

func countAt(b []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b)) }

// sound reports whether a number can be a count.
func sound(x float32) bool { return x >= 0 && x < 1e20 }

func (d *decoder) skipCounts(n int) {
	for ; n > 0 && d.err == nil; n-- {
		if !sound(countAt(d.bytes(countBytes))) {
			d.fail()
		}
	}
}

// skipNeighbors checks those of an item. They are most of a file, so it keeps its place in a variable.
func (d *decoder) skipNeighbors(n, items int) {
	rest := d.rest
	for range n {
		var item uint64
		var size int
		if len(rest) >= 3 && rest[0]&rest[1]&^rest[2] >= 0x80 { // as nearly all numbers of a large catalog are
			item = uint64(rest[0]&0x7f) | uint64(rest[1]&0x7f)<<7 | uint64(rest[2])<<14
			size = 3
		} else {
			item, size = binary.Uvarint(rest)
		}
		if size <= 0 || item >= uint64(items) || len(rest) < size+countBytes || !sound(countAt(rest[size:])) {
			d.fail()
			return
		}
		rest = rest[size+countBytes:]
	}
	d.rest = rest
}

// Len is the number of items.
func (c *Counts) Len() int { return len(c.starts) }

// entry returns an item's id, and the file behind it.
func (c *Counts) entry(item int32) (id, rest []byte) {
	rest = c.file[c.starts[item]:]
	length, size := binary.Uvarint(rest)
	return rest[size:][:length], rest[size:][length:]
}

// ID returns that of an item. It shares the memory of the file.
func (c *Counts) ID(item int32) string {
	id, _ := c.entry(item)
	return unsafe.String(unsafe.SliceData(id), len(id))
}

// Popularity returns that of an item.
func (c *Counts) Popularity(item int32) Popularity {
	_, own := c.entry(item)
	p := Popularity{Total: countAt(own), Recent: countAt(own[countBytes:]), Latest: countAt(own[2*countBytes:])}
	for k := 0; k < len(p.Trend) && c.Span != nil; k++ {
		p.Trend[k] = c.Trend(item, k)
	}
	return p
}

// Trend returns one of an item's, from counts that have a Span.
func (c *Counts) Trend(item int32, halfLife int) float32 {
	return countAt(c.trends[int(item)*trendBytes+halfLife*countBytes:])
}

// Neighbors returns those of an item. One that is newer than the counts has none.
func (c *Counts) Neighbors(item int32) iter.Seq[Neighbor] {
	return func(yield func(Neighbor) bool) {
		if int(item) < c.Len() {
			_, rest := c.entry(item)
			eachNeighbor(rest[ownBytes:], yield)
		}
	}
}

// Companions returns those of an item. One that is newer than the counts has none.
func (c *Counts) Companions(item int32) iter.Seq[Neighbor] {
	return func(yield func(Neighbor) bool) {
		if int(item) < len(c.companions) {
			eachNeighbor(c.file[c.companions[item]:], yield)
		}
	}
}

// eachNeighbor decodes a list that skipNeighbors has checked.
func eachNeighbor(list []byte, yield func(Neighbor) bool) {
	n, size := binary.Uvarint(list)
	list = list[size:]
	for range n {
		other, size := binary.Uvarint(list)
		if !yield(Neighbor{int32(other), countAt(list[size:])}) {
			return
		}
		list = list[size+countBytes:]
	}
}
