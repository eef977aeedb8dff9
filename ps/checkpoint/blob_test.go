package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// s3 starts an S3-compatible server on the loopback and returns the location of
// a folder in a bucket of it.
func s3(t *testing.T) (location string, uploaded *atomic.Int64) {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("models"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(backend).Server()
	parts := new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.URL.Query().Has("partNumber") {
			parts.Add(1)
		}
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/refused/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fake.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return fmt.Sprintf("s3://models/team/ctr?region=us-east-1&endpoint=%s&use_path_style=true", server.URL), parts
}

// TestLargeFilesHaveLargerParts: S3 takes 10,000 parts of a file.
// Fault D24: a shard larger than an object store's usual parts allow.
func TestLargeFilesHaveLargerParts(t *testing.T) {
	location, parts := s3(t)
	b, err := Open(t.Context(), location)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ said, want int64 }{{0, 3}, {100 << 30, 1}} { // parts of 8 MiB, and of 20 MiB and more
		parts.Store(0)
		err := CreateSized(t.Context(), b, "shard", uint64(c.said), func(w io.Writer) error {
			_, err := w.Write(make([]byte, 20<<20))
			return err
		})
		if err != nil || max(parts.Load(), 1) != c.want {
			t.Errorf("a file of %d bytes: 20 MiB are %d parts, want %d; error %v", c.said, parts.Load(), c.want, err)
		}
	}
	if n := uint64(2 << 40); n/uint64(partBytes(n)) > 10_000/2 {
		t.Errorf("parts of %d bytes for 2 TiB", partBytes(n))
	}
}

// TestBuckets holds both kinds of bucket to the contract of Bucket.
func TestBuckets(t *testing.T) {
	store, _ := s3(t)
	for name, location := range map[string]string{"directory": t.TempDir(), "s3": store} {
		t.Run(name, func(t *testing.T) {
			ctx := context.Background()
			b, err := Open(ctx, location)
			if err != nil {
				t.Fatal(err)
			}
			put := func(name, text string, fail error) error {
				return b.Create(ctx, name, func(w io.Writer) error {
					_, err := io.WriteString(w, text)
					return errors.Join(err, fail)
				})
			}
			if _, err := b.Open(ctx, "a/x"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("a file that is not there: %v", err)
			}
			for _, n := range []string{"a/x", "a/b/y", "ab/z"} {
				if err := put(n, "of "+n, nil); err != nil {
					t.Fatal(err)
				}
			}
			some := make([]byte, 3)
			if err := ReadRange(ctx, b, "a/b/y", 3, some); err != nil || string(some) != "a/b" {
				t.Errorf("a range is %q: %v", some, err)
			}
			if err := ReadRange(ctx, b, "a/b/y", 6, some); err == nil {
				t.Error("a range beyond the end gives no error")
			}
			full := errors.New("full")
			if err := put("a/half", "half", full); !errors.Is(err, full) {
				t.Errorf("a write that fails: %v", err)
			}
			if err := put("a/x", "other", full); !errors.Is(err, full) {
				t.Errorf("a write that fails: %v", err)
			}
			r, err := b.Open(ctx, "a/x")
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(r)
			if err := errors.Join(err, r.Close()); err != nil || string(text) != "of a/x" {
				t.Errorf("read %q, error %v", text, err)
			}
			if names, err := b.List(ctx, "a"); err != nil || strings.Join(names, " ") != "a/b/y a/x" {
				t.Errorf("below a: %v, error %v", names, err)
			}
			for range 2 {
				if err := b.Delete(ctx, "a/x"); err != nil {
					t.Error(err)
				}
			}
			if names, err := b.List(ctx, ""); err != nil || strings.Join(names, " ") != "a/b/y ab/z" {
				t.Errorf("all: %v, error %v", names, err)
			}
		})
	}
}

// A folder may be a link to another volume, and so may the folder of a run in it.
func TestFoldersThatAreLinks(t *testing.T) {
	ctx, volume, other, link := t.Context(), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "link")
	for to, from := range map[string]string{link: volume, volume + "/run": other, volume + "/same": "own", other + "/circle": volume} {
		if err := os.Symlink(from, to); err != nil {
			t.Fatal(err)
		}
	}
	b := directory(link)
	for _, name := range []string{"own/1/a", "run/1/a", "run/2/a"} {
		if err := b.Create(ctx, name, func(io.Writer) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	want := func(folder, want string) {
		t.Helper()
		if names, err := b.List(ctx, folder); err != nil || strings.Join(names, " ") != want {
			t.Errorf("below %q: %v, %v, want %s", folder, names, err, want)
		}
	}
	want("", "own/1/a run/1/a run/2/a run/circle same")
	want("run/1", "run/1/a")
	if err := Delete(ctx, b, "run/1"); err != nil {
		t.Fatal(err)
	}
	want("", "own/1/a run/2/a run/circle same")
	if err := Delete(ctx, b, "run"); err != nil {
		t.Fatal(err)
	}
	want("", "own/1/a same")
	if _, err := os.Stat(other + "/2/a"); err != nil {
		t.Errorf("more than the link is deleted: %v", err)
	}
}

// A manifest that the store refuses is not passed over for an older one.
func TestNoOlderCheckpointStandsInForARefusedOne(t *testing.T) {
	location, _ := s3(t)
	b, err := Open(t.Context(), location)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Create(t.Context(), "refused/000002/"+ManifestName, func(io.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if all, err := List(t.Context(), b); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("%v, %v", all, err)
	}
}
