package replica

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"
)

func messageWithEntries() *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		ProtocolVersion: 3, ID: []byte("ps-0"), Addr: []byte("host:1"),
		Term: 7, PrevLogEntry: 11, PrevLogTerm: 6, LeaderCommitIndex: 10,
		Entries: []*raft.Log{
			{Index: 12, Term: 7, Type: raft.LogNoop},
			{Index: 13, Term: 7, Type: raft.LogCommand, Data: bytes.Repeat([]byte("odd"), 3333), AppendedAt: time.Unix(5, 6)},
			{Index: 14, Term: 7, Type: raft.LogConfiguration, Data: []byte{1}, Extensions: []byte("more")},
		},
	}
}

// onStream returns a message as it is on the wire.
func onStream(q *raft.AppendEntriesRequest) []byte {
	b := appendMessage(nil, q)
	for _, l := range q.Entries {
		b = append(b, l.Data...)
	}
	return b
}

func TestMessagesComeBackFromAStream(t *testing.T) {
	for _, want := range []*raft.AppendEntriesRequest{messageWithEntries(), {Term: 1}} {
		r := iotest.HalfReader(bytes.NewReader(append(onStream(want), onStream(want)...)))
		for range 2 {
			if got, err := readMessage(r); err != nil || !cmp.Equal(want, got) {
				t.Errorf("%v\n%s", err, cmp.Diff(want, got))
			}
		}
	}
	for _, failed := range []error{nil, errors.New("no room")} {
		want := &raft.AppendEntriesResponse{ProtocolVersion: 3, Term: 8, LastLog: 9, Success: failed == nil, NoRetryBackoff: true}
		got := new(raft.AppendEntriesResponse)
		err := readAnswer(bytes.NewReader(appendAnswer(nil, want, failed)), got)
		if !cmp.Equal(want, got) || (err == nil) != (failed == nil) || err != nil && err.Error() != failed.Error() {
			t.Errorf("%v\n%s", err, cmp.Diff(want, got))
		}
	}
}

// FuzzMessage reads any bytes as a leader's message: what is read comes back when it is
// written, and nothing takes more memory than it may.
func FuzzMessage(f *testing.F) {
	b := onStream(messageWithEntries())
	f.Add(b)
	f.Add(b[:len(b)-1])
	f.Add(onStream(&raft.AppendEntriesRequest{}))
	f.Fuzz(func(t *testing.T, b []byte) {
		q, err := readMessage(bytes.NewReader(b))
		if err != nil {
			return
		}
		again, err := readMessage(bytes.NewReader(onStream(q)))
		if err != nil || !cmp.Equal(q, again, cmpopts.EquateEmpty()) {
			t.Errorf("%v\n%s", err, cmp.Diff(q, again))
		}
	})
}

// A follower whose answer comes too late has not answered the next message with it.
func TestLateAnswerIsNotThatOfTheNextMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer there.Close()
		s := newEntryStream(&tracked{Conn: here, layer: &layer{onHungUp: func() {}}})
		go io.Copy(io.Discard, there) // it takes every message
		send := func() error {
			if _, err := s.AppendEntries(messageWithEntries(), new(raft.AppendEntriesResponse)); err != nil {
				return err
			}
			a := <-s.Consumer()
			return a.Error()
		}
		if err := send(); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("no answer: %v", err)
		}
		go there.Write(appendAnswer(nil, &raft.AppendEntriesResponse{Success: true}, nil))
		if send() == nil {
			t.Error("the late answer was taken for that of the next message")
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}
