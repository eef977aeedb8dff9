package table

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// A view of a busy table that is written slowly would end up with a copy of nearly all rows. So the rows that it has put aside
// go to a file whenever they fill their share of the memory, and come back when their block is read.

// AsidePart is the part of a table that a view with SpillTo copies in memory at most, unless that is less than asideBytesMin.
const AsidePart = 32

// asideBytesMin is small, because a model has dozens of tables and sketches, and a few steps change all lines of a sketch.
const asideBytesMin = 256 << 10

// Disk is where a view spills to. This package does not touch files itself.
type Disk interface {
	Create() (DiskFile, error)
	// Failed is told why a view keeps its copies in memory after all.
	Failed(error)
}

// DiskFile is a temporary file.
type DiskFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

// spill is the file of a view. It has a row's number, its key and its words for each entry.
type spill struct {
	disk Disk
	// most is how many entries stay in memory; 0: all.
	most uint32
	file DiskFile // nil until it is needed
	size int64
	// runs has the places of the entries of each block.
	runs [][]extent
	err  error
}

type extent struct {
	offset, bytes int64
	checksum      uint32
}

// spilledHead is what precedes the words of a row in the file.
const spilledHead = 4 + keyBytes

// SpillTo lets the view keep the rows that it puts aside on a disk, beyond its AsidePart.
func (v *View) SpillTo(disk Disk) {
	v.mu.Lock()
	defer v.mu.Unlock()
	entry := entryBytes + v.table.stride
	v.spill.disk = disk
	v.spill.most = uint32(max(v.rows*v.table.RowBytes()/AsidePart, asideBytesMin) / entry)
}

// Err returns why a block could not be read.
func (v *View) Err() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.spill.err
}

func (s *spill) due(entries uint32) bool { return s.most > 0 && entries >= s.most }

// spillAll moves all entries to the file. If the disk fails, they stay in memory, and so do later ones.
func (v *View) spillAll() {
	runs, err := v.writeEntries()
	if err != nil {
		v.spill.disk.Failed(err)
		v.spill.most = 0
		return
	}
	for block, run := range runs {
		if run.bytes > 0 {
			v.spill.runs[block] = append(v.spill.runs[block], run)
			v.spill.size += run.bytes
			v.reuse(block)
		}
	}
}

// writeEntries appends them to the file, and returns where those of each block are.
func (v *View) writeEntries() (runs []extent, err error) {
	s := &v.spill
	if s.file == nil {
		if s.file, err = s.disk.Create(); err != nil {
			return nil, err
		}
		s.runs = make([][]extent, len(v.heads))
	}
	w := bufio.NewWriterSize(io.NewOffsetWriter(s.file, s.size), 256<<10)
	offset := s.size
	var b []byte
	for block, head := range v.heads {
		run := extent{offset: offset}
		for n := head; n != none; n = v.entry(n).next {
			b = binary.LittleEndian.AppendUint32(b[:0], uint32(block)<<v.table.rowBits+v.entry(n).slot)
			b = binary.LittleEndian.AppendUint64(b, uint64(v.entry(n).key))
			b = append(b, v.aside(n)...)
			if _, err := w.Write(b); err != nil {
				return nil, err
			}
			run.bytes += int64(len(b))
			run.checksum = crc32.Update(run.checksum, crc32.IEEETable, b)
		}
		runs = append(runs, run)
		offset += run.bytes
	}
	return runs, w.Flush()
}

// unspill brings back the entries of a block.
func (v *View) unspill(block int) error {
	s := &v.spill
	if s.runs == nil {
		return nil
	}
	var b []byte
	for _, run := range s.runs[block] {
		b = slices.Grow(b[:0], int(run.bytes))[:run.bytes]
		if _, err := s.file.ReadAt(b, run.offset); err != nil {
			return err
		}
		if crc32.ChecksumIEEE(b) != run.checksum {
			return errors.New("the disk has returned other bytes")
		}
		for e := range slices.Chunk(b, spilledHead+v.table.stride) {
			v.add(binary.LittleEndian.Uint32(e), shard.Key(binary.LittleEndian.Uint64(e[4:])), e[spilledHead:])
		}
	}
	s.runs[block] = nil
	return nil
}

func (s *spill) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing of it is needed any more
	}
}
