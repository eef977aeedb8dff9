package bench

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestLoadEndsInTime although the next requests would arrive much later.
func TestLoadEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make([]line, 64)
		for i := range lines {
			lines[i] = newInOrder(func(int) error { return nil })
			defer lines[i].hangUp()
		}
		start := time.Now()
		took, err := (&ServeOptions{Rate: 50}).load(t.Context(), lines, 2*time.Second, time.Sleep)
		if got := time.Since(start); err != nil || got != 2*time.Second || len(took.ms) < 60 || len(took.ms) > 140 {
			t.Errorf("%d requests in %s, %v", len(took.ms), got, err)
		}
	})
}

func TestServeReportsAServerThatStopsBadly(t *testing.T) {
	t.Parallel()
	crashed := errors.New("the server has crashed")
	start := func(context.Context, string) (*Served, error) { // without an address, so that the measurement ends at once
		return &Served{Stop: func() error { return crashed }}, nil
	}
	err := Serve(t.Context(), ServeOptions{Rows: 3900, Protocol: "grpc", Candidates: 1, Clients: 1, Start: start})
	if !errors.Is(err, crashed) {
		t.Errorf("error %v, want %v", err, crashed)
	}
}
