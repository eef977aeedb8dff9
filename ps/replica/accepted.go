package replica

import (
	"errors"
	"net"
	"os"
	"time"
)

// accepted is a connection on which a peer sends raft's messages. It may be idle between them, but ends when it stalls within one.
// Raft receives a snapshot on its main loop, without a deadline. If the sender froze or lost its power meanwhile, the replica
// would neither vote nor follow the next leader.
type accepted struct {
	net.Conn
	// unanswered says that a message has begun. Raft never reads and writes such a connection at the same time.
	unanswered bool
}

// Read waits up to transportTimeout for more of a message.
func (a *accepted) Read(b []byte) (int, error) {
	var deadline time.Time
	if a.unanswered {
		deadline = time.Now().Add(transportTimeout)
	}
	if err := a.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	n, err := a.Conn.Read(b)
	a.unanswered = true
	if errors.Is(err, os.ErrDeadlineExceeded) {
		// If the rest came late, it would be taken for the next message.
		err = errors.Join(err, a.Close())
	}
	return n, err
}

// Write sends an answer.
func (a *accepted) Write(b []byte) (int, error) {
	a.unanswered = false
	return a.Conn.Write(b)
}
