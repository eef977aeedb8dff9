// Package process is what every long-running process of fathom shares: its log, whose newest
// lines it serves, its HTTP endpoint, its audit trail, its profiles and the look at its
// certificate. A command hands Run how to build the component that does the work.
package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/deploy/logfile"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/ps/tracing"
)

// Options are what a process is started with.
type Options struct {
	Role identity.Role
	Name string // stable over restarts and unique in the cluster
	// Metrics is the address that the HTTP endpoint listens on, AdvertiseMetrics
	// the one told to others; empty: the same.
	Metrics, AdvertiseMetrics string
	ProfileDir                string // of pprof files; empty: none
	// AuditFile is where the audit trail goes besides standard output; empty: nowhere.
	AuditFile string
	LogLevel  slog.Level
	// Credentials loads what secures all connections; nil is plain text.
	Credentials func(*slog.Logger) (*identity.Source, error)
	Out, Err    io.Writer
	// Host runs another node in this process, once this one is ready; nil: there is none.
	Host func(context.Context) error
}

// Process is what a component is built with.
type Process struct {
	Log *slog.Logger
	// Registry is of the metrics that the endpoint serves at MetricsAddress.
	Registry       prometheus.Registerer
	MetricsAddress string
	Identity       *identity.Source // nil: plain text
	Tracer         *tracing.Tracer  // nil: nobody wants traces
	endpoint       *endpoint
}

// ServePage lets the endpoint serve a page for people, at /page.
func (p *Process) ServePage(page http.Handler) { p.endpoint.mux.Handle("GET /page", page) }

// Component is a started part of the system. Run returns when ctx ends, with
// nil or ctx's error, or earlier when it cannot go on.
type Component interface {
	Run(ctx context.Context) error
}

// Run sets up logging and the endpoint, lets build make the component, announces
// it on standard output with the facts that build returns, names and values in
// turn, and runs it. The end of ctx is the orderly way to stop a process, so it is
// no error.
func Run(ctx context.Context, o Options, build func(*Process) (c Component, facts []string, err error)) (err error) {
	subject := strings.TrimSuffix(string(o.Role)+" "+o.Name, " "+string(o.Role)) // serve, not serve serve
	failed := func(err error) error { return fmt.Errorf("%s: %w", subject, err) }
	if err := CheckOpenFiles(); err != nil {
		return failed(err)
	}
	newfile.RemoveAbandoned() // this process may replace one that was killed
	stopProfile, err := profile.Start(o.ProfileDir, o.Name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopProfile()) }()
	logs := newServedLogs(logRingBytes)
	log := logs.logger(o.Err, o.LogLevel).With("node", o.Name)
	slog.SetDefault(log) // for libraries that write to the standard logger
	go followEnvironment(ctx, log)
	self, err := o.Credentials(log)
	if err != nil {
		return failed(err)
	}
	closeAudit, err := o.audit(self, log)
	if err != nil {
		return fault.Input(err)
	}
	defer func() { err = errors.Join(err, closeAudit()) }()
	e, err := openEndpoint(o.Metrics, logs, self)
	if err != nil {
		return err
	}
	e.advertised = cmp.Or(o.AdvertiseMetrics, e.advertised)
	watchExpiry(ctx, self, log, e.registry)
	stop := Serve(e.server, e.listener)
	defer func() { err = errors.Join(err, stop()) }()

	tracer, err := o.tracer(ctx)
	if err != nil {
		return fault.Input(err)
	}
	defer func() {
		if lost := tracer.Close(); lost != nil { // nothing depends on them
			log.Warn("the last traces are lost", "error", lost)
		}
	}()
	c, facts, err := build(&Process{Log: log, Registry: e.registry, MetricsAddress: e.advertised, Identity: self, Tracer: tracer, endpoint: e})
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
		log.Info("stopped before it was ready")
		return nil
	}
	if errors.Is(err, identity.ErrHost) {
		err = fault.Input(err)
	}
	if err != nil {
		return failed(err)
	}
	e.component.Store(&c)
	var ready strings.Builder
	fmt.Fprintf(&ready, "ready role=%s name=%s", o.Role, o.Name)
	for i := 0; i+1 < len(facts); i += 2 {
		fmt.Fprintf(&ready, " %s=%s", facts[i], facts[i+1])
	}
	fmt.Fprintln(o.Out, ready.String()+" metrics="+e.advertised)
	err, hostErr := runWithHost(ctx, c, o.Host)
	if err != nil {
		return errors.Join(failed(err), hostErr)
	}
	log.Info("stopped")
	return hostErr
}

// audit begins the audit trail of the process, on its standard output and in the
// file that was asked for. The process closes it after all that serves.
func (o *Options) audit(self *identity.Source, log *slog.Logger) (closeFile func() error, err error) {
	trail, closeFile := []io.Writer{o.Out}, func() error { return nil }
	if o.AuditFile != "" {
		if self == nil {
			return nil, errors.New("--audit-file goes with certificates, which tell who asked: not with --insecure")
		}
		file, err := logfile.Open(o.AuditFile, logfile.Options{MaxBytes: 16 << 20, Backups: 4, Perm: 0o600, Sync: true})
		if err != nil {
			return nil, fmt.Errorf("open audit file: %w", err)
		}
		trail, closeFile = append(trail, file), file.Close
	}
	self.SetAudit(identity.NewAudit(o.Name, log, trail...))
	return closeFile, nil
}

// NewLogger writes text lines of at least the level.
func NewLogger(w io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
}
