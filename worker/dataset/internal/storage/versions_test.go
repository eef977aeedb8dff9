package storage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/ps/bucket"
)

// begin returns the context of a job that begins now with some names.
func begin(t *testing.T, root string, names ...string) context.Context {
	t.Helper()
	snapshot := Snapshot{}
	for _, name := range names {
		found, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(t.Context(), root, name, false)
		if err != nil {
			t.Fatal(err)
		}
		snapshot[name] = Entries(found, root, name)
		snapshot.AddVersions(found)
	}
	encoded, err := snapshot.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return Pin(t.Context(), encoded)
}

// look returns the names of the files that a new set finds, or the word expired, or the error.
func look(ctx context.Context, t *testing.T, root, name string) string {
	found, err := newFiles(t, NewCache(t.TempDir(), 0)).Find(ctx, root, name, false)
	switch {
	case errors.As(err, new(Expired)):
		return "expired"
	case err != nil:
		return err.Error()
	}
	return strings.Join(names(found), " ")
}

// restart is what the end of the process does to the loaded versions.
func restart() {
	loaded.Lock()
	defer loaded.Unlock()
	loaded.all = nil
}

const deltaHead = `{"protocol": {"minReaderVersion": 1}}` + "\n" + `{"metaData": {"schemaString": "{}", "partitionColumns": []}}` + "\n"

// commit writes a version of the Delta Lake table t, which adds files, and removes those that begin with a minus.
func commit(t *testing.T, root, logName string, files ...string) {
	text := deltaHead
	for _, name := range files {
		if removed, ok := strings.CutPrefix(name, "-"); ok {
			text += fmt.Sprintf(`{"remove": {"path": %q}}`+"\n", removed)
			continue
		}
		text += fmt.Sprintf(`{"add": {"path": %q}}`+"\n", name)
		if _, err := os.Stat(filepath.Join(root, "t", name)); err != nil {
			write(t, filepath.Join(root, "t", name), []byte("1"))
		}
	}
	write(t, filepath.Join(root, "t/_delta_log", strings.Repeat("0", 19)+logName), []byte(text))
}

func remove(t *testing.T, root string, names ...string) {
	for _, name := range names {
		if err := os.Remove(filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAJobKeepsItsVersionOfADeltaTableUntilThatIsVacuumed(t *testing.T) {
	root := t.TempDir()
	commit(t, root, "0.json", "day=1/a.parquet", "day=1/b.parquet")
	commit(t, root, "1.json", "day=2/c.parquet")
	began := map[string]string{
		"t": "a.parquet b.parquet c.parquet", "t/day=*": "a.parquet b.parquet c.parquet", "t/day=1": "a.parquet b.parquet",
		"t/day=2": "c.parquet", "t/day=2/c.parquet": "c.parquet",
	}
	jobs := map[string]context.Context{}
	for name := range began {
		jobs[name] = begin(t, root, name)
	}
	commit(t, root, "2.json", "-day=1/a.parquet", "-day=1/b.parquet", "day=1/ab.parquet", "-day=2/c.parquet")
	for name, want := range began {
		if got, named := look(jobs[name], t, root, name), look(t.Context(), t, root, name+"?version=1"); got != want || named != want {
			t.Errorf("after a compaction, %s has %q for the job and %q by its version, want %q", name, got, named, want)
		}
	}
	if got := look(t.Context(), t, root, "t"); got != "ab.parquet" {
		t.Errorf("the newest version has %q", got)
	}
	remove(t, root, "t/day=2/c.parquet")
	for name, want := range began {
		if strings.Contains(want, "c.parquet") {
			want = "expired"
		}
		if got := look(jobs[name], t, root, name); got != want {
			t.Errorf("after a vacuum, %s has %q, want %q", name, got, want)
		}
	}
	write(t, filepath.Join(root, "plain.parquet"), []byte("1"))
	for name, want := range map[string]string{
		"t?version=0": "a.parquet b.parquet", "t?version=1": "expired", "t/day=*?version=1": "expired",
		"t?version=3": "name a number up to 2", "t?version=main": "name a number up to 2", "plain.parquet?version=1": "leave out the version",
	} {
		if got := look(t.Context(), t, root, name); !strings.HasSuffix(got, want) {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

// A job may train on an old version of a table, and test on a newer one.
func TestAJobKeepsSeveralVersionsOfOneTableApart(t *testing.T) {
	root := t.TempDir()
	commit(t, root, "0.json", "a.parquet")
	commit(t, root, "1.json", "-a.parquet", "b.parquet")
	commit(t, root, "2.json", "-b.parquet", "c.parquet")
	job := begin(t, root, "t?version=0", "t?version=1", "t")
	commit(t, root, "3.json", "-c.parquet", "d.parquet")
	for name, want := range map[string]string{"t?version=0": "a.parquet", "t?version=1": "b.parquet", "t": "c.parquet"} {
		if got := look(job, t, root, name); got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestAJobOutlivesItsVersionIfTheTableStillHasItsFiles(t *testing.T) {
	root := t.TempDir()
	commit(t, root, "0.json", "day=1/a.parquet", "day=2/b.parquet")
	job := begin(t, root, "t/day=1", "t/day=*")
	commit(t, root, "5.checkpoint.00000000-0000-0000-0000-000000000000.json", "day=1/a.parquet", "day=1/new.parquet", "day=2/other.parquet")
	remove(t, root, "t/_delta_log/00000000000000000000.json")
	for name, want := range map[string]string{"t/day=1": "a.parquet", "t/day=*": "expired", "t?version=0": "expired"} {
		if got := look(job, t, root, name); got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestATableThatIsWrittenAgainIsLoadedAgain(t *testing.T) {
	root := t.TempDir()
	for _, file := range []string{"a.parquet", "other.parquet"} {
		commit(t, root, "0.json", file)
		if got := look(t.Context(), t, root, "t"); got != file {
			t.Errorf("it has %q, want %q", got, file)
		}
	}
}

// publish makes a metadata file of the table its current one, with only its last few snapshots.
func publish(t *testing.T, dir string, version, snapshots int) {
	text, err := os.ReadFile(fmt.Sprintf("%s/vectors/metadata/v%d.metadata.json", icebergDir, version))
	var m map[string]json.RawMessage
	var all []json.RawMessage
	if err = errors.Join(err, json.Unmarshal(text, &m), json.Unmarshal(m["snapshots"], &all)); err != nil {
		t.Fatal(err)
	}
	m["snapshots"], _ = json.Marshal(all[max(0, len(all)-snapshots):])
	text, _ = json.Marshal(m)
	write(t, filepath.Join(dir, "metadata/v9.metadata.json"), text)
}

func TestAJobKeepsItsSnapshotOfAnIcebergTable(t *testing.T) {
	const name = "metadata/v9.metadata.json/city=Lyon"
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS(icebergDir+"/vectors")); err != nil {
		t.Fatal(err)
	}
	deleted := func(ctx context.Context, name string) string {
		files := newFiles(t, NewCache(t.TempDir(), 0))
		found, err := files.Find(ctx, root, name, false)
		if errors.As(err, new(Expired)) {
			return "expired"
		}
		contents, prepared := files.Prepare(ctx, found, Text{Binary: true})
		if err != nil || prepared != nil {
			return errors.Join(err, prepared).Error()
		}
		return fmt.Sprint(len(found), contents[0].Deleted)
	}
	publish(t, root, 3, 9)
	early := begin(t, root, name)
	publish(t, root, 4, 9)
	late := begin(t, root, name)
	publish(t, root, 5, 9)
	byName := name + "?version=" + pinnedTables(early)[0].At
	got := []string{deleted(early, name), deleted(t.Context(), byName), deleted(late, name), deleted(t.Context(), name)}
	if want := []string{"1 {0,2}", "1 {0,2}", "1 {0,2,3}", "2 {0,2,3}"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	publish(t, root, 5, 1)
	restart()
	// Only a file was added after the late job began.
	if got := []string{deleted(early, name), deleted(late, name)}; !slices.Equal(got, []string{"expired", "1 {0,2,3}"}) {
		t.Errorf("after their snapshots have expired, the jobs get %q", got)
	}
	if got := deleted(t.Context(), byName); !strings.Contains(got, "may have expired") {
		t.Errorf("%s has %q", byName, got)
	}
}

func TestAVersionIsLoadedOnceAndStaysWithinEveryAllowlist(t *testing.T) {
	const name = "metadata/v5.metadata.json"
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS(icebergDir+"/vectors")); err != nil {
		t.Fatal(err)
	}
	held, job := Hold(t.Context()), begin(t, root, name)
	want := look(held, t, root, name)
	allowlist := &bucket.Allowlist{Read: []string{filepath.Join(root, name), filepath.Join(root, "data")}}
	if got := look(allowlist.Around(job), t, root, name); !strings.Contains(got, ".avro "+bucket.ErrOutside.Error()) {
		t.Errorf("a job that may not read the manifests gets %q", got)
	}

	manifests, _ := filepath.Glob(filepath.Join(root, "metadata/*.avro"))
	remove(t, "/", manifests...)
	if got := look(t.Context(), t, root, name); got != want {
		t.Errorf("a look without a commit has read the manifests: %q", got)
	}
	remove(t, root, name)
	if got := []string{look(job, t, root, name), look(held, t, root, name)}; got[0] != want || got[1] != want {
		t.Errorf("a job or a command has read the metadata again: %q", got)
	}
	if got := look(Release(held), t, root, name); !strings.Contains(got, "is missing") {
		t.Errorf("a look for new files has not read the metadata: %q", got)
	}
}
