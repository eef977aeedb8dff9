package serve

import (
	"net"
	"net/http"
	"time"
)

// silentMost is how long a stopping server waits for a last request on idle connections.
const silentMost = 5 * time.Second

// partingWith closes each connection after its response during shutdown, so that clients move to another server.
func (s *Server) partingWith(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.stopping.Load() {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// count tracks the number of open HTTP connections.
func (s *Server) count(_ net.Conn, is http.ConnState) {
	switch is {
	case http.StateNew:
		s.connections.Add(1)
	case http.StateClosed:
		s.connections.Add(-1)
	}
}

// part stops accepting connections, and waits until the open ones have had a last response or stay idle. Shutdown
// alone would close an idle connection even if a request is already on its way.
func (s *Server) part() {
	s.listeners[0].Close() // it may be closed
	look := time.Tick(10 * time.Millisecond)
	for silent := time.After(silentMost); s.connections.Load() > 0; {
		select {
		case <-look:
		case <-silent:
			return
		}
	}
}
