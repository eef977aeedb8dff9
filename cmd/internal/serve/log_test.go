package serve

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// TestRequestsAreAnsweredWithoutALog: what cannot be written is counted as lost.
func TestRequestsAreAnsweredWithoutALog(t *testing.T) {
	place, dir := t.TempDir(), t.TempDir()
	publish(t, place, "1", 1, 0.5)
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: place}}, LogRequests: dir, LogShare: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "clicks"), nil, 0o600); err != nil { // where the folder of the model should be
		t.Fatal(err)
	}
	web := httptest.NewServer(s.routes())
	for range 5 {
		ask(t, web.URL)
	}
	web.Close()
	if err := s.close(); err != nil {
		t.Error(err)
	}
	if written, lost := testutil.ToFloat64(s.metrics.logged.WithLabelValues("written")), testutil.ToFloat64(s.metrics.logged.WithLabelValues("lost")); written != 0 || lost != 10 {
		t.Errorf("%v records are written and %v lost, want 10", written, lost)
	}
}

// TestHugeRequestsAreNotLogged, but answered: what is kept of them takes little memory.
func TestHugeRequestsAreNotLogged(t *testing.T) {
	place, dir := t.TempDir(), t.TempDir()
	publish(t, place, "1", 1, 0.5)
	s, err := New(t.Context(), Config{Listen: "127.0.0.1:0", GRPC: "127.0.0.1:0", Models: []Source{{Location: place}}, LogRequests: dir, LogShare: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	list := `{"page": [0` + strings.Repeat(",0", 60000) + `]}`
	for _, body := range []string{`{"records": [` + list + strings.Repeat(","+list, 17) + `]}`, `{"records": [{"page": 1}]}`} {
		if code, text := posted(s, "/v1/predict", body); code != http.StatusOK {
			t.Errorf("%d: %s", code, text)
		}
	}
	if err := s.close(); err != nil {
		t.Error(err)
	}
	if written, lost := testutil.ToFloat64(s.metrics.logged.WithLabelValues("written")), testutil.ToFloat64(s.metrics.logged.WithLabelValues("lost")); written != 1 || lost != 18 {
		t.Errorf("%v records are written and %v lost, want 1 and 18", written, lost)
	}
}

// missingOnce is a bucket whose folder does not exist at the first write.
type missingOnce struct {
	checkpoint.Bucket
	tried bool
}

func (b *missingOnce) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if !b.tried {
		b.tried = true
		return syscall.ENOENT
	}
	return b.Bucket.Create(ctx, name, write)
}

func TestTheLogWaitsForItsBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := Config{LogRequests: "file://" + dir, LogShare: 1, Log: slog.New(slog.DiscardHandler)}
		c.Events.Folder, c.Events.Flush = "events", time.Second
		l, err := newRequestLog(t.Context(), c, newMetrics(nil))
		obstacle := filepath.Join(dir, "shop"+shownSuffix)
		if err = errors.Join(err, os.WriteFile(obstacle, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		defer l.close()
		l.uploads.to = &missingOnce{Bucket: l.uploads.to}
		l.addList("shop", &shown{userColumn: "user", catalog: []string{"item"}, time: time.Now(), items: []shownItem{{cells: []string{"p1"}}}})
		time.Sleep(5 * time.Second) // virtual
		if err := os.Remove(obstacle); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if files, _ := filepath.Glob(obstacle + "/*.parquet"); len(files) != 1 || testutil.ToFloat64(l.written) != 1 {
			t.Errorf("before the server has ended, the bucket has %v", files)
		}
	})
}
