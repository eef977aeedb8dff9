package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/bench"
)

func newBenchServe(a *app.App) *cobra.Command {
	var (
		o   bench.ServeOptions
		out app.Output
	)
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Measure the latency and throughput of fathom serve",
		Long: `Measure the latency and throughput of fathom serve.

This starts a server on this machine, sends it requests, and stops it.

With --rate, requests arrive at random times whether or not the server keeps up, and
latency is measured from the time at which a request was due. Without --rate, each
client sends its next request as soon as it has an answer, which measures the maximum
throughput.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := app.CheckCPU(); err != nil {
				return err
			}
			if err := checkServeBench(&o); err != nil {
				return app.WithUsage(err, cmd.UseLine())
			}
			o.JSON, o.Out = out == app.OutputJSON, a.Out
			o.Start = func(ctx context.Context, model string) (*bench.Served, error) {
				return startServer(ctx, a, model, o.RealTime)
			}
			return bench.Serve(cmd.Context(), o)
		},
	}
	out.Add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.Model, "model", "", app.ModelHelp+" (default an untrained DeepFM: 39 fields, 16 dimensions, layers 400, 400, 400)")
	flags.IntVar(&o.Rows, "rows", 1_000_000, "embedding rows of the untrained model, divided evenly among its 39 fields")
	flags.StringArrayVar(&o.Data, "data", nil, "file or URL with the records to send; may be given several times")
	flags.StringVar(&o.Encoding, "encoding", "", "encoding of text files, such as windows-1252")
	flags.StringVar(&o.Protocol, "protocol", "grpc", "grpc, http, or engine, which scores in this process without a network")
	flags.IntVar(&o.Candidates, "candidates", 100, "records per request")
	flags.IntVar(&o.Context, "context-fields", 0, "number of leading fields that all records of a request share; they are sent once")
	flags.Float64Var(&o.Rate, "rate", 0, "requests per second (default: as many as the server can answer)")
	flags.BoolVar(&o.RealTime, "realtime", false, "start the server with --realtime; with --rate the clients take the same priority")
	flags.IntVar(&o.Clients, "clients", 0, "connections (default 2, with --rate 64)")
	flags.DurationVar(&o.Duration, "duration", 5*time.Second, "how long to measure, after a fifth of it to warm up")
	return cmd
}

func checkServeBench(o *bench.ServeOptions) error {
	if o.Clients == 0 {
		if o.Clients = 2; o.Rate > 0 {
			o.Clients = 64
		}
	}
	switch {
	case o.Protocol != "grpc" && o.Protocol != "http" && o.Protocol != "engine":
		return fmt.Errorf("--protocol %s: want grpc, http or engine", o.Protocol)
	case o.Candidates < 1 || o.Candidates > 10_000 || o.Context < 0 || o.Clients < 1 || o.Clients > 4096 || o.Rate < 0:
		return errors.New("--candidates is 1 to 10000, --clients 1 to 4096; --context-fields and --rate are not negative")
	case o.Duration < 10*time.Millisecond || o.Duration > time.Hour:
		return errors.New("--duration is 10ms to 1h")
	}
	return nil
}

// startServer starts this program as a server on loopback addresses.
func startServer(ctx context.Context, a *app.App, model string, realTime bool) (*bench.Served, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := []string{"serve", "--model", "bench=" + model, "--listen", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--insecure", "--log-level", "warn"}
	cmd := exec.CommandContext(ctx, binary, append(args, fmt.Sprint("--realtime=", realTime))...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Stderr = a.Err
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop := func() error {
		return errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait())
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("the server did not start: %w", cmp.Or(cmd.Wait(), err))
	}
	s := &bench.Served{Stop: stop}
	for fact := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(fact, "=")
		if to := map[string]*string{"http": &s.HTTP, "grpc": &s.GRPC, "metrics": &s.Metrics}[name]; to != nil {
			*to = value
		}
	}
	return s, nil
}
