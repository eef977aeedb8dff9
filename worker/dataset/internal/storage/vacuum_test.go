package storage

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// checkLoss reads the files of a name, of which something is gone. A job fails at once only if that counts as expired.
func checkLoss(ctx context.Context, t *testing.T, root, name string, expired bool) {
	t.Helper()
	files := newFiles(t, NewCache(t.TempDir(), 0))
	found, err := files.Find(ctx, root, name, false)
	if err != nil {
		t.Fatal(err)
	}
	_, err = files.Prepare(ctx, found, Text{Binary: true})
	if !errors.As(err, new(*Fault)) || errors.As(err, new(Expired)) != expired {
		t.Errorf("%s: got %v, want a fault that says expired: %v", name, err, expired)
	}
}

func TestAVacuumedDeletionVectorEndsADeltaVersion(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "t/a.parquet"), []byte("1"))
	write(t, filepath.Join(root, "t/_delta_log", strings.Repeat("0", 20)+".json"), []byte(deltaHead+
		`{"add": {"path": "a.parquet", "deletionVector": {"storageType": "u", "pathOrInlineDv": "00000000000000000001", "sizeInBytes": 34, "cardinality": 1}}}`))
	job := begin(t, root, "t")
	checkLoss(job, t, root, "t", false)
	commit(t, root, "1.json", "b.parquet")
	checkLoss(job, t, root, "t", true)
}

func TestADeleteFileThatWasReplacedEndsAnIcebergVersion(t *testing.T) {
	const name = "metadata/v9.metadata.json/city=Lyon"
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS(icebergDir+"/vectors")); err != nil {
		t.Fatal(err)
	}
	publish(t, root, 3, 9)
	job := begin(t, root, name)
	remove(t, root, "data/00000-0-4a2d6e25-1e69-46ac-acb2-e93c55d9da35-deletes.puffin")
	checkLoss(job, t, root, name, false)
	publish(t, root, 4, 9)
	checkLoss(job, t, root, name, true)
}

func TestADataFileThatWasReplacedEndsAnIcebergVersion(t *testing.T) {
	for _, onlyNewest := range []bool{false, true} {
		c := newCatalog(t, onlyNewest)
		job := begin(t, "", inCatalog)
		remove(t, c.dir, "1.parquet")
		checkLoss(job, t, "", inCatalog, false)
		c.commit(t)
		checkLoss(job, t, "", inCatalog, true)
	}
}
