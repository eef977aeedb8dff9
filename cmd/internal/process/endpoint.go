package process

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/fathom-train/fathom/proto/identity"
)

// endpoint is the HTTP side of a process: /metrics for Prometheus, /healthz
// and /readyz for a supervisor, /logs for people. It carries no training traffic. With an
// identity it speaks TLS; /healthz then answers everybody, the others whom the
// rules let in.
type endpoint struct {
	registry *prometheus.Registry
	listener net.Listener
	server   *http.Server
	mux      *http.ServeMux
	// advertised is where others find the endpoint.
	advertised string
	component  atomic.Pointer[Component] // nil while the process starts
}

// readier is a component that knows whether it can be counted on.
type readier interface {
	// Ready returns why not.
	Ready() error
}

// endpointConnectionsMax bounds the connections of probes, Prometheus and people.
const endpointConnectionsMax = 512

// openEndpoint listens on addr; Serve begins to answer.
func openEndpoint(addr string, logs servedLogs, self *identity.Source) (*endpoint, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen for metrics: %w", err)
	}
	l = self.Bound(l, endpointConnectionsMax, endpointConnectionsMax/4)
	if self != nil {
		l = tls.NewListener(l, self.ServerOptional())
	}
	mux := http.NewServeMux()
	e := &endpoint{registry: prometheus.NewRegistry(), mux: mux, listener: l, advertised: self.Announced(addr, l.Addr().String())}
	e.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	mux.Handle("GET /metrics", promhttp.HandlerFor(e.registry, promhttp.HandlerOpts{Registry: e.registry}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		var err error
		if c := e.component.Load(); c == nil {
			err = errors.New("starting")
		} else if r, ok := (*c).(readier); ok { // the others are ready once they run
			err = r.Ready()
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /logs", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		// Who follows the log says nothing more.
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		flush := func() { _ = http.NewResponseController(w).Flush() } // a lost client shows at the next write
		_ = logs.of(r.Context()).copyTo(r.Context(), w, r.URL.Query().Get("follow") != "", flush)
	})
	e.server = &http.Server{Handler: self.Handler(mux, "/healthz", "/readyz"),
		ReadHeaderTimeout: identity.HandshakeTimeout, // of TLS, too
		ReadTimeout:       10 * time.Second, IdleTimeout: 2 * time.Minute,
	}
	identity.LimitHeaders(e.server)
	return e, nil
}

// Serve answers requests in the background. stop ends them all, those that follow a log included, and waits for
// the server.
func Serve(server *http.Server, l net.Listener) (stop func() error) {
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		err := server.Shutdown(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			err = server.Close()
		}
		if serr := <-served; !errors.Is(serr, http.ErrServerClosed) {
			err = errors.Join(err, serr)
		}
		return err
	}
}
