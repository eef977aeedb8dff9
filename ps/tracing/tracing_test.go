package tracing

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// spans is a collector that keeps what it gets.
type spans struct {
	collector.UnimplementedTraceServiceServer
	mu    sync.Mutex
	names map[string]string // by trace and span
	of    map[string]string // by name: trace and parent
}

func (s *spans) Export(_ context.Context, r *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, resource := range r.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				name := span.GetName()
				for _, a := range span.GetAttributes() {
					name += fmt.Sprintf(" %s=%d", a.GetKey(), a.GetValue().GetIntValue())
				}
				s.names[string(span.GetTraceId())+string(span.GetSpanId())] = name
				s.of[name] = string(span.GetTraceId()) + string(span.GetParentSpanId())
			}
		}
	}
	return &collector.ExportTraceServiceResponse{}, nil
}

// ServeHTTP takes spans by OTLP over HTTP.
func (s *spans) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request collector.ExportTraceServiceRequest
	body, err := io.ReadAll(r.Body)
	if err != nil || r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	_, _ = s.Export(r.Context(), &request)
}

// What a worker and a server tell of a step becomes one trace.
func TestTheProcessesShareTheTraceOfAStep(t *testing.T) {
	for _, protocol := range []string{"grpc", "http/protobuf"} {
		t.Run(protocol, func(t *testing.T) { shareTheTrace(t, protocol) })
	}
}

func shareTheTrace(t *testing.T, protocol string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	got := &spans{names: map[string]string{}, of: map[string]string{}}
	if protocol == "grpc" {
		server := grpc.NewServer()
		collector.RegisterTraceServiceServer(server, got)
		go func() { _ = server.Serve(l) }()
		defer server.Stop()
	} else {
		server := &http.Server{Handler: got}
		go func() { _ = server.Serve(l) }()
		defer server.Close()
	}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://"+l.Addr().String())
	start := time.Now()
	var all []*Tracer
	for _, role := range []string{"worker", "ps"} {
		tracer, err := New(t.Context(), protocol, role, role+"-0", 10)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, tracer)
	}
	all[0].Part(7, 20, "pull", "lane", 1, start)
	all[0].Step(7, 20, start)
	all[0].Step(7, 21, start) // is not traced
	all[1].Part(7, 20, "commit", "shard", 1, start)
	all[1].Part(7, 30, "late", "shard", 1, start) // of a step that nobody told of
	for _, tracer := range all {
		if err := tracer.Close(); err != nil {
			t.Fatal(err)
		}
	}
	parents := map[string]string{}
	for name, parent := range got.of {
		parents[name] = got.names[parent]
	}
	want := map[string]string{"step step=20": "", "pull lane=1": "step step=20", "commit shard=1": "step step=20", "late shard=1": ""}
	if diff := cmp.Diff(want, parents); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestANilTracerTellsNothing(t *testing.T) {
	t.Parallel()
	var none *Tracer
	none.Step(1, 100, time.Now())
	none.Part(1, 100, "pull", "lane", 0, time.Now())
	if err := none.Close(); err != nil {
		t.Error(err)
	}
}
