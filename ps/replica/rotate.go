package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// When a segment is full, raft-wal closes it with an index, notes in the meta data
// that there is another one, and creates that. Where the disk has no room just then,
// or the machine stops, the closed segment is the last one of the log: no entry can
// be appended any more, however often the log is opened, as nothing begins the next
// one. And the library tells nobody why.

// rotation keeps why the last change of segments failed.
type rotation struct{ err atomic.Pointer[error] }

func (r *rotation) note(err error) error {
	if err != nil {
		r.err.Store(&err)
	}
	return err
}

// cause returns err, or what is known to be behind it.
func (r *rotation) cause(err error) error {
	if why := r.err.Load(); why != nil && errors.Is(err, types.ErrSealed) {
		return fmt.Errorf("begin the next file: %w", *why)
	}
	return err
}

// frameHead is the size of what stands in front of every part of a segment: one
// byte of type, and the length of what follows, which is padded to a multiple of it.
const frameHead = 8

// closedTail is a segment that is closed and the last one of its log.
type closedTail struct {
	info       types.SegmentInfo
	indexStart uint64
	last       uint64 // entry
	// end is where the last entry ends in the file.
	end int64
}

// closedTailOf returns nil for a segment that can be appended to.
func closedTailOf(info types.SegmentInfo, w types.SegmentWriter) (*closedTail, error) {
	closed, indexStart, err := w.Sealed()
	if err != nil || !closed {
		return nil, err
	}
	t := &closedTail{info: info, indexStart: indexStart, last: w.LastIndex()}
	if t.last == 0 {
		return t, nil
	}
	found, ok := w.(interface{ OffsetForFrame(uint64) (uint32, error) })
	if !ok {
		return nil, fmt.Errorf("a segment of type %T does not tell where its entries are", w)
	}
	at, err := found.OffsetForFrame(t.last)
	if err != nil {
		return nil, err
	}
	entry, err := w.GetLog(t.last)
	if err != nil {
		return nil, err
	}
	defer entry.Close()
	t.end = int64(at) + frameHead + int64(padded(len(entry.Bs)))
	return t, nil
}

// goOn makes it possible to append to a log, which must not be open.
func (t *closedTail) goOn(dir string, files Files, segmentBytes int) (err error) {
	f, err := files.OpenWriter(dir, segment.FileName(t.info))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var frame [frameHead]byte
	if t.last > 0 {
		if _, err := f.ReadAt(frame[:], t.end); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	if frame[0] == segment.FrameIndex {
		return t.followed(dir, files.Meta(), segmentBytes)
	}
	// The index came behind the commit of the last entry: by itself, or with entries
	// that are not complete. It is not needed.
	if t.last == 0 {
		return wipe(f, 0)
	}
	return wipe(f, t.end+frameHead)
}

// followed notes another segment behind the closed one, as raft-wal would have done.
// The file is created when the log is opened.
func (t *closedTail) followed(dir string, meta types.MetaStore, segmentBytes int) (err error) {
	defer func() { err = errors.Join(err, meta.Close()) }()
	state, err := meta.Load(dir)
	if err != nil {
		return err
	}
	state.Segments = slices.Clone(state.Segments)
	i := len(state.Segments) - 1
	if i < 0 || state.Segments[i].ID != t.info.ID {
		return fmt.Errorf("segment %d is not the last one of the log", t.info.ID)
	}
	now := time.Now()
	closed := &state.Segments[i]
	closed.SealTime, closed.MaxIndex, closed.IndexStart = now, t.last, t.indexStart
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: t.last + 1, MinIndex: t.last + 1,
		Codec: wal.CodecBinaryV1, CreateTime: now, SizeLimit: uint32(segmentBytes),
	})
	state.NextSegmentID++
	return meta.CommitState(state)
}

// wipe makes zeros of what a file holds from a place on.
func wipe(f types.WritableFile, from int64) error {
	zeros := make([]byte, settlePiece)
	return rewrite(f, from, func(piece []byte) []byte {
		if bytes.Equal(piece, zeros[:len(piece)]) {
			return nil
		}
		return zeros[:len(piece)]
	})
}
