package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fathom-train/fathom/ps/frame"
)

// On a stream of entries, a leader's message is
//
//	length u32 of what follows but for the data | messageHead | id | address |
//	per entry: entryHead, extensions | the data of all entries
//
// with all numbers little-endian, and the answer to it an answerHead and an error's text.

// messageHead is the fixed part of a raft.AppendEntriesRequest.
type messageHead struct {
	Protocol, Entries                    uint32
	Term, PrevEntry, PrevTerm, Committed uint64
	ID, Address                          uint32 // lengths
}

// entryHead is the fixed part of a raft.Log.
type entryHead struct {
	Index, Term      uint64
	AppendedAt       int64 // nanoseconds since 1970, 0: not known
	Data, Extensions uint32
	Type             uint32
}

// answerHead is a raft.AppendEntriesResponse.
type answerHead struct {
	Term, LastLog        uint64
	Protocol, Error      uint32 // Error: length
	Success, NoRetryWait bool
}

const (
	// headMax and dataMax bound what a message may have: see MaxAppendEntries in raftConfig.
	headMax = 1 << 20
	dataMax = 256 << 20
)

// appendFixed appends a struct of numbers.
func appendFixed(b []byte, v any) []byte {
	b, err := binary.Append(b, binary.LittleEndian, v)
	if err != nil {
		panic(fmt.Sprintf("ps/replica: BUG: %v", err))
	}
	return b
}

// appendMessage appends all of a message but the data of its entries.
func appendMessage(b []byte, q *raft.AppendEntriesRequest) []byte {
	start := len(b)
	b = appendFixed(b, uint32(0))
	b = appendFixed(b, messageHead{
		Protocol: uint32(q.ProtocolVersion), Entries: uint32(len(q.Entries)),
		Term: q.Term, PrevEntry: q.PrevLogEntry, PrevTerm: q.PrevLogTerm, Committed: q.LeaderCommitIndex,
		ID: uint32(len(q.ID)), Address: uint32(len(q.Addr)),
	})
	b = append(append(b, q.ID...), q.Addr...)
	for _, l := range q.Entries {
		h := entryHead{Index: l.Index, Term: l.Term, Type: uint32(l.Type), Data: uint32(len(l.Data)), Extensions: uint32(len(l.Extensions))}
		if !l.AppendedAt.IsZero() {
			h.AppendedAt = l.AppendedAt.UnixNano()
		}
		b = append(appendFixed(b, h), l.Extensions...)
	}
	binary.LittleEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	return b
}

// cutter takes parts off the front of a message's head. After an error it has nothing.
type cutter struct {
	rest []byte
	err  error
}

func (c *cutter) fixed(v any) {
	if n, err := binary.Decode(c.rest, binary.LittleEndian, v); err != nil {
		c.rest, c.err = nil, fmt.Errorf("message ends in %T", v)
	} else {
		c.rest = c.rest[n:]
	}
}

func (c *cutter) bytes(n uint32) []byte {
	if n == 0 {
		return nil
	}
	if uint64(n) > uint64(len(c.rest)) {
		c.rest, c.err = nil, fmt.Errorf("message ends before %d bytes", n)
		return nil
	}
	b := c.rest[:n:n]
	c.rest = c.rest[n:]
	return b
}

// readMessage reads a message. The data of its entries begin at multiples of eight bytes,
// as the state machine wants them, and have memory of frame.Get.
func readMessage(r io.Reader) (*raft.AppendEntriesRequest, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(size[:])
	if n > headMax {
		return nil, fmt.Errorf("message with a head of %d bytes", n)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	q, sizes, err := parseHead(b)
	if err != nil {
		return nil, err
	}
	for i, l := range q.Entries {
		if sizes[i] == 0 {
			continue
		}
		l.Data = *frame.Get(int(sizes[i]))
		if _, err := io.ReadFull(r, l.Data); err != nil {
			return nil, err
		}
	}
	return q, nil
}

// parseHead returns a message whose entries have no data yet, and the size of each.
func parseHead(b []byte) (q *raft.AppendEntriesRequest, sizes []uint32, err error) {
	var m messageHead
	c := cutter{rest: b}
	c.fixed(&m)
	q = &raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersion(m.Protocol), ID: c.bytes(m.ID), Addr: c.bytes(m.Address),
		Term: m.Term, PrevLogEntry: m.PrevEntry, PrevLogTerm: m.PrevTerm, LeaderCommitIndex: m.Committed,
	}
	total := uint64(0)
	for range m.Entries {
		var h entryHead
		c.fixed(&h)
		l := &raft.Log{Index: h.Index, Term: h.Term, Type: raft.LogType(h.Type), Extensions: c.bytes(h.Extensions)}
		if h.AppendedAt != 0 {
			l.AppendedAt = time.Unix(0, h.AppendedAt)
		}
		if total += uint64(h.Data); c.err == nil && total > dataMax {
			c.err = fmt.Errorf("message with %d bytes or more", total)
		}
		if c.err != nil {
			return nil, nil, c.err
		}
		q.Entries, sizes = append(q.Entries, l), append(sizes, h.Data)
	}
	if c.err == nil && len(c.rest) > 0 {
		c.err = fmt.Errorf("%d bytes behind the head of a message", len(c.rest))
	}
	return q, sizes, c.err
}

// appendAnswer appends the answer to a message.
func appendAnswer(b []byte, a *raft.AppendEntriesResponse, failed error) []byte {
	text := ""
	if failed != nil {
		text = failed.Error()
	}
	b = appendFixed(b, answerHead{
		Term: a.Term, LastLog: a.LastLog, Protocol: uint32(a.ProtocolVersion),
		Success: a.Success, NoRetryWait: a.NoRetryBackoff, Error: uint32(len(text)),
	})
	return append(b, text...)
}

// readAnswer reads an answer into a, or returns the error that the follower had.
func readAnswer(r io.Reader, a *raft.AppendEntriesResponse) error {
	var h answerHead
	if err := binary.Read(r, binary.LittleEndian, &h); err != nil {
		return err
	}
	if h.Error > headMax {
		return fmt.Errorf("answer with an error of %d bytes", h.Error)
	}
	*a = raft.AppendEntriesResponse{
		ProtocolVersion: raft.ProtocolVersion(h.Protocol),
		Term:            h.Term, LastLog: h.LastLog, Success: h.Success, NoRetryBackoff: h.NoRetryWait,
	}
	if h.Error == 0 {
		return nil
	}
	text := make([]byte, h.Error)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	return errors.New(string(text))
}
