// Package arrowipc reads columns of Arrow IPC files and streams.
//
// A file is read by its footer, which says where schema, dictionaries and record batches
// are; they may stand in any order. A stream is read in its order. Of a record batch only
// the rows and columns asked for are read, as far as they are not compressed.
//
// The reader of Arrow v17 cannot replace it. That one refuses the 128-bit integers of Polars, and loads whole record batches:
// for 8,192 rows of a large batch it takes 25 ms and 175 MB, against 0.3 ms and 1 MB here.
package arrowipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// File says what is where in a file. It is safe for concurrent use, and holds nothing
// open: every read is given the file.
type File struct {
	Schema  *arrow.Schema
	Columns []Column
	// Extensions makes readers return UUIDs as text and 8-bit booleans as booleans, not as they are stored.
	Extensions bool
	fields     []node
	// batches are the record batches, and Starts has their first rows.
	batches []message
	Starts
	// dictionaries has the dictionary batches of every id, in their order.
	dictionaries map[int64][]message
	// stream says that a record batch sees the dictionaries before it, not all.
	stream bool
	size   int64
}

// Starts are the first rows of a file's row groups or record batches, and then the number of all rows.
type Starts []int64

// Groups returns the number of groups.
func (s Starts) Groups() int { return len(s) - 1 }

// Rows returns the rows [lo, hi) of the file that a group has.
func (s Starts) Rows(g int) (lo, hi int64) { return s[g], s[g+1] }

// NumRows returns the number of rows.
func (s Starts) NumRows() int64 { return s[len(s)-1] }

// GroupOf returns the group that has a row.
func (s Starts) GroupOf(row int64) int {
	return sort.Search(s.Groups(), func(g int) bool { return s[g+1] > row })
}

// Open finds schema, dictionaries and record batches of a file of the given size.
func Open(in io.ReaderAt, size int64) (*File, error) {
	f := &File{dictionaries: make(map[int64][]message), Starts: []int64{0}, size: size}
	head := make([]byte, min(size, int64(len(ipc.Magic))))
	if err := ReadAt(in, head, 0); err != nil {
		return nil, err
	}
	if bytes.HasPrefix(head, []byte("FEA1")) {
		return nil, errors.New("it is a Feather file of version 1: write it again as Arrow IPC (Feather version 2)")
	}
	var err error
	if bytes.Equal(head, ipc.Magic) {
		err = f.openFile(in, size)
	} else {
		f.stream = true
		err = f.openStream(in, size)
	}
	return f, err
}

// openFile reads the footer (File.fbs).
func (f *File) openFile(in io.ReaderAt, size int64) error {
	const head, tail = 8, 4 + 6 // magic and padding; footer size and magic
	end := make([]byte, tail)
	if size < head+tail {
		return fmt.Errorf("it is cut off: it has %d bytes", size)
	}
	if err := ReadAt(in, end, size-tail); err != nil {
		return err
	}
	n := int64(binary.LittleEndian.Uint32(end))
	if !bytes.Equal(end[4:], ipc.Magic) || n > size-head-tail || n > metaMax {
		return fmt.Errorf("it is cut off or damaged: it does not end in a footer and %s", ipc.Magic)
	}
	footer := make([]byte, n)
	if err := ReadAt(in, footer, size-tail-n); err != nil {
		return err
	}
	root, ok := rootTable(footer)
	schema, ok2 := root.table(1)
	if !ok || !ok2 {
		return errMeta
	}
	if err := f.setSchema(schema); err != nil {
		return err
	}
	for _, list := range []int64{2, 3} { // dictionaries before record batches
		pos, n, ok := root.vector(list, 24)
		if !ok {
			return errMeta
		}
		for i := range n {
			at := int64(binary.LittleEndian.Uint64(footer[pos+24*i:]))
			if at < 0 || at >= size {
				return errMeta
			}
			m, err := readMessage(in, at, size-tail)
			if err == nil && m.next == 0 {
				err = io.ErrUnexpectedEOF
			}
			if err != nil {
				return fmt.Errorf("message at byte %d: %w", at, err)
			}
			if err := f.add(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// openStream walks the messages without reading their bodies.
func (f *File) openStream(in io.ReaderAt, size int64) error {
	if size == 0 {
		return errors.New("it is empty")
	}
	for pos := int64(0); ; {
		m, err := readMessage(in, pos, size)
		if err != nil {
			return fmt.Errorf("message at byte %d: %w", pos, err)
		}
		if m.next == 0 {
			break
		}
		if f.Schema == nil {
			if m.kind != kindSchema {
				return errors.New("it does not begin with a schema")
			}
			if err := f.setSchema(m.header); err != nil {
				return err
			}
		} else if err := f.add(m); err != nil {
			return err
		}
		pos = m.next
	}
	if f.Schema == nil {
		return errors.New("it has no schema")
	}
	return nil
}

// add takes in a dictionary or record batch.
func (f *File) add(m message) error {
	m.meta, m.header = nil, table{} // read again when needed
	switch m.kind {
	case kindDictionary:
		f.dictionaries[m.id] = append(f.dictionaries[m.id], m)
	case kindRecord:
		if m.rows < 0 || m.rows > 1<<48 {
			return fmt.Errorf("record batch at byte %d has %d rows", m.at, m.rows)
		}
		f.batches = append(f.batches, m)
		f.Starts = append(f.Starts, f.NumRows()+m.rows)
	}
	return nil
}

// dictionary returns the dictionary batches that make up the dictionary a record batch
// sees: one, and those that add to it.
func (f *File) dictionary(id int64, batch *message) []message {
	all := f.dictionaries[id]
	to := len(all)
	if f.stream {
		to = sort.Search(len(all), func(i int) bool { return all[i].at > batch.at })
		to = max(to, min(1, len(all))) // one that comes late is better than none
	}
	from := 0
	for i, m := range all[:to] {
		if !m.delta {
			from = i
		}
	}
	return all[from:to]
}
