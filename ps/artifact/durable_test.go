package artifact_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/internal/durable"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/shard"
)

// replaceCalls stands in for the system's calls until a test ends.
func replaceCalls(t *testing.T, sync func(*os.File) error, rename func(from, to string) error) {
	durable.Fsync = sync
	durable.Rename = rename
	t.Cleanup(func() {
		durable.Fsync = (*os.File).Sync
		durable.Rename = os.Rename
	})
}

// record returns the list of the syncs and renamings below a root. A sync must find its file at the size that it ends with.
func record(t *testing.T, root string) *[]string {
	var calls []string
	temporary := regexp.MustCompile(`\.[^/]*[0-9a-f]{16}`)
	short := func(path string) string {
		below, err := filepath.Rel(root, path)
		if err != nil {
			t.Error(err)
		}
		return temporary.ReplaceAllString(below, "TEMPORARY")
	}
	replaceCalls(t, func(f *os.File) error {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if !info.IsDir() {
			t.Cleanup(sizeCheck(t, root, info))
		}
		calls = append(calls, "sync "+short(f.Name()))
		return nil
	}, func(from, to string) error {
		calls = append(calls, fmt.Sprintf("rename %s to %s", short(from), short(to)))
		return os.Rename(from, to)
	})
	return &calls
}

// sizeCheck returns a check that a synced file is still below a root, and has not grown since.
func sizeCheck(t *testing.T, root string, synced os.FileInfo) func() {
	return func() {
		size := int64(-1)
		err := filepath.Walk(root, func(_ string, info os.FileInfo, err error) error {
			if err == nil && os.SameFile(info, synced) {
				size = info.Size()
			}
			return err
		})
		if err != nil || size != synced.Size() {
			t.Errorf("%s was synced with %d of its %d bytes: %v", synced.Name(), synced.Size(), size, err)
		}
	}
}

func writeText(w io.Writer) error {
	_, err := io.WriteString(w, "some text")
	return err
}

// emptyModel has neither tables nor tensors.
type emptyModel struct{}

func (emptyModel) Head(context.Context) (artifact.Head, error) { return artifact.Head{}, nil }
func (emptyModel) Shards() int                                 { return 1 }
func (emptyModel) Read(context.Context, int, func(int, []shard.Key, []float32) error, func(uint16, []float32) error) error {
	return nil
}

func TestFilesAreSyncedBeforeTheyGetTheirNameAndTheirDirectoryAfterwards(t *testing.T) {
	for name, c := range map[string]struct {
		write func(root string) error
		want  []string
	}{
		"result": {
			func(root string) error { return newfile.Write(filepath.Join(root, "result"), writeText) },
			[]string{"sync TEMPORARY", "rename TEMPORARY to result", "sync ."},
		},
		"checkpoint": {
			func(root string) error {
				return checkpoint.Update(t.Context(), filepath.Join(root, "a"), "file", func(write func([]byte) error) error {
					return write([]byte("some text"))
				})
			},
			[]string{"sync .", "sync a/TEMPORARY", "rename a/TEMPORARY to a/file", "sync a"},
		},
		"artifact": {
			func(root string) error {
				_, err := artifact.Write(t.Context(), filepath.Join(root, "a", "model"), artifact.About{}, emptyModel{})
				return err
			},
			[]string{"sync .", "sync a/TEMPORARY/dense.safetensors", "sync a/TEMPORARY/" + artifact.ManifestName, "sync a/TEMPORARY",
				"rename a/TEMPORARY to a/model", "sync a"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			calls := record(t, root)
			if err := c.write(root); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(*calls, c.want) {
				t.Errorf("the calls are %q, want %q", *calls, c.want)
			}
		})
	}
}

func TestOnlyADirectoryMayRefuseToBeSynced(t *testing.T) {
	replaceCalls(t, func(*os.File) error { return syscall.EINVAL }, os.Rename)
	dir := filepath.Join(t.TempDir(), "a")
	if err := durable.MakeDirs(dir); err != nil {
		t.Fatal(err)
	}
	err := newfile.Write(filepath.Join(dir, "result"), writeText)
	if left, _ := os.ReadDir(dir); !errors.Is(err, syscall.EINVAL) || len(left) > 0 {
		t.Errorf("a file that cannot be synced leaves %v: %v", left, err)
	}
}
