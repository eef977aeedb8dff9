//go:build linux

package serving

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// Clients that send a byte at a time, or never read an answer, are hung up on. Others are answered meanwhile.
func TestSlowClientsAreHungUpOn(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	m := model(t, 0)
	s := serve(t, "--model", m.dir)
	slow := request(`{"records": []}`)
	body := `{"context": {"user": null, "page": null, "tags": null, "age": null}, "candidates": [` + strings.Repeat("{},", 9999) + `{}]}` // of a length that is not announced
	large := fmt.Sprintf("POST /v1/predict HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	var all sync.WaitGroup
	for range 20 {
		conn := s.dial()
		all.Go(func() {
			for i := 0; ; i++ {
				if _, err := conn.Write([]byte{slow[min(i, len(slow)-2)]}); err != nil {
					s.hungUp(err)
					return
				}
				<-time.After(100 * time.Millisecond)
			}
		})
	}
	for range 3 {
		// With a buffer that is made smaller afterwards, the kernel drops what the server sends, its reset included.
		conn := s.dial()
		all.Go(func() {
			for {
				if _, err := conn.Write([]byte(large)); err != nil {
					s.hungUp(err)
					return
				}
			}
		})
	}
	gone := make(chan struct{})
	go func() { defer close(gone); all.Wait() }()
	for waiting := true; waiting; {
		for name, ask := range protocols {
			if _, err := s.check(ask, 0, 10, m); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		select {
		case <-gone:
			waiting = false
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// hungUp fails the test when the server has kept a connection.
func (s *server) hungUp(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.t.Errorf("a connection is still open after %v", limit)
	}
}
