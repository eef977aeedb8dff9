package serve

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"
)

// TestLoadBalancersNoticeTheEnd: a server that is to stop is not ready, and still answers.
func TestLoadBalancersNoticeTheEnd(t *testing.T) {
	place := t.TempDir()
	publish(t, place, "1", 1, 0.5)
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: place}}, Linger: time.Hour, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	address, _ := s.Addresses()
	ready := func() int {
		t.Helper()
		r, err := http.Get("http://" + address + "/v2/health/ready")
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		return r.StatusCode
	}
	if got := ready(); got != http.StatusOK {
		t.Errorf("status %d before the end", got)
	}
	stop()
	for ready() != http.StatusServiceUnavailable {
	}
	ask(t, "http://"+address)
	http.DefaultClient.CloseIdleConnections() // it waits for them
	if err := s.drain(); err != nil {
		t.Error(err)
	}
	<-done // that its listeners are closed, which this test did
	if _, err := http.Get("http://" + address + "/v2/health/ready"); err == nil {
		t.Error("it answers after its end")
	}
}
