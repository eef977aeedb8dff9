package process

import (
	"strings"
	"testing"
)

func TestTracesNeedACollectorAndANumber(t *testing.T) {
	o := &Options{Role: "ps", Name: "ps-0"}
	t.Setenv(endpointEnv, "")
	if tracer, err := o.tracer(t.Context()); tracer != nil || err != nil {
		t.Errorf("without a collector: %v, %v", tracer, err)
	}
	t.Setenv(endpointEnv, "http://127.0.0.1:1")
	for _, every := range []string{"0", "often", "-1"} {
		t.Setenv(traceEveryEnv, every)
		if _, err := o.tracer(t.Context()); err == nil {
			t.Errorf("every %s steps is no number", every)
		}
	}
}

func TestAnUnknownTracingProtocolIsRefused(t *testing.T) {
	t.Setenv(endpointEnv, "http://127.0.0.1:4317")
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/json")
	if _, err := new(Options).tracer(t.Context()); err == nil || !strings.Contains(err.Error(), `"http/json" is not supported`) {
		t.Errorf("error %v", err)
	}
}
