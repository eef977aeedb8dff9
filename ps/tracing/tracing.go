// Package tracing tells an OpenTelemetry collector how long the parts of some steps took. Every process
// computes the trace of a step from the run and the step's number, so that nothing is passed along.
package tracing

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// stopTime is how long the last spans may take to their collector.
const stopTime = 2 * time.Second

// Tracer tells the parts of the steps that are traced. A nil one tells nothing. Its methods may be called by
// several goroutines.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	every    uint64
}

// New returns a tracer of one step in every. It sends by OTLP's protocol grpc or http/protobuf to the collector that
// OpenTelemetry's variables in the environment name. role and node name this process.
func New(ctx context.Context, protocol, role, node string, every uint64) (*Tracer, error) {
	exporter, err := newExporter(ctx, protocol)
	if err != nil {
		return nil, fmt.Errorf("traces: %w", err)
	}
	of := resource.NewSchemaless(attribute.String("service.name", "fathom-"+role), attribute.String("service.instance.id", node))
	p := sdk.NewTracerProvider(sdk.WithBatcher(exporter), sdk.WithResource(of), sdk.WithIDGenerator(ids{}))
	return &Tracer{provider: p, tracer: p.Tracer("fathom"), every: every}, nil
}

func newExporter(ctx context.Context, protocol string) (sdk.SpanExporter, error) {
	switch protocol {
	case "grpc":
		return otlptracegrpc.New(ctx)
	case "http/protobuf":
		return otlptracehttp.New(ctx)
	default:
		return nil, fmt.Errorf("the OTLP protocol %q is not supported: use grpc or http/protobuf", protocol)
	}
}

// Close sends what is left, as long as the collector takes it.
func (t *Tracer) Close() error {
	if t == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	return t.provider.Shutdown(ctx)
}

// Step records a whole step that ends now. One process does it. The number is an attribute, because back
// ends list every name of a span.
func (t *Tracer) Step(run, step uint64, start time.Time) {
	if t.traces(step) {
		of := stepOf(run, step)
		_, s := t.tracer.Start(context.WithValue(context.Background(), stepKey{}, of), "step", trace.WithTimestamp(start),
			trace.WithAttributes(attribute.Int64("step", int64(step))))
		s.End()
	}
}

// Part records a part of a step that ends now, and of what: a lane, or a shard.
func (t *Tracer) Part(run, step uint64, part, of string, number int, start time.Time) {
	if t.traces(step) {
		ctx := trace.ContextWithRemoteSpanContext(context.Background(), stepOf(run, step))
		_, s := t.tracer.Start(ctx, part, trace.WithTimestamp(start), trace.WithAttributes(attribute.Int(of, number)))
		s.End()
	}
}

func (t *Tracer) traces(step uint64) bool { return t != nil && step%t.every == 0 }

// stepOf is the span of a step, the same in every process.
func stepOf(run, step uint64) trace.SpanContext {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, run), step))
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID(sum[:16]), SpanID: trace.SpanID(sum[16:24]), TraceFlags: trace.FlagsSampled, Remote: true})
}

// stepKey is that of a step's own span in a context.
type stepKey struct{}

// ids gives a step the span that its parts name as theirs.
type ids struct{}

// NewIDs is called for steps.
func (ids) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	of, _ := ctx.Value(stepKey{}).(trace.SpanContext)
	return of.TraceID(), of.SpanID()
}

// NewSpanID is called for parts.
func (ids) NewSpanID(context.Context, trace.TraceID) (id trace.SpanID) {
	_, _ = rand.Read(id[:]) // it never fails
	return id
}
