// Package parquet reads columns of Parquet files as Arrow arrays, page by page: a row
// group is never held as a whole, and a reader can begin at any row.
//
// What is read: all codecs but LZO, data pages of both versions, and every encoding of
// the format but ALP. Columns are values or lists of values, or lists of structs and maps
// with two fields; the fields of structs are columns of their own. Other columns may be
// there and are left alone.
//
// Neither library can replace this reader. Arrow v17 lacks codecs and encodings that today's writers use, and fails on 9 of 21
// test files from pyarrow, Polars and DuckDB. parquet-go reads the pages of 20, but finds a row only by the page index, which
// DuckDB and pyarrow do not write. This package takes the Thrift types from parquet-go.
package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"
	"sync"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// File is what the footer of a file says. It is safe for concurrent use, and holds
// nothing open: every read is given the file.
type File struct {
	Columns []Column
	// Starts has those of the row groups.
	arrowipc.Starts
	// leaves counts the physical columns; chunks has leaf l of row group g at
	// g*leaves+l.
	leaves int
	chunks []chunk
	// arrowSchema is the schema that the writer had, in base64, if it was one of Arrow.
	arrowSchema string
	// end is where the footer begins.
	end int64

	// mu guards pages, the starts of pages that readers came past, by index of chunks.
	mu    sync.Mutex
	pages map[int][]pageStart
}

// chunk is where one physical column of a row group is.
type chunk struct {
	// lo and hi bound its pages in the file.
	lo, hi int64
	// values counts its entries, nulls and empty lists included.
	values int64
	codec  format.CompressionCodec
	// alwaysCompressed is for pyarrow before 3.0, which marked compressed pages of version 2 as not compressed.
	alwaysCompressed bool
	// missing says why the pages cannot be read.
	missing string
}

const (
	magic       = "PAR1"
	magicSecret = "PARE"
	// tail is the size of the footer and the magic at the end.
	tail = 8
)

// Open reads the footer of a file of the given size.
func Open(in io.ReaderAt, size int64) (*File, error) { return OpenMapped(in, size, nil) }

// OpenMapped is Open for a file of a table. If that has a mapping, the file has only those columns.
func OpenMapped(in io.ReaderAt, size int64, mapping []Mapped) (*File, error) {
	end := make([]byte, tail)
	if size < 2*tail-4 {
		return nil, fmt.Errorf("it has %d bytes: not a Parquet file, or cut off", size)
	}
	if err := arrowipc.ReadAt(in, end, size-tail); err != nil {
		return nil, err
	}
	switch string(end[4:]) {
	case magic:
	case magicSecret:
		return nil, errors.New("it is encrypted, which is not supported")
	default:
		return nil, errors.New("it does not end in " + magic + ": not a Parquet file, or cut off")
	}
	n := int64(binary.LittleEndian.Uint32(end))
	if n > size-tail-int64(len(magic)) {
		return nil, fmt.Errorf("it is damaged: its footer has %d bytes, the file %d", n, size)
	}
	footer := make([]byte, n)
	if err := arrowipc.ReadAt(in, footer, size-tail-n); err != nil {
		return nil, err
	}
	var meta format.FileMetaData
	if err := thrift.NewDecoder(new(thrift.CompactProtocol).NewReaderFromBytes(footer)).Decode(&meta); err != nil {
		return nil, fmt.Errorf("its footer is damaged: %w", err)
	}
	return newFile(&meta, size-tail-n, mapping)
}

// newFile keeps of the footer what reading needs, which is a small part of it. end is
// where the footer begins.
func newFile(meta *format.FileMetaData, end int64, mapping []Mapped) (*File, error) {
	f := &File{Starts: make([]int64, 1, len(meta.RowGroups)+1), pages: make(map[int][]pageStart), end: end}
	var err error
	if f.Columns, f.leaves, err = columnsOf(meta.Schema, mapping); err != nil {
		return nil, fmt.Errorf("its footer is damaged: %w", err)
	}
	for _, pair := range meta.KeyValueMetadata {
		if pair.Key == "ARROW:schema" {
			f.arrowSchema = strings.Clone(pair.Value)
		}
	}
	oldArrow := strings.HasPrefix(meta.CreatedBy, "parquet-cpp version 1.")
	f.chunks = make([]chunk, 0, len(meta.RowGroups)*f.leaves)
	for g := range meta.RowGroups {
		group := &meta.RowGroups[g]
		if len(group.Columns) != f.leaves || group.NumRows < 0 || group.NumRows > 1<<48 {
			return nil, fmt.Errorf("its footer is damaged: row group %d has %d rows and %d columns, the schema %d", g, group.NumRows, len(group.Columns), f.leaves)
		}
		f.Starts = append(f.Starts, f.Starts[g]+group.NumRows)
		for l := range group.Columns {
			c := newChunk(&group.Columns[l], end)
			c.alwaysCompressed = oldArrow
			f.chunks = append(f.chunks, c)
		}
	}
	return f, nil
}

// headerSlack is what old writers forgot to count: the header of the dictionary page.
const headerSlack = 128

func newChunk(c *format.ColumnChunk, end int64) chunk {
	m := &c.MetaData
	out := chunk{lo: m.DataPageOffset, values: m.NumValues, codec: m.Codec}
	if d := m.DictionaryPageOffset; d > 0 && d < out.lo {
		out.lo = d
	}
	out.hi = min(out.lo+m.TotalCompressedSize+headerSlack, end)
	switch {
	case c.FilePath != "":
		out.missing = "its values are in another file"
	case c.CryptoMetadata.Value != nil || len(c.EncryptedColumnMetadata) > 0:
		out.missing = "it is encrypted, which is not supported"
	case out.lo < 4 || out.values < 0 || m.TotalCompressedSize < 0 || out.hi < out.lo && out.values > 0:
		out.missing = "the footer is damaged"
	}
	return out
}

// pageStart is where a data page begins.
type pageStart struct {
	offset int64
	// rows begun and entries of the chunk before it.
	rows, values int64
}

// note remembers a page, so that later readers can begin there.
func (f *File) note(chunk int, p pageStart) {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := f.pages[chunk]
	if n := len(known); p.rows > 0 && (n == 0 || known[n-1].offset < p.offset) {
		f.pages[chunk] = append(known, p)
	}
}

// pageBefore returns the last page known to begin at or before a row of the row group:
// the row begins in it or in a later one. The zero value is the beginning of the chunk.
func (f *File) pageBefore(chunk int, row int64) pageStart {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := f.pages[chunk]
	if i := sort.Search(len(known), func(i int) bool { return known[i].rows > row }); i > 0 {
		return known[i-1]
	}
	return pageStart{offset: f.chunks[chunk].lo}
}
