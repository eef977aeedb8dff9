package iceberg

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	lib "github.com/apache/iceberg-go"
)

func fileOf(t *testing.T, content lib.ManifestEntryContent, name string) *lib.DataFileBuilder {
	t.Helper()
	b, err := lib.NewDataFileBuilder(lib.NewPartitionSpec(), content, name, lib.ParquetFile, nil, nil, nil, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func entryOf(f *lib.DataFileBuilder, sequence int64) lib.ManifestEntry {
	return lib.NewManifestEntry(lib.EntryStatusADDED, new(int64(1)), &sequence, &sequence, f.Build())
}

// The expected results are those of the specification's rules for scan planning.
func TestWhichDeletesApplyToADataFile(t *testing.T) {
	own := partition{spec: 1, folder: "day=1/"}
	other := partition{spec: 1, folder: "day=2/"}
	otherSpec := partition{spec: 2, folder: "day=1/"}
	position := func() *lib.DataFileBuilder { return fileOf(t, lib.EntryContentPosDeletes, "deletes") }
	equality := func() *lib.DataFileBuilder {
		return fileOf(t, lib.EntryContentEqDeletes, "deletes").EqualityFieldIDs([]int{1})
	}
	vector := func(of string) *lib.DataFileBuilder {
		return position().ReferencedDataFile(of).ContentOffset(4).ContentSizeInBytes(40)
	}
	// These say whether a delete applies whose sequence number is below the data file's, equal to it, and above it.
	never, fromEqual, ifNewer := [3]bool{}, [3]bool{false, true, true}, [3]bool{false, false, true}
	for name, c := range map[string]struct {
		file    *lib.DataFileBuilder
		in      partition
		applies [3]bool
	}{
		"positions in its partition":      {position(), own, fromEqual},
		"positions in another partition":  {position(), other, never},
		"positions of another spec":       {position(), otherSpec, never},
		"positions without a partition":   {position(), partition{}, never},
		"positions that name it":          {position().ReferencedDataFile("data"), own, fromEqual},
		"positions that name another":     {position().ReferencedDataFile("other"), own, never},
		"its vector":                      {vector("data"), own, fromEqual},
		"another file's vector":           {vector("other"), own, never},
		"equalities in its partition":     {equality(), own, ifNewer},
		"equalities in another partition": {equality(), other, never},
		"equalities of another spec":      {equality(), otherSpec, never},
		"equalities without a partition":  {equality(), partition{}, ifNewer},
	} {
		for i, want := range c.applies {
			index := deleteIndex{}
			index.add(entryOf(c.file, int64(4+i)), c.in)
			s := index.applyTo(entryOf(fileOf(t, lib.EntryContentData, "data"), 5), own)
			if got := len(s.deletes) > 0 || s.Unreadable != ""; got != want {
				t.Errorf("%s, with the sequence number %d against 5: they apply: %v", name, 4+i, got)
			}
		}
	}
}

// A manifest that is cut off between two blocks is a sound Avro file with fewer entries than its list says.
func TestAManifestThatLacksFilesIsRefused(t *testing.T) {
	var manifest, list bytes.Buffer
	schema := lib.NewSchema(0, lib.NestedField{ID: 1, Name: "a", Type: lib.PrimitiveTypes.Int64})
	entries := []lib.ManifestEntry{entryOf(fileOf(t, lib.EntryContentData, "data"), 1)}
	if _, err := lib.WriteManifest("manifest", &manifest, 2, lib.NewPartitionSpec(), schema, 1, entries); err != nil {
		t.Fatal(err)
	}
	listed := lib.NewManifestFile(2, "manifest", int64(manifest.Len()), 0, 1).SequenceNum(1, 1).AddedFiles(2).Build()
	if err := lib.WriteManifestList(2, &list, 1, nil, new(int64(1)), 0, []lib.ManifestFile{listed}); err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{"manifest": manifest.Bytes(), "list": list.Bytes()}
	_, err := readEntries("list", func(uri string, _ int64, use func(io.ReaderAt, int64) error) error {
		return use(bytes.NewReader(files[uri]), int64(len(files[uri])))
	})
	if err == nil || !strings.Contains(err.Error(), "has 1 of its 2 files") {
		t.Errorf("got the error %v", err)
	}
}

func TestACatalogIsAskedAgainOnlyIfItsFailureMayPass(t *testing.T) {
	for status, again := range map[int]bool{http.StatusInternalServerError: true, http.StatusForbidden: false} {
		var calls atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if calls.Add(1) == 1 {
				w.WriteHeader(status)
			}
			io.WriteString(w, "{}")
		}))
		err := (&Catalog{uri: server.URL}).get(t.Context(), "config", new(struct{}), "")
		server.Close()
		if (err == nil) != again {
			t.Errorf("after the status %d and %d calls: %v", status, calls.Load(), err)
		}
	}
}
