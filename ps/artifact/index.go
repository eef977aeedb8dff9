package artifact

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"

	"github.com/fathom-train/fathom/shard"
)

// The file of a large table has an index, which lies where Arrow's readers do not look: between the end of the record batches and
// the footer. It says where the batches are, and has a checksum for each page. So a reader can verify just what it reads, and
// the time to open a model hardly depends on its size. docs/formats/artifact.md has the layout.

// Index is the place and the checksum of a file's index.
type Index struct {
	Offset int64  `json:"offset"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

const (
	// indexedBytes is the size of the smallest file with an index. Smaller ones are verified at once.
	indexedBytes = 4 << 20
	pageBytes    = 4096
	// indexHead is what precedes the batches in an index, and indexBatch what it has of each.
	indexHead, indexBatch = 16, 24
	// endOfStream stops a reader that takes the file for a stream.
	endOfStream = 0xffffffff
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// indexWriter follows what is written to a table's file.
type indexWriter struct {
	batches []byte
	// sums has the checksum of each page, of which the last has so many bytes.
	sums   []uint32
	filled int
}

func (x *indexWriter) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		if x.filled%pageBytes == 0 {
			x.sums, x.filled = append(x.sums, 0), 0
		}
		n, sum := min(len(rest), pageBytes-x.filled), &x.sums[len(x.sums)-1]
		*sum = crc32.Update(*sum, castagnoli, rest[:n])
		x.filled += n
		rest = rest[n:]
	}
	return len(b), nil
}

// batch notes one that ends at an offset.
func (x *indexWriter) batch(last shard.Key, rows int, end int64) {
	for _, n := range []uint64{uint64(last), uint64(rows), uint64(end)} {
		x.batches = binary.LittleEndian.AppendUint64(x.batches, n)
	}
}

// indexSize is that of the index of so many batches, which end at an offset.
func indexSize(batches, offset int64) int64 {
	return (indexHead + indexBatch*batches + 4*((offset+pageBytes-1)/pageBytes) + 7) &^ 7
}

// writeTo appends the index to the file.
func (x *indexWriter) writeTo(f *counted) (Index, error) {
	batches := int64(len(x.batches) / indexBatch)
	index := Index{Offset: f.n, Bytes: indexSize(batches, f.n)}
	b := binary.LittleEndian.AppendUint64(nil, endOfStream)
	b = binary.LittleEndian.AppendUint64(b, uint64(batches))
	b = append(b, x.batches...)
	for _, sum := range x.sums {
		b = binary.LittleEndian.AppendUint32(b, sum)
	}
	b = append(b, make([]byte, int(index.Bytes)-len(b))...)
	index.SHA256 = fmt.Sprintf("%x", sha256.Sum256(b))
	_, err := f.Write(b)
	return index, err
}

// pages are the checksums of a file that is verified as it is read.
type pages struct {
	name string
	// bytes is how much of the file they cover.
	bytes int64
	sums  []byte
	// checked has a bit for each page of the mapping.
	checked []atomic.Uint32
}

// openIndexed is tableFile.index for a file with an Index. It reads nothing else.
func (t *tableFile) openIndexed(of File, rows int64) (err error) {
	b, err := t.readIndex(of)
	if err != nil {
		return err
	}
	t.makeFormats()
	batches := int64(binary.LittleEndian.Uint64(b[8:]))
	if batches < 0 || batches > of.Index.Bytes || indexSize(batches, of.Index.Offset) != of.Index.Bytes {
		return damaged("its index of %d bytes has %d record batches", len(b), batches)
	}
	var end int64
	for b = b[indexHead:]; batches > 0; batches, b = batches-1, b[indexBatch:] {
		before, n := end, int64(binary.LittleEndian.Uint64(b[8:]))
		if end = int64(binary.LittleEndian.Uint64(b[16:])); n < 1 || n > batchBytes || end > of.Index.Offset {
			return damaged("its index has a record batch of %d rows that ends at byte %d", n, end)
		}
		place := t.placeBefore(end, int(n))
		if end < before || place.offsets[0] < before {
			return damaged("its index has record batches that overlap")
		}
		t.last, t.places = append(t.last, shard.Key(binary.LittleEndian.Uint64(b))), append(t.places, place)
		rows -= n
	}
	if rows != 0 {
		return damaged("its index has %d rows fewer than the manifest says", rows)
	}
	t.pages = &pages{name: of.Name, bytes: of.Index.Offset, sums: b, checked: make([]atomic.Uint32, len(b)/4/32+1)}
	t.mapped, err = mapFile(t.file)
	return err
}

func (t *tableFile) readIndex(of File) ([]byte, error) {
	info, err := t.file.Stat()
	if err != nil {
		return nil, err
	}
	x := of.Index
	if info.Size() != of.Bytes {
		return nil, damaged("it has %d bytes, the manifest says %d", info.Size(), of.Bytes)
	}
	if x.Offset < 0 || x.Bytes < indexHead || x.Bytes > of.Bytes-x.Offset {
		return nil, damaged("the manifest places its index outside the file")
	}
	b := make([]byte, x.Bytes)
	if _, err := t.file.ReadAt(b, x.Offset); err != nil {
		return nil, err
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(b)); got != x.SHA256 {
		return nil, damaged("the SHA-256 of its index is %s, the manifest says %s", got, x.SHA256)
	}
	return b, nil
}

// placeBefore returns the place of a batch that ends at an offset. Its buffers come last, each filled up to a multiple of 8 bytes.
func (t *tableFile) placeBefore(end int64, rows int) batchPlace {
	p := batchPlace{rows: rows, offsets: []int64{0}, bytes: 8 * rows}
	for _, f := range t.formats {
		p.offsets = append(p.offsets, int64(p.bytes))
		p.bytes += (rows*f.bytes + 7) &^ 7
	}
	return p.movedTo(end - int64(p.bytes))
}

// verify checks the pages that begin at an offset.
func (p *pages) verify(offset int64, content []byte) error {
	for page := offset / pageBytes; len(content) > 0; page++ {
		n := min(pageBytes, len(content))
		if crc32.Checksum(content[:n], castagnoli) != binary.LittleEndian.Uint32(p.sums[4*page:]) {
			return damaged("%s does not match its checksum at byte %d", p.name, page*pageBytes)
		}
		content = content[n:]
	}
	return nil
}

// check verifies some bytes of the mapped file, unless that has been done.
func (p *pages) check(mapped []byte, offset int64, bytes int) error {
	for page := offset / pageBytes; page*pageBytes < offset+int64(bytes); page++ {
		word, bit := &p.checked[page/32], uint32(1)<<(page%32)
		if word.Load()&bit != 0 {
			continue
		}
		if err := p.verify(page*pageBytes, mapped[page*pageBytes:min((page+1)*pageBytes, p.bytes)]); err != nil {
			return err
		}
		word.Or(bit)
	}
	return nil
}

// read returns some bytes of the file after verifying their pages, which it puts into room.
func (p *pages) read(f io.ReaderAt, room *[]byte, offset int64, bytes int) ([]byte, error) {
	lo, hi := offset&^(pageBytes-1), min((offset+int64(bytes)+pageBytes-1)&^(pageBytes-1), p.bytes)
	*room = resized(*room, int(hi-lo))
	if _, err := f.ReadAt(*room, lo); err != nil {
		return nil, err
	}
	return (*room)[offset-lo:][:bytes], p.verify(lo, *room)
}

// checkLookUp verifies what the search for a key in a batch has relied on. It has ended at row j, and the keys ascend, so that row
// and the one before it prove the outcome, whatever else the search has read.
func (t *tableFile) checkLookUp(batch, j int, found bool) error {
	place := t.places[batch]
	first, last := max(0, j-1), min(j, place.rows-1)
	if found {
		first = j
	}
	err := t.pages.check(t.mapped, place.offsets[0]+int64(8*first), 8*(last-first+1))
	for c := 0; c < len(t.formats) && found && err == nil; c++ {
		bytes := t.formats[c].bytes
		err = t.pages.check(t.mapped, place.offsets[1+c]+int64(j*bytes), bytes)
	}
	return err
}
