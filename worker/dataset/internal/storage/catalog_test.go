package storage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/ps/bucket"
)

const inCatalog = "iceberg://own/shop.clicks"

// testCatalog serves a table in which commit N replaces the only data file with N.parquet.
type testCatalog struct {
	dir string
	// onlyNewest makes it list no earlier snapshot, as Nessie does.
	onlyNewest bool
	snapshots  []json.RawMessage

	mu     sync.Mutex
	answer []byte
	loads  int
}

func newCatalog(t *testing.T, onlyNewest bool) *testCatalog {
	c := &testCatalog{dir: t.TempDir(), onlyNewest: onlyNewest}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if strings.Contains(r.URL.Path, "/tables/") {
			c.loads++
		}
		w.Write(c.answer)
	}))
	t.Cleanup(server.Close)
	t.Setenv("FATHOM_CATALOG_OWN_URI", server.URL)
	restart()
	c.commit(t)
	return c
}

func (c *testCatalog) loaded() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.loads
}

func (c *testCatalog) commit(t *testing.T) {
	id := int64(len(c.snapshots) + 1)
	at := func(ending string) string { return filepath.Join(c.dir, fmt.Sprint(id, ending)) }
	schema := lib.NewSchema(0, lib.NestedField{ID: 1, Name: "a", Type: lib.PrimitiveTypes.Int64})
	data, err := lib.NewDataFileBuilder(lib.NewPartitionSpec(), lib.EntryContentData, at(".parquet"), lib.ParquetFile, nil, nil, nil, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	var manifest, list bytes.Buffer
	entries := []lib.ManifestEntry{lib.NewManifestEntry(lib.EntryStatusADDED, &id, &id, &id, data.Build())}
	listed, err := lib.WriteManifest(at(".manifest"), &manifest, 2, lib.NewPartitionSpec(), schema, id, entries)
	if err == nil {
		err = lib.WriteManifestList(2, &list, id, nil, &id, 0, []lib.ManifestFile{listed})
	}
	c.snapshots = append(c.snapshots, fmt.Appendf(nil, `{"snapshot-id": %d, "schema-id": 0, "manifest-list": %q}`, id, at(".list")))
	snapshots := c.snapshots
	if c.onlyNewest {
		snapshots = snapshots[id-1:]
	}
	metadata, unwritten := json.Marshal(map[string]any{"format-version": 2, "location": c.dir, "schemas": []any{schema}, "current-snapshot-id": id, "snapshots": snapshots})
	if err = errors.Join(err, unwritten); err != nil {
		t.Fatal(err)
	}
	write(t, at(".parquet"), []byte("1"))
	write(t, at(".manifest"), manifest.Bytes())
	write(t, at(".list"), list.Bytes())
	write(t, at(".json"), metadata)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answer = fmt.Appendf(nil, `{"metadata-location": %q, "metadata": %s}`, "file:"+at(".json"), metadata)
}

func TestAJobKeepsItsVersionWhateverItsCatalogLists(t *testing.T) {
	for _, test := range []struct {
		onlyNewest bool
		// gone is deleted after the next commit.
		gone, want string
		loads      int
	}{
		{true, "", "1.parquet", 0},
		{false, "", "1.parquet", 0},
		{false, "1.json", "1.parquet", 1},
		{true, "1.json", "expired", 2},
		{true, "1.manifest", "expired", 2},
		{false, "1.list", "expired", 2},
	} {
		c := newCatalog(t, test.onlyNewest)
		job := begin(t, "", inCatalog)
		c.commit(t)
		remove(t, c.dir, strings.Fields(test.gone)...)
		restart()
		before := c.loaded()
		if got := look(job, t, "", inCatalog); got != test.want || c.loaded()-before != test.loads {
			t.Errorf("%+v: the job finds %q, with %d loads", test, got, c.loaded()-before)
		}
	}
}

func TestACommandKeepsAVersionThatItsCatalogNoLongerLists(t *testing.T) {
	c, held := newCatalog(t, true), Hold(t.Context())
	for range 2 {
		if got := look(held, t, "", inCatalog); got != "1.parquet" {
			t.Errorf("the command finds %q", got)
		}
		c.commit(t)
		restart()
	}
}

func TestAPinnedMetadataFileServesOnlyItsJobAndOnlyWithinItsAllowlist(t *testing.T) {
	c := newCatalog(t, true)
	job := begin(t, "", inCatalog)
	other := t.TempDir()
	write(t, filepath.Join(other, "other.json"), []byte(`{"format-version": 2, "schemas": [{"type": "struct", "schema-id": 0, "fields": []}],
		"snapshots": [{"snapshot-id": 1, "schema-id": 0, "manifest-list": "`+filepath.Join(c.dir, "2.list")+`"}]}`))
	encoded, err := Snapshot{Versions: {{Name: inCatalog, At: "1", Metadata: filepath.Join(other, "other.json")}}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	c.commit(t)
	restart()
	stranger := Pin(t.Context(), encoded)
	allowlist := &bucket.Allowlist{Read: []string{"iceberg://own", c.dir}}
	got := []string{look(allowlist.Around(stranger), t, "", inCatalog), look(stranger, t, "", inCatalog), look(job, t, "", inCatalog)}
	if strings.Join(got, " ") != "expired 2.parquet 1.parquet" {
		t.Errorf("the other job with and without an allowlist, and then the first job, find %q", got)
	}
}
