package replica

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// stuckPipeline is raft's own pipeline with two requests in flight: one waits to
// be answered, the next to be taken.
type stuckPipeline struct {
	raft.AppendPipeline
	taken, done chan raft.AppendFuture
	closed      chan struct{}
}

type answered struct{ raft.AppendFuture }

func (answered) Request() *raft.AppendEntriesRequest { return nil }

func (p *stuckPipeline) Consumer() <-chan raft.AppendFuture { return p.done }
func (p *stuckPipeline) Close() error                       { close(p.closed); return nil }

func (p *stuckPipeline) AppendEntries(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	select {
	case p.taken <- answered{}:
		return nil, nil
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

func (p *stuckPipeline) decode() {
	for {
		select {
		case f := <-p.taken:
			select {
			case p.done <- f:
			case <-p.closed:
				return
			}
		case <-p.closed:
			return
		}
	}
}

func TestBrokenPipelineDoesNotHoldUpItsSender(t *testing.T) {
	inner := &stuckPipeline{taken: make(chan raft.AppendFuture), done: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go inner.decode()
	p := &pipeline{AppendPipeline: inner, transport: newTransport(nil),
		answers: make(chan raft.AppendFuture, answersMax), turn: make(chan *raft.AppendEntriesRequest, 1), closed: make(chan struct{})}
	p.turn <- nil
	go p.forward()
	sent := make(chan struct{})
	go func() { // nobody reads the answers
		defer close(sent)
		for range 10 {
			if _, err := p.AppendEntries(new(raft.AppendEntriesRequest), nil); err != nil {
				t.Error(err)
			}
		}
	}()
	select {
	case <-sent:
	case <-time.After(patience):
		t.Error("the sender waits for a reader that has left")
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	<-sent
}

// Raft's deadline of a snapshot is that of a fast link.
func TestTransferThatGetsOnIsNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &layer{mux: new(Mux), onHungUp: func() {}, conns: map[*tracked]struct{}{}}
		near, far := net.Pipe()
		conn, err := l.track(near)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		reading := make(chan struct{})
		go func() {
			defer close(reading)
			for b := make([]byte, 8); ; time.Sleep(transportTimeout / 2) {
				if _, err := far.Read(b); err != nil {
					return
				}
			}
		}()
		if err := conn.SetDeadline(time.Now().Add(transportTimeout)); err != nil {
			t.Fatal(err)
		}
		for range 10 {
			if _, err := conn.Write(make([]byte, 8)); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != transportTimeout {
			t.Errorf("%v after %v in which nothing came", err, time.Since(began))
		}
		conn.Close()
		<-reading
	})
}
