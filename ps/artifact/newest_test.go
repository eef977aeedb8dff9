package artifact

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

// places are an empty one on disk, by path and as a URL, and one in a bucket.
func places(t *testing.T) map[string]string {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("models"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return map[string]string{
		"disk":   t.TempDir(),
		"file":   "file://" + t.TempDir(),
		"bucket": fmt.Sprintf("s3://models/ctr?region=us-east-1&endpoint=%s&use_path_style=true", server.URL),
	}
}

// put writes a file to a place.
func put(t *testing.T, place, name, text string) {
	t.Helper()
	b, err := checkpoint.Open(t.Context(), place)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Create(t.Context(), name, func(w io.Writer) error { _, err := io.WriteString(w, text); return err }); err != nil {
		t.Fatal(err)
	}
}

// TestServingFollowsTheNewestModel at a place, whose pointer moves on and back.
func TestServingFollowsTheNewestModel(t *testing.T) {
	for kind, place := range places(t) {
		t.Run(kind, func(t *testing.T) {
			if _, err := Newest(t.Context(), place); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the newest of no models: %v", err)
			}
			if _, err := Locate(t.Context(), place); !errors.Is(err, ErrNone) {
				t.Errorf("locate one of no models: %v", err)
			}
			if err := setNewest(t.Context(), place, "000001"); !errors.Is(err, ErrNone) {
				t.Errorf("a model that is not there is the newest: %v", err)
			}
			put(t, place, "000001/"+ManifestName, "{}")
			put(t, place, "000002/"+ManifestName, "{}")
			for _, name := range []string{"000001", "000002", "000002", "000001"} {
				if err := setNewest(t.Context(), place, name); err != nil {
					t.Fatal(err)
				}
				if got, err := Newest(t.Context(), place); got != name || err != nil {
					t.Errorf("newest %q, %v, want %s", got, err, name)
				}
				want, err := fixed(checkpoint.Join(place, name))
				if err != nil {
					t.Fatal(err)
				}
				for _, location := range []string{place, checkpoint.Join(place, NewestName), want} {
					if got, err := Locate(t.Context(), location); got != want || err != nil {
						t.Errorf("%s means %q, %v, want %s", location, got, err, want)
					}
				}
			}
		})
	}
}

// TestPointersOfPeople: links made by hand lead out of the place, the text in a copied bucket does not.
func TestPointersOfPeople(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	put(t, elsewhere, "run/artifact/"+ManifestName, "{}")
	put(t, dir, "000001/"+ManifestName, "{}")
	pointer := filepath.Join(dir, NewestName)
	if err := os.Symlink(filepath.Join(elsewhere, "run", "artifact"), pointer); err != nil {
		t.Fatal(err)
	}
	if got, err := Locate(t.Context(), dir); !strings.HasSuffix(got, "run/artifact") || err != nil {
		t.Errorf("%s, %v", got, err)
	}
	if err := os.Remove(pointer); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"000001": "", " 000001\r\n": "", "": "not the name of a model", "../run": "not the name of a model",
		"newest": "not the name of a model", strings.Repeat("x", 300): "not the name of a model", "000007\n": "names 000007: no artifact"} {
		put(t, dir, NewestName, text)
		for _, location := range []string{dir, pointer} {
			got, err := Locate(t.Context(), location)
			if want == "" && (err != nil || filepath.Base(got) != "000001") || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("%q: %s, %v, want %q", text, got, err, want)
			}
		}
	}
}

// TestStoredArtifactIsTheSame, whether it is copied on disk or to a bucket.
func TestStoredArtifactIsTheSame(t *testing.T) {
	m, about := madeModel(100, 1)
	dir := filepath.Join(t.TempDir(), "artifact")
	if _, err := Write(t.Context(), dir, about, m); err != nil {
		t.Fatal(err)
	}
	for kind, place := range places(t) {
		if err := Store(t.Context(), dir, checkpoint.Join(place, "000001")); err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		if err := setNewest(t.Context(), place, "000001"); err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		at, err := Locate(t.Context(), place)
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		a, err := OpenAt(t.Context(), at)
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		if got := a.Manifest.Tables[0].Rows; got != 100 {
			t.Errorf("%s: %d rows, want 100", kind, got)
		}
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestNewestOnAVolumeWithoutLinks(t *testing.T) {
	defer func() { symlink = os.Symlink }()
	place := t.TempDir()
	for _, name := range []string{"000001", "000002", "000003"} { // the first is a link
		put(t, place, name+"/"+ManifestName, "{}")
		if err := setNewest(t.Context(), place, name); err != nil {
			t.Fatal(err)
		}
		if got, err := Locate(t.Context(), place); filepath.Base(got) != name || err != nil {
			t.Errorf("%s, %v, want %s", got, err, name)
		}
		symlink = func(string, string) error { return errors.ErrUnsupported }
	}
}

func setNewest(ctx context.Context, store, name string) error {
	return MoveNewest(ctx, store, func(string) (string, error) { return name, nil })
}
