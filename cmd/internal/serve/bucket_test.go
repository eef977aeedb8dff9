package serve

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// TestFollowingABucketThatHangs, as a role that has s3:GetObject alone: S3 answers it 403 for a missing key.
func TestFollowingABucketThatHangs(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("models"); err != nil {
		t.Fatal(err)
	}
	store := gofakes3.New(backend).Server()
	var hangs atomic.Bool
	var requests atomic.Int64
	hung := make(chan struct{})
	writer := httptest.NewServer(store)
	defer writer.Close()
	reader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if hangs.Swap(false) {
			hung <- struct{}{}
			<-r.Context().Done()
		} else if _, err := backend.HeadObject("models", strings.TrimPrefix(r.URL.Path, "/models/")); err != nil || r.Method == http.MethodPut {
			w.WriteHeader(http.StatusForbidden)
		} else {
			store.ServeHTTP(w, r)
		}
	}))
	defer reader.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	const place = "s3://models/clicks?region=us-east-1&use_path_style=true&endpoint="
	handOut := func(name string, step uint64) {
		t.Helper()
		dir := filepath.Join(t.TempDir(), name)
		write(t, dir, name, constant{step: step}, scoreOf(step))
		if err := artifact.Store(t.Context(), dir, checkpoint.Join(place+writer.URL, name)); err != nil {
			t.Fatal(err)
		}
		if err := artifacttest.SetNewest(t.Context(), place+writer.URL, name); err != nil {
			t.Fatal(err)
		}
	}
	var log bytes.Buffer
	handOut("1", 1)
	m, _ := followingLogged(t, place+reader.URL, slog.NewTextHandler(&log, nil))
	requests.Store(0)
	if m.look(t.Context(), time.Now()); requests.Load() > 5 { // the pointer, and two missing files with the refused listing that follows each
		t.Errorf("%d requests to learn that nothing has changed", requests.Load())
	}

	usual := lookMost
	lookMost = time.Second
	hangs.Store(true)
	looked := make(chan struct{})
	go func() { m.look(t.Context(), time.Now()); close(looked) }()
	<-hung
	if !m.taking.TryLock() {
		t.Fatal("going back would wait for the store")
	}
	m.taking.Unlock()
	<-looked
	lookMost = usual
	if s := m.status(); !strings.Contains(s.Error, "newest: no answer within 1s") || !strings.Contains(log.String(), s.Error) {
		t.Errorf("the status is %+v, the log:\n%s", s, &log)
	}

	handOut("2", 2)
	m.look(t.Context(), time.Now())
	if s := m.status(); s.Step != 2 || s.Error != "" || strings.Contains(log.String(), "WARN") {
		t.Errorf("the status is %+v, the log:\n%s", s, &log)
	}

	// The role can neither list nor write. It still finds the earlier model, and obeys the rollbacks of others.
	restarted := replica(t, place+reader.URL)
	goBack(t, restarted, "", http.StatusOK)
	if s := answers(t, restarted, "1"); s.Warning == "" {
		t.Errorf("the status is %+v", s)
	}
	if err := artifact.Withdraw(t.Context(), place+writer.URL, "2", "1"); err != nil {
		t.Fatal(err)
	}
	if m.look(t.Context(), time.Now()); m.status().Step != 1 {
		t.Errorf("the status is %+v", m.status())
	}
}
