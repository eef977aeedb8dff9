package events

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A chunk is a scratch file with some events of a share, in a section for each range of users. It begins with an entry for
// each section: its offset (8 bytes), its size and its CRC-32 (4 bytes each). So the number of files grows only as the
// log does, and the sorting of a range reads no other sections.

// scatterBytes is how much a worker collects before it writes a chunk. Tests lower it.
var scatterBytes = 64 << 20

const (
	sectionEntry = 16
	// sectionMax is more than scatterBytes and one event.
	sectionMax = 128 << 20
)

func chunkName(share, chunk int) string { return fmt.Sprintf("%schunk-%d-%d", scratch, share, chunk) }

// writeChunk writes the next chunk of the piece's share.
func (w *piece) writeChunk(ctx context.Context, sections [][]byte) error {
	var entries []byte
	offset := sectionEntry * len(sections)
	for _, s := range sections {
		entries = binary.LittleEndian.AppendUint64(entries, uint64(offset))
		entries = binary.LittleEndian.AppendUint32(entries, uint32(len(s)))
		entries = binary.LittleEndian.AppendUint32(entries, sectionSum(offset, s))
		offset += len(s)
	}
	unlisted := Folder{Location: w.Folder.Location} // the plan only counts the chunks
	name := chunkName(w.Number, w.chunks)
	w.chunks++
	return unlisted.create(ctx, name, func(to io.Writer) error {
		for _, s := range append([][]byte{entries}, sections...) {
			if _, err := to.Write(s); err != nil {
				return err
			}
		}
		return nil
	})
}

// sectionSum begins with the offset, so that an entry of zeros does not pass for an empty section.
func sectionSum(offset int, section []byte) uint32 {
	return crc32.Update(^uint32(offset), crc32.IEEETable, section)
}

// readChunks reads the events of the piece's range, in the order in which they were scattered.
func (w *piece) readChunks(ctx context.Context, f func(user uint64, events []Event) error) (err error) {
	b, err := checkpoint.Open(ctx, w.Folder.Location)
	if err != nil {
		return err
	}
	for share, chunks := range w.Chunks {
		for chunk := range chunks {
			section, err := readSection(ctx, b, chunkName(share, chunk), w.Number)
			if err != nil {
				return err
			}
			if err := w.names.eachUser(bytes.NewReader(section), f); err != nil {
				return err
			}
		}
	}
	return nil
}

func readSection(ctx context.Context, b checkpoint.Bucket, name string, userRange int) ([]byte, error) {
	var entry [sectionEntry]byte
	if err := checkpoint.ReadRange(ctx, b, name, int64(userRange)*sectionEntry, entry[:]); err != nil {
		return nil, err
	}
	offset := int(binary.LittleEndian.Uint64(entry[:]))
	size := binary.LittleEndian.Uint32(entry[8:])
	damaged := fmt.Errorf("%s: %w", name, checkpoint.ErrDamaged)
	if offset < 0 || size > sectionMax {
		return nil, damaged
	}
	section := make([]byte, size)
	if err := checkpoint.ReadRange(ctx, b, name, int64(offset), section); err != nil {
		return nil, err
	}
	if sectionSum(offset, section) != binary.LittleEndian.Uint32(entry[12:]) {
		return nil, damaged
	}
	return section, nil
}
