//go:build linux && external

package stores

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// open opens a folder of the bucket as checkpoints and models do.
func (s *store) open(path string) checkpoint.Bucket {
	b, err := checkpoint.Open(s.t.Context(), s.url(path))
	s.must(nil, err)
	return b
}

func (s *store) create(b checkpoint.Bucket, name string, content []byte) error {
	return b.Create(s.t.Context(), name, func(w io.Writer) error { _, err := w.Write(content); return err })
}

// has fails unless a file has that content.
func (s *store) has(b checkpoint.Bucket, name string, want []byte) error {
	r, err := b.Open(s.t.Context(), name)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(r)
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%s has %d other bytes than the %d written", name, len(got), len(want))
	}
	return err
}

// keys are those of all objects, the markers of folders included.
func (s *store) keys() (keys []string) {
	l, err := bucket.Parse(s.url(""))
	s.must(nil, err)
	all, err := bucket.Connect(s.t.Context(), l, slog.Default())
	s.must(nil, err)
	for o, err := range all.List(s.t.Context(), "") {
		s.must(nil, err)
		keys = append(keys, o.Key)
	}
	return keys
}

var small = []byte("the content")

// calls are all that fathom asks of a store, in a folder that has the file "a". request matches the one that does the work.
var calls = []struct {
	name, request string
	call          func(*store, checkpoint.Bucket) error
}{
	{"read", "^GET ", func(s *store, b checkpoint.Bucket) error { return s.has(b, "a", small) }},
	{"list", "^GET ", func(s *store, b checkpoint.Bucket) error {
		names, err := b.List(s.t.Context(), "")
		if err == nil && !slices.Equal(names, []string{"a"}) {
			return fmt.Errorf("listed %q", names)
		}
		return err
	}},
	{"write", "^(PUT|POST) ", func(s *store, b checkpoint.Bucket) error {
		if err := s.create(b, "b", small); err != nil {
			return err
		}
		return s.has(b, "b", small)
	}},
	{"write in parts", "^(PUT|POST) .*(partNumber|upload_id|blockid)=", func(s *store, b checkpoint.Bucket) error {
		large := make([]byte, 17<<20)
		rand.NewChaCha8([32]byte{}).Read(large)
		if err := s.create(b, "b", large); err != nil {
			return err
		}
		return s.has(b, "b", large)
	}},
	{"delete", "^DELETE ", func(s *store, b checkpoint.Bucket) error {
		if err := b.Delete(s.t.Context(), "a"); err != nil {
			return err
		}
		if err := s.has(b, "a", small); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("after it was deleted: %v", err)
		}
		return b.Delete(s.t.Context(), "a")
	}},
}

// Every call gets over a passing fault, ends in a lasting one, and tells what the store said.
func TestCallsMeetFaults(t *testing.T) {
	t.Parallel()
	for scheme := range ports {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			done := make(chan struct{})
			faults := []struct {
				status, times int
				want          string
			}{{503, 2, ""}, {hang, 1, ""}, {403, always, "the store refuses it (403"}, {503, always, "503"}, {hang, always, "nothing came for 20s"}}
			for _, c := range calls {
				for _, f := range faults {
					s := newStore(t, scheme)
					s.put("folder/a", string(small), "")
					b := s.open("folder")
					s.must(nil, s.has(b, "a", small))
					s.fail(c.request, f.status, f.times)
					go func() { // they only wait
						defer func() { done <- struct{}{} }()
						err := c.call(s, b)
						s.heal()
						if f.want == "" && err != nil || f.want != "" && (err == nil || !strings.Contains(err.Error(), f.want)) ||
							errors.Is(err, fs.ErrNotExist) || f.status == 403 && !(errors.Is(err, fs.ErrPermission) && strings.Contains(err.Error(), "said the proxy")) {
							t.Errorf("%s, with the status %d %d times: %v", c.name, f.status, f.times, err)
						}
						if err != nil && !slices.Equal(s.keys(), []string{"folder/a"}) {
							t.Errorf("%s has failed, and left %q", c.name, s.keys())
						}
					}()
				}
			}
			for range len(calls) * len(faults) {
				<-done
			}
		})
	}
}

func TestAWriteThatIsAbandonedChangesNothing(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		s.put("folder/a", string(small), "")
		b := s.open("folder")
		for _, size := range []int{0, 100, 17 << 20} {
			if err := b.Create(t.Context(), "a", func(w io.Writer) error {
				s.must(w.Write(make([]byte, size)))
				return io.ErrUnexpectedEOF
			}); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("after %d bytes: %v", size, err)
			}
			s.must(nil, s.has(b, "a", small))
		}
		s.must(nil, s.create(b, "a", nil))
		s.must(nil, s.has(b, "a", nil))
	})
}

func TestAMissingBucketIsNoEmptyOne(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		b := (&store{t: t, scheme: s.scheme, bucket: "missing"}).open("folder")
		if _, err := b.List(t.Context(), ""); !errors.Is(err, bucket.ErrNoBucket) {
			t.Errorf("list: %v", err)
		}
		if err := s.create(b, "a", small); !errors.Is(err, bucket.ErrNoBucket) {
			t.Errorf("write: %v", err)
		}
	})
}

func gzipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func TestAModelThatWasUploadedWithGzipEncodingIsRead(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		s.put("model/a", gzipped(string(small)), "gzip")
		s.must(nil, s.has(s.open("model"), "a", small))
	})
}

// Data Lake Storage refuses to delete a directory that is not empty. Azurite does not, so the order is looked at.
func TestDirectoriesAreDeletedLast(t *testing.T) {
	t.Parallel()
	s := newStore(t, "azblob")
	for _, folder := range []string{"m", "m/1", "m/1/changes", "m/10"} {
		s.folder(folder)
	}
	for _, file := range []string{"m/1/changes/rows", "m/1/manifest.json", "m/1/rows", "m/10/rows"} {
		s.put(file, "x", "")
	}
	b := s.open("m")
	if names, err := b.List(t.Context(), "1"); err != nil || strings.Join(names, " ") != "1/changes/rows 1/manifest.json 1/rows" {
		t.Errorf("listed %q, %v", names, err)
	}
	s.must(nil, checkpoint.Delete(t.Context(), b, "1"))
	var deleted []string
	for _, request := range s.seen {
		if _, name, _ := strings.Cut(request, "/m/"); strings.HasPrefix(request, "DELETE ") {
			deleted = append(deleted, name)
		}
	}
	if got := strings.Join(deleted, " "); got != "1/manifest.json 1/changes/rows 1/rows 1/changes 1" {
		t.Errorf("deleted %s", got)
	}
}

// Releases have stored checkpoints in Azure under a spelling of their own.
func TestOldNamesInAzureStillOpen(t *testing.T) {
	t.Parallel()
	s := newStore(t, "azblob")
	s.put("run__0x23__7/a", string(small), "")
	b := s.open("run#7")
	s.must(nil, s.has(b, "a", small))
	if names, err := b.List(t.Context(), ""); err != nil || !slices.Equal(names, []string{"a"}) {
		t.Errorf("listed %q, %v", names, err)
	}
}

func TestAnUpdateNoticesAnotherWriter(t *testing.T) {
	everyStore(t, func(t *testing.T, s *store) {
		b := s.open("models")
		for _, before := range []string{"no file", "a file"} {
			attempts := 0
			err := checkpoint.Update(t.Context(), s.url("models"), "newest", func(write func([]byte) error) error {
				if attempts++; attempts == 1 {
					s.must(nil, s.create(b, "newest", []byte("overtaken after "+before)))
				}
				return write(small)
			})
			if err := errors.Join(err, s.has(b, "newest", small)); err != nil || attempts != 2 {
				t.Errorf("with %s: %d attempts, %v", before, attempts, err)
			}
		}
	})
}
