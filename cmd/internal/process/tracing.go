package process

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"

	"github.com/fathom-train/fathom/ps/tracing"
)

const (
	// endpointEnv is OpenTelemetry's own variable for the address of a collector.
	endpointEnv = "OTEL_EXPORTER_OTLP_ENDPOINT"
	// traceEveryEnv says of how many steps one is traced.
	traceEveryEnv     = "FATHOM_TRACE_EVERY"
	traceEveryDefault = 100
)

// tracer returns the tracer that the environment asks for; nil without a collector.
func (o *Options) tracer(ctx context.Context) (*tracing.Tracer, error) {
	if os.Getenv(endpointEnv) == "" {
		return nil, nil
	}
	every := uint64(traceEveryDefault)
	if text := os.Getenv(traceEveryEnv); text != "" {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil || n == 0 {
			return nil, fmt.Errorf("%s=%s: want the number of steps of which one is traced", traceEveryEnv, text)
		}
		every = n
	}
	protocol := cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"), os.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL"), "grpc")
	return tracing.New(ctx, protocol, string(o.Role), o.Name, every)
}
