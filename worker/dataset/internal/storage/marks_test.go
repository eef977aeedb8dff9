package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// everywhere writes files to a disk and to a bucket, and returns the root of each.
func everywhere(t *testing.T, texts map[string]string) []string {
	dir := t.TempDir()
	s := newStore(t)
	for name, text := range texts {
		write(t, filepath.Join(dir, name), []byte(text))
		s.put("lake/"+name, []byte(text))
	}
	return []string{dir, "s3://clicks/lake" + s.url}
}

func TestOnlyCommittedFilesCount(t *testing.T) {
	batch := func(names ...string) (text string) {
		for _, name := range names {
			text += "\n" + `{"path": "hdfs://elsewhere/sink/day=1/` + name + `", "action": "add"}`
		}
		return "v1" + text
	}
	const log = `{"protocol": {"minReaderVersion": 1}}` + "\n" + `{"metaData": {"schemaString": "{}"}}` + "\n" + `{"add": {"path": "a.parquet"}}`
	texts := map[string]string{
		"sink/_spark_metadata/0":         batch("expired.csv"),
		"sink/_spark_metadata/1.compact": batch("a%20b.csv"),
		"sink/_spark_metadata/2":         batch("c.csv"),
		"sink/_spark_metadata/.3.tmp":    batch("crashed.csv"),
		"gap/_spark_metadata/1":          batch("a.csv"),
		"begun/_spark_metadata/.0.tmp":   batch("a.csv"),
		"dbio/_started_1":                "",
		"dbio/_started_2":                "",
		"dbio/_started_3":                "",
		"dbio/_committed_1":              `{"added": ["p-tid-1-old.csv"], "removed": []}`,
		"dbio/_committed_2":              `{"added": ["p-tid-2-new.csv"], "removed": ["p-tid-1-old.csv"]}`,

		"uniform/_delta_log/00000000000000000000.json":               log,
		"uniform/_delta_log/00000000000000000000.checkpoint.parquet": "",
	}
	for name := range strings.FieldsSeq(`sink/day=1/expired.csv sink/day=1/c.csv sink/day=1/crashed.csv gap/a.csv begun/a.csv
		dbio/p-tid-1-old.csv dbio/p-tid-2-new.csv dbio/p-tid-2-retried.csv dbio/p-tid-3-open.csv dbio/p-tid-4-copied.csv
		uniform/a.parquet uniform/metadata/v1.metadata.json uniform/metadata/snap-1.avro
		hashed/metadata/00001-a.metadata.json hashed/data/0110/11/day=1/a.parquet
		hudi/.hoodie/timeline/1_2.commit hudi/.hoodie/timeline/3.inflight hudi/2026/03/a.parquet
		once/.hoodie/1.commit once/.hoodie/1.inflight once/.hoodie/1.commit.requested once/2026/a.parquet
		stranger/metadata/items.json stranger/data/a.parquet`) {
		texts[name] = "1"
	}
	texts["sink/day=1/a b.csv"] = "1"
	for _, root := range everywhere(t, texts) {
		for name, want := range map[string]string{
			"sink":                   "a b.csv c.csv",
			"sink/day=1":             "a b.csv c.csv",
			"s*k/*/*.csv":            "a b.csv c.csv",
			"sink/day=1/crashed.csv": "crashed.csv",
			"dbio":                   "p-tid-2-new.csv p-tid-4-copied.csv",
			"dbio/p-*":               "p-tid-2-new.csv p-tid-4-copied.csv",
			"uniform":                "a.parquet",
			"uniform/*":              "a.parquet",
			"once":                   "a.parquet",
			"stranger/data":          "a.parquet",
			"gap":                    "error: batch 0 is missing",
			"begun":                  "error: has not committed",
			"hashed/data/0110":       "error: hashed: is an Iceberg table",
			"hashed/data/*/*/*/*":    "error: hashed: is an Iceberg table",
			"hudi/2026/0*":           "error: hudi: is a Hudi table",

			"hashed/data/*/*/*/*.parquet": "error: hashed: is an Iceberg table",
			"hudi/2026/*/*.parquet":       "error: hudi: is a Hudi table",
		} {
			found, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), root, name, false)
			got := strings.Join(names(found), " ")
			if words, fails := strings.CutPrefix(want, "error: "); fails != (err != nil) || fails && !strings.Contains(err.Error(), words) || !fails && got != want {
				t.Errorf("%s in %s: %q, %v, want %q", name, root, got, err, want)
			}
		}
	}
}

func TestJobsThatHaveNotCommittedAreFound(t *testing.T) {
	for _, root := range everywhere(t, map[string]string{
		"t/dt=1/a.csv": "1", "t/dt=2/b.csv": "1", "t/dt=2/_temporary/0/c.csv": "1", "t/dt=3/_temporary/0/d.csv": "1",
	}) {
		for _, name := range []string{"t", "t/dt=*", "t/*/*.csv"} {
			files := newFiles(t, NewCache(t.TempDir(), 0))
			found, err := files.Find(t.Context(), root, name, false)
			if err != nil || len(found) != 2 || found[0].Writer != nil || found[1].Writer == nil || len(files.Writers()) != 2 {
				t.Errorf("%s in %s: %+v, %v, %d writers", name, root, found, err, len(files.Writers()))
			}
		}
	}
}

// A job that appends partitions has its working folder above all of them, which must not hold back those of earlier jobs.
func TestFilesBeforeTheLastSuccessAreCommitted(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"dt=1/a.csv", "_SUCCESS", "_temporary/0/c.csv", "dt=2/b.csv"} {
		write(t, filepath.Join(dir, name), []byte("1"))
		at := time.Unix(1e9+int64(i), 0)
		if err := os.Chtimes(filepath.Join(dir, name), at, at); err != nil {
			t.Fatal(err)
		}
	}
	found, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), dir, "dt=*/*.csv", false)
	if err != nil || len(found) != 2 || found[0].Writer != nil || found[1].Writer == nil {
		t.Errorf("%+v, %v", found, err)
	}
}

// A link to itself cannot be opened even by root.
func TestWalkReportsErrorsAndEntersNoHiddenFolder(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "dt=1", "a.csv"), []byte("1"))
	for link, fails := range map[string]bool{".Trash": false, "dt=2": true} {
		if err := os.Symlink(link, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{".", "*/*.csv"} {
			if _, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), dir, name, false); (err != nil) != fails {
				t.Errorf("%s beside %s: %v", name, link, err)
			}
		}
		if err := os.Remove(filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
}
