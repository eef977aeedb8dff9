package cli

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/serve"
)

// TestLoggedRequestsAreData: predict reads the values in the files as the server read those in the
// requests, however clients write them.
func TestLoggedRequestsAreData(t *testing.T) {
	t.Parallel()
	names, rows := clicks(7, 300)
	artifact, _ := untrainedModel(t, names, rows)
	dir := t.TempDir()
	s, err := serve.New(t.Context(), serve.Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []serve.Source{{Name: "m", Location: artifact}},
		LogRequests: dir, LogShare: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	address, _ := s.Addresses()
	rng := rand.New(rand.NewPCG(7, 5))
	var want []string
	for from := 0; from < len(rows); from += 10 {
		var records []string
		for _, row := range rows[from : from+10] {
			records = append(records, record(rng, names, row))
		}
		want = append(want, asked(t, "http://"+address, `{"records": [`+strings.Join(records, ",")+`]}`)...)
	}
	for _, body := range []string{
		`{"records": [{"user": 17, "tags": {"Drama": 0.5, "Comedy": 2}, "price": 1.5}, {"tags": "Drama|7"}, {}]}`,
		`{"context": {"user": 17, "tags": ["Drama", null]}, "candidates": [{"page": "home"}, {"page": true, "age": "NaN"}]}`,
	} {
		want = append(want, asked(t, "http://"+address, body)...)
	}
	stop()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	code, out, errs := command(t, nil, "predict", "--model", artifact, "--data", filepath.Join(dir, "m"))
	if code != app.ExitDone {
		t.Fatal(errs)
	}
	got := strings.Fields(out)[1:]
	if len(got) != len(want) {
		t.Fatalf("%d records are logged, want %d", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			t.Errorf("record %d: the score of the file is %s, that of the request was %s", i, got[i], want[i])
		}
	}
}
