package bench

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// inOrder answers requests one after the other.
type inOrder struct {
	requests chan dueRequest
	done     sync.WaitGroup
}

// newInOrder calls answer for every request.
func newInOrder(answer func(n int) error) *inOrder {
	l := &inOrder{requests: make(chan dueRequest, 1024)}
	l.done.Go(func() {
		for r := range l.requests {
			r.answered(answer(r.n))
		}
	})
	return l
}

func (l *inOrder) send(r dueRequest) error { l.requests <- r; return nil }

func (l *inOrder) hangUp() error {
	close(l.requests)
	l.done.Wait()
	return nil
}

// httpLine is a connection of HTTP/1.1. Requests do not wait for the answers to those before.
type httpLine struct {
	*inOrder
	conn   net.Conn
	bodies [][]byte // with their headers
}

func dialHTTP(address string, requests [][]byte, a *answers) (line, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(conn)
	var body bytes.Buffer
	l := &httpLine{conn: conn, bodies: requests}
	l.inOrder = newInOrder(func(n int) error {
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		body.Reset()
		if _, err := body.ReadFrom(r.Body); err != nil {
			return err
		}
		if r.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", r.Status, body.Bytes())
		}
		return a.check(n, body.Bytes())
	})
	return l, nil
}

func (l *httpLine) send(r dueRequest) error {
	if _, err := l.conn.Write(l.bodies[r.n%len(l.bodies)]); err != nil {
		return err
	}
	return l.inOrder.send(r)
}

func (l *httpLine) hangUp() error { return errors.Join(l.conn.Close(), l.inOrder.hangUp()) }

// answers are those to the requests that were made. One has the same answer every time, to the last bit.
type answers struct {
	first [requestsMade]atomic.Pointer[[]byte]
	// scores reads those of an answer, of which there are so many.
	scores     func(answer []byte) ([]float32, error)
	candidates int
}

func (a *answers) check(n int, answer []byte) error {
	first := &a.first[n%requestsMade]
	if want := first.Load(); want != nil {
		if !bytes.Equal(answer, *want) {
			return fmt.Errorf("request %d has another answer than before", n%requestsMade)
		}
		return nil
	}
	scores, err := a.scores(answer)
	if err != nil {
		return err
	}
	if len(scores) != a.candidates {
		return fmt.Errorf("an answer has %d scores, want %d", len(scores), a.candidates)
	}
	for _, s := range scores {
		if !(s >= 0 && s <= 1) {
			return fmt.Errorf("a score is %v", s)
		}
	}
	answer = bytes.Clone(answer)
	first.Store(&answer)
	return nil
}
