package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/process/scheduling"
	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/text/show"
)

// ServeOptions say what load a server of fathom serve is measured with.
type ServeOptions struct {
	// Model is an exported model; empty: an untrained DeepFM of 39 fields, with Rows rows.
	Model string
	Rows  int
	// Data are files with the records that are sent; none: numbers that the untrained model knows.
	Data []string
	// Encoding is the character encoding of Data, or empty for the encoding of the model's job.
	Encoding string
	// Protocol is grpc, http, or engine: the scoring alone, in this process.
	Protocol string
	// Candidates are the records of a request, and Context how many of the first fields they share.
	Candidates, Context int
	// Rate is how many requests arrive in a second, at random times; 0: a client sends the next one
	// when it has its answer.
	Rate     float64
	Clients  int
	Duration time.Duration
	// RealTime says that the server has real-time priority, which the clients then take, too. If they alone had it, Linux
	// would move the server's threads out of their way, onto one core while another is idle.
	RealTime bool
	// Start starts a server with a model. It returns its addresses.
	Start func(ctx context.Context, model string) (*Served, error)
	JSON  bool
	Out   io.Writer
}

// Served is a running server.
type Served struct {
	HTTP, GRPC, Metrics string
	Stop                func() error
}

// serveResult is what was measured. Latencies are in milliseconds, from the time at which a request
// was to be sent.
type serveResult struct {
	Bench      string  `json:"bench"`
	Protocol   string  `json:"protocol"`
	Candidates int     `json:"candidates"`
	Context    int     `json:"context_fields"`
	Fields     int     `json:"fields"`
	Rate       float64 `json:"rate,omitempty"`
	Clients    int     `json:"clients"`
	// RealTime: the clients had real-time priority, as if they had a machine of their own.
	RealTime bool    `json:"clients_realtime,omitempty"`
	Requests int     `json:"requests"`
	Failed   int     `json:"failed"`
	Seconds  float64 `json:"seconds"`
	// Ready is how many seconds the server needs from its start until it answers.
	Ready float64 `json:"ready_s,omitempty"`
	// CPUSeconds are those of the server.
	CPUSeconds      float64 `json:"cpu_seconds"`
	RequestsPerS    float64 `json:"requests_per_s"`
	CandidatesPerS  float64 `json:"candidates_per_s"`
	RequestsPerCPUs float64 `json:"requests_per_cpu_s"`
	// CandidatesPerCPUs is what to compare on a machine that does other things, too.
	CandidatesPerCPUs float64 `json:"candidates_per_cpu_s"`
	P50               float64 `json:"p50_ms"`
	P99               float64 `json:"p99_ms"`
	Max               float64 `json:"max_ms"`
	// Others is how many cores other processes used; the clients are in it.
	Others float64 `json:"others"`
}

// Serve measures a server that it starts, or the engine alone.
func Serve(ctx context.Context, o ServeOptions) (err error) {
	dir, err := os.MkdirTemp("", "fathom-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) // it holds nothing of value
	if o.Model == "" {
		o.Model = filepath.Join(dir, "artifact")
		if err := writeServed(ctx, o.Model, o.Rows); err != nil {
			return err
		}
	}
	records, err := o.records(ctx)
	if err != nil {
		return err
	}
	r := serveResult{Bench: "serve", Protocol: o.Protocol, Candidates: o.Candidates, Context: o.Context, Fields: len(records.columns), Rate: o.Rate, Clients: o.Clients}
	var lines []line
	cpu := func() (float64, error) { return control.CPUSeconds(), nil }
	if o.Protocol == "engine" {
		var closeEngine func() error
		if lines, closeEngine, err = o.engineLines(ctx, records); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, closeEngine()) }()
	} else {
		begun := readClock()
		var s *Served
		s, err = o.Start(ctx, o.Model)
		if err != nil {
			return err
		}
		r.Ready = begun.since(1).wall
		defer func() { err = errors.Join(err, s.Stop()) }()
		if lines, err = o.netLines(s, records); err != nil {
			return err
		}
		cpu = func() (float64, error) { return cpuOf(ctx, s.Metrics) }
		defer quietly()()
		r.RealTime = o.RealTime && o.Rate > 0 && scheduling.RealTime() == nil
	}
	if err := o.measure(ctx, &r, lines, cpu); err != nil {
		return err
	}
	for _, l := range lines {
		if err := l.hangUp(); err != nil {
			return err
		}
	}
	return o.show(r)
}

// cpuOf asks a process for the CPU time that it has used.
func cpuOf(ctx context.Context, metrics string) (float64, error) {
	all, missing := profile.Endpoints{Addresses: map[string]string{"serve": metrics}}.Scrape(ctx)
	if len(missing) > 0 {
		return 0, errors.New("the server does not report its CPU time")
	}
	return all[0].Series[profile.CPUSeconds], nil
}

// quietly lets this process collect garbage only when there is much of it: requests would be late meanwhile. Who
// sleeps exactly takes a processor of Go's, so there are two at least.
func quietly() (restore func()) {
	percent, most, processors := debug.SetGCPercent(-1), debug.SetMemoryLimit(512<<20), runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(max(2, processors))
	return func() {
		runtime.GOMAXPROCS(processors)
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(most)
	}
}

// warmShare is the part of the duration before the clock starts.
const warmShare = 0.2

func (o *ServeOptions) measure(ctx context.Context, r *serveResult, lines []line, cpu func() (float64, error)) error {
	if _, err := o.load(ctx, lines, time.Duration(warmShare*float64(o.Duration)), sleepExactly); err != nil {
		return err
	}
	start := readClock()
	before, err := cpu()
	if err != nil {
		return err
	}
	took, err := o.load(ctx, lines, o.Duration, sleepExactly)
	if err != nil {
		return err
	}
	after, err := cpu()
	if err != nil {
		return err
	}
	rep := start.since(1)
	r.Requests, r.Failed, r.Seconds, r.CPUSeconds, r.Others = len(took.ms), took.failed, rep.wall, after-before, show.Finite(rep.others)
	answered := float64(len(took.ms))
	r.RequestsPerS, r.RequestsPerCPUs = answered/rep.wall, show.Finite(answered/r.CPUSeconds)
	r.CandidatesPerS, r.CandidatesPerCPUs = r.RequestsPerS*float64(o.Candidates), r.RequestsPerCPUs*float64(o.Candidates)
	r.P50, r.P99, r.Max = took.at(0.5), took.at(0.99), took.at(1)
	if took.failed > 0 {
		return fmt.Errorf("%d of %d requests failed, the first with: %w", took.failed, took.failed+len(took.ms), took.err)
	}
	return nil
}

func (o *ServeOptions) show(r serveResult) error {
	if o.JSON {
		for _, v := range []*float64{&r.Ready, &r.Seconds, &r.CPUSeconds, &r.RequestsPerS, &r.CandidatesPerS, &r.RequestsPerCPUs, &r.CandidatesPerCPUs, &r.P50, &r.P99, &r.Max, &r.Others} {
			*v = significant(*v)
		}
		return json.NewEncoder(o.Out).Encode(r)
	}
	_, err := fmt.Fprintf(o.Out, `%s, %d candidates, %d of %d fields shared, %d clients, %d cores
answered     %s requests in %.1f s
a second     %s requests, %s candidates
a CPU second %s requests, %s candidates (of the server)
latency      %.2f ms, 99%% below %.2f ms, at most %.2f ms
ready after  %.2f s
others used  %.2f cores
`, r.Protocol, r.Candidates, r.Context, r.Fields, r.Clients, runtime.GOMAXPROCS(0),
		show.Grouped(r.Requests), r.Seconds, short(r.RequestsPerS), short(r.CandidatesPerS), short(r.RequestsPerCPUs), short(r.CandidatesPerCPUs),
		r.P50, r.P99, r.Max, r.Ready, r.Others)
	return err
}
