package replica

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Entries go from a leader to its followers by streams of our own: raft's transport
// copies every entry five times on its way. Everything else goes by raft's.

// entryStream is a pipeline to one follower.
type entryStream struct {
	conn    *tracked
	head    []byte // of the message that is being sent
	sent    chan *sentEntries
	answers chan raft.AppendFuture
	closed  chan struct{}
	once    sync.Once
}

// sentEntries is a message on its way.
type sentEntries struct {
	begun    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	err      error
	answered chan struct{}
}

func (s *sentEntries) Error() error                          { <-s.answered; return s.err }
func (s *sentEntries) Start() time.Time                      { return s.begun }
func (s *sentEntries) Request() *raft.AppendEntriesRequest   { return s.request }
func (s *sentEntries) Response() *raft.AppendEntriesResponse { return s.response }

// newEntryStream uses a connection whose peer has agreed.
func newEntryStream(conn *tracked) *entryStream {
	// Without buffers at most two messages are on their way: what is proposed meanwhile
	// goes as one, with one write to the follower's log.
	s := &entryStream{conn: conn, sent: make(chan *sentEntries), answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go s.receive()
	return s
}

// AppendEntries sends a message. It has one caller at a time.
func (s *entryStream) AppendEntries(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	m := &sentEntries{begun: time.Now(), request: q, response: a, answered: make(chan struct{})}
	s.head = appendMessage(s.head[:0], q)
	parts := net.Buffers{s.head}
	for _, l := range q.Entries {
		parts = append(parts, l.Data)
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(transportTimeout)); err != nil {
		return nil, err
	}
	if err := s.conn.writeAll(parts); err != nil {
		return nil, errors.Join(err, s.conn.Close())
	}
	select {
	case s.sent <- m:
		return m, nil
	case <-s.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

// receive reads the answers.
func (s *entryStream) receive() {
	r := bufio.NewReader(s.conn)
	var broken error
	for {
		select {
		case m := <-s.sent:
			if broken == nil {
				broken = s.readAnswer(r, m.response)
			}
			m.err = broken
			close(m.answered)
			select {
			case s.answers <- m:
			case <-s.closed:
				return
			}
		case <-s.closed:
			return
		}
	}
}

// readAnswer reads one answer. An error is the end of the stream: an answer that came late
// would be taken for that of the next message, whose entries the follower may not have.
func (s *entryStream) readAnswer(r io.Reader, a *raft.AppendEntriesResponse) error {
	err := s.conn.SetReadDeadline(time.Now().Add(transportTimeout))
	if err == nil {
		err = readAnswer(r, a)
	}
	if err != nil {
		err = errors.Join(err, s.conn.Close())
	}
	return err
}

// Consumer returns the answered messages.
func (s *entryStream) Consumer() <-chan raft.AppendFuture { return s.answers }

// Close ends the stream.
func (s *entryStream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return s.conn.Close()
}

// dialEntries opens a stream to a replica.
func (l *layer) dialEntries(to raft.ServerAddress, timeout time.Duration) (*tracked, error) {
	conn, err := l.connect(to, entriesByte, timeout)
	if err != nil {
		return nil, err
	}
	var answer [1]byte
	if err = conn.SetReadDeadline(time.Now().Add(timeout)); err == nil {
		_, err = io.ReadFull(conn, answer[:])
	}
	if err == nil && answer[0] != entriesByte {
		err = errors.New("the server does not know streams of entries")
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open a stream to %s: %w", to, err), conn.Close())
	}
	return conn, nil
}

// openPipeline opens a stream to a follower, or raft's own pipeline if the transport is in memory.
func (t *transport) openPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.layer == nil {
		return t.carrier.AppendEntriesPipeline(id, target)
	}
	at, err := t.peers.ServerAddr(id)
	if err != nil {
		return nil, err
	}
	conn, err := t.layer.dialEntries(at, transportTimeout)
	if err != nil {
		return nil, err
	}
	return newEntryStream(conn), nil
}

// serveEntries accepts streams until the transport is closed.
func (t *transport) serveEntries() {
	for {
		conn, err := t.layer.entries.Accept()
		if err != nil {
			return
		}
		if tracked, err := t.layer.track(conn); err == nil {
			go t.serveStream(tracked)
		}
	}
}

// serveStream answers a leader's messages. The end of the connection is no news: the
// leader opens another one.
func (t *transport) serveStream(conn *tracked) {
	defer conn.Close()
	if _, err := conn.Write([]byte{entriesByte}); err != nil {
		return
	}
	r := bufio.NewReader(conn)
	var out []byte
	for {
		q, err := readMessage(r)
		if err != nil {
			return
		}
		t.log.received(q.Entries)
		answer, ok := t.inbound.ask(raft.RPC{Command: q})
		a, is := answer.Response.(*raft.AppendEntriesResponse)
		if !ok || !is {
			return
		}
		out = appendAnswer(out[:0], a, answer.Error)
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}
