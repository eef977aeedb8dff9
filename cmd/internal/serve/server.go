// Package serve is the inference server. It decodes HTTP and gRPC requests, keeps the served models up to date with their
// stores, and exports metrics. The scoring itself is in package engine.
package serve

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/internal/serve/intake"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// Limits of a request.
const (
	// RequestBytesMax limits the size of the body.
	RequestBytesMax = 32 << 20
	// RecordsMax limits the number of records.
	RecordsMax = 1 << 14
	// readTimeout is how long the body of a request may take.
	readTimeout = 10 * time.Second
	// answerTimeout is how long a request may take in all, until the client has read its answer.
	answerTimeout = 30 * time.Second
	// drainTimeout is how long open requests get to finish at shutdown.
	drainTimeout = 20 * time.Second
)

// Config is what a Server needs.
type Config struct {
	// Listen and GRPC are the addresses of the two protocols.
	Listen, GRPC string
	Models       []Source
	// Wait makes New wait for models that are not there yet.
	Wait bool
	// Catalog names the files with the items. They are read again whenever they change.
	Catalog []string
	// ForceCatalog loads them without a comparison with the rows in service.
	ForceCatalog bool
	// Decimal is their decimal separator, or empty for that of training.
	Decimal string
	// Encoding is their character encoding, or empty for the default.
	Encoding string
	// TableCache is the directory from which the tables are mapped. If it is empty, they are in memory.
	TableCache string
	// Versions is how many of a store's recent versions are served, besides the labelled ones. 0 means 1.
	Versions int
	Identity *identity.Source // nil: plain text
	// Local refuses HTTP requests that name another machine, or that come from a web page.
	Local    bool
	Registry prometheus.Registerer // nil: metrics are not exported
	// Linger is how long the server keeps answering at shutdown while it reports not ready, so that load
	// balancers have time to send requests elsewhere.
	Linger time.Duration
	// LogRequests is the directory or URL of the request log, or empty for none. LogShare is the fraction that is logged.
	LogRequests string
	LogShare    float64
	// LogKeep are columns that the log keeps although no model reads them.
	LogKeep []string
	// Events says where POST /v1/events and POST /v1/feedback keep what they take. Without a folder, they take nothing.
	Events intake.Config
	// Split shares the users among the versions of a model, by texts such as canary=10. SplitBy is the user's column, or empty.
	Split   []string
	SplitBy string
	Log     *slog.Logger
}

// Source is a model to serve: the directory or URL of an artifact or a store, and the name that requests use.
// An empty name means the name of the model's job.
type Source struct{ Name, Location string }

// Server answers requests.
type Server struct {
	Config
	models   map[string]*followed
	metrics  *metrics
	requests *requestLog // nil: none are logged
	eventsOf *followed   // the model that takes events, or nil
	itemsOf  *followed   // the model whose catalog completes requests for scores, or nil
	split    split
	http     *http.Server
	grpc     *grpc.Server
	// feedbackOf is the model that takes labelled records, or nil.
	feedbackOf *followed
	// stopping is set at shutdown, when requests should go to other servers.
	stopping atomic.Bool
	// connections counts the open HTTP connections.
	connections atomic.Int64
	// listeners of http and of grpc.
	listeners [2]net.Listener
}

// New opens the models and listens.
func New(ctx context.Context, c Config) (s *Server, err error) {
	garbage := engine.GarbageBytes()
	if c.TableCache != "" {
		garbage = min(garbage, 32<<20) // the memory is of more use as page cache
	}
	keepBallast(garbage)
	keepHeadroom()
	s = &Server{Config: c, models: map[string]*followed{}, metrics: newMetrics(c.Registry)}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if c.LogRequests != "" {
		if s.requests, err = newRequestLog(ctx, c, s.metrics); err != nil {
			return s, err
		}
	}
	if err := s.awaitModels(ctx); err != nil { // before it listens, so that clients are refused at once
		return s, err
	}
	for i, address := range []string{c.Listen, c.GRPC} {
		if s.listeners[i], err = net.Listen("tcp", address); err != nil {
			return s, err
		}
	}
	for _, from := range c.Models {
		m, err := s.open(ctx, from)
		if err != nil {
			return s, err
		}
		if s.models[m.name] != nil {
			return s, errors.Join(fault.Input(fmt.Errorf("two models have the name %s: name them with --model NAME=%s", m.name, from.Location)), m.close())
		}
		s.models[m.name] = m
	}
	if c.Decimal != "" && (len(c.Catalog) == 0 || c.Decimal != "." && c.Decimal != ",") {
		return s, fault.Input(errors.New("--decimal is a point or a comma, and needs --catalog: requests always have decimal points"))
	}
	if c.ForceCatalog && len(c.Catalog) == 0 {
		return s, fault.Input(errors.New("--force-catalog needs --catalog"))
	}
	if c.Encoding != "" && len(c.Catalog) == 0 {
		return s, fault.Input(errors.New("--encoding needs --catalog: requests are always UTF-8"))
	}
	if err := s.openItems(ctx); err != nil {
		return s, err
	}
	if err := s.parseSplit(); err != nil {
		return s, err
	}
	if c.Events.Folder != "" {
		if err := s.openEvents(ctx); err != nil {
			return s, err
		}
	}
	if c.Registry != nil {
		c.Registry.MustRegister(drift(s.models))
	}
	s.http = &http.Server{
		Handler: s.partingWith(s.routes()), ConnState: s.count, ReadHeaderTimeout: identity.HandshakeTimeout, ReadTimeout: readTimeout, WriteTimeout: answerTimeout,
		IdleTimeout: 2 * time.Minute, ErrorLog: log.New(&complaints{log: c.Log}, "", 0),
	}
	identity.LimitHeaders(s.http)
	if c.Identity != nil {
		s.http.TLSConfig = c.Identity.ServerOptional()
	}
	s.grpc = grpc.NewServer(append(c.Identity.Interceptors(c.Log), grpc.Creds(c.Identity.Listener()), grpc.ChainUnaryInterceptor(s.call), grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(grpcproto.Name)}), grpc.NumStreamWorkers(callWorkers),
		grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow),
		grpc.MaxConcurrentStreams(1024), grpc.MaxHeaderListSize(identity.HeaderBytesMax), grpc.ConnectionTimeout(identity.HandshakeTimeout),
		// Pings find clients that have stopped reading. The age limit makes clients reconnect, which picks up new
		// certificates and rebalances the load.
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: answerTimeout,
			MaxConnectionIdle: identity.ConnectionIdle, MaxConnectionAge: identity.ConnectionAge, MaxConnectionAgeGrace: time.Minute}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}))...)
	s.grpc.RegisterService(service(), inference{s: s})
	return s, nil
}

// Addresses returns the addresses that the server listens on.
func (s *Server) Addresses() (http, grpc string) {
	return s.listeners[0].Addr().String(), s.listeners[1].Addr().String()
}

// Run answers requests until ctx ends, and then finishes the open ones.
func (s *Server) Run(ctx context.Context) (err error) {
	follow, stop := context.WithCancel(ctx)
	var following sync.WaitGroup
	for _, m := range s.models {
		following.Go(func() { m.follow(follow) })
		if m.store.pointer != nil {
			following.Go(func() { m.watchFollower(follow) })
		}
		if len(s.Catalog) > 0 && m.items() != nil || m.replaces {
			following.Go(func() { m.followCatalog(follow) })
		}
	}
	var lost error
	taking, stopTaking := context.WithCancel(context.WithoutCancel(ctx)) // open requests still bring events
	if s.eventsOf != nil {
		following.Go(func() { lost = s.eventsOf.events.Run(taking) })
	}
	if s.feedbackOf != nil {
		following.Go(func() { lost = s.feedbackOf.feedback.Run(taking) })
	}
	defer func() {
		stop()
		stopTaking()
		following.Wait() // nobody else changes models while they are closed
		err = errors.Join(err, lost, s.close())
	}()
	served := make(chan error, 2)
	go func() {
		if s.Identity != nil {
			served <- s.http.ServeTLS(s.listeners[0], "", "")
		} else {
			served <- s.http.Serve(s.listeners[0])
		}
	}()
	go func() { served <- s.grpc.Serve(s.listeners[1]) }()
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	}
	s.stopping.Store(true)
	select {
	case err := <-served:
		return err
	case <-time.After(s.Linger):
	}
	return s.drain()
}

// drain stops accepting requests and waits for the open ones.
func (s *Server) drain() error {
	late, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	defer context.AfterFunc(late, s.grpc.Stop)()
	var calls sync.WaitGroup
	calls.Go(s.grpc.GracefulStop)
	s.part()
	err := s.http.Shutdown(late)
	calls.Wait()
	if errors.Is(err, context.DeadlineExceeded) {
		s.Log.Warn("requests were cut off, because their clients took too long", "after", drainTimeout)
		return s.http.Close()
	}
	if errors.Is(err, net.ErrClosed) {
		return nil // part has closed the listener
	}
	return err
}

// close frees what New has made.
func (s *Server) close() error {
	var errs []error
	for _, l := range s.listeners {
		if l != nil {
			if err := l.Close(); !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	for _, c := range s.models {
		errs = append(errs, c.close())
	}
	s.requests.close()
	return errors.Join(errs...)
}

// errStops is the only reason not to be ready, because New returns only after all models are loaded.
var errStops = errors.New("the server is shutting down")

// Ready reports whether requests should come here.
func (s *Server) Ready() error {
	if s.stopping.Load() {
		return errStops
	}
	for _, m := range s.models {
		if err := m.standing.Load().current.model.Damaged(); err != nil {
			return err
		}
	}
	return nil
}

// call is the gRPC interceptor.
func (s *Server) call(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	answer, err := next(ctx, request)
	return answer, s.counted(err)
}

// counted counts the error of a call, if it has one, and returns it.
func (s *Server) counted(err error) error {
	if err != nil {
		s.metrics.failed.WithLabelValues(status.Code(err).String()).Inc()
	}
	return err
}

// model finds a model by its name, which may be left out when there is one.
func (s *Server) model(name string) (*followed, error) {
	if name == "" && len(s.models) == 1 {
		for _, m := range s.models {
			return m, nil
		}
	}
	if m := s.models[name]; m != nil {
		return m, nil
	}
	known := strings.Join(slices.Sorted(maps.Keys(s.models)), ", ")
	return nil, failure{http.StatusNotFound, fmt.Errorf("there is no model %q: name one of %s", name, known)}
}

// begin begins a request to a version of a model. An empty version means the current one.
func (s *Server) begin(name, version string) (*engine.Request, error) {
	m, err := s.model(name)
	if err != nil {
		return nil, err
	}
	return m.request(version)
}
