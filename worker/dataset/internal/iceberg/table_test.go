package iceberg

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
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
	var manifest bytes.Buffer
	schema := lib.NewSchema(0, lib.NestedField{ID: 1, Name: "a", Type: lib.PrimitiveTypes.Int64})
	entries := []lib.ManifestEntry{entryOf(fileOf(t, lib.EntryContentData, "data"), 1)}
	if _, err := lib.WriteManifest("manifest", &manifest, 2, lib.NewPartitionSpec(), schema, 1, entries); err != nil {
		t.Fatal(err)
	}
	for added := range int32(3) { // the others are those of earlier snapshots, as in a merged manifest
		var list bytes.Buffer
		listed := lib.NewManifestFile(2, "manifest", int64(manifest.Len()), 0, 1).SequenceNum(1, 1).AddedFiles(added).ExistingFiles(2 - added).Build()
		if err := lib.WriteManifestList(2, &list, 1, nil, new(int64(1)), 0, []lib.ManifestFile{listed}); err != nil {
			t.Fatal(err)
		}
		files := map[string][]byte{"manifest": manifest.Bytes(), "list": list.Bytes()}
		_, err := readEntries("list", func(uri string, _ int64, use func(io.ReaderAt, int64) error) error {
			return use(bytes.NewReader(files[uri]), int64(len(files[uri])))
		})
		if err == nil || !strings.Contains(err.Error(), "has 1 of its 2 files") {
			t.Errorf("with %d added files, got the error %v", added, err)
		}
	}
}

func TestTheListSaysWhatAManifestHolds(t *testing.T) {
	var written bytes.Buffer
	schema := lib.NewSchema(0, lib.NestedField{ID: 1, Name: "a", Type: lib.PrimitiveTypes.Int64})
	bounds := map[int][]byte{1: []byte("12345678")}
	entries := []lib.ManifestEntry{entryOf(fileOf(t, lib.EntryContentData, "data").LowerBoundValues(bounds), 1)}
	listed, err := lib.WriteManifest("manifest", &written, 2, lib.NewPartitionSpec(), schema, 1, entries)
	if err != nil {
		t.Fatal(err)
	}
	wrong := bytes.Replace(written.Bytes(), []byte("content\x08data"), []byte("content\x0edeletes"), 1)
	if _, err := lib.ReadManifest(listed, bytes.NewReader(wrong), true); err == nil {
		t.Fatal("the header is not wrong, or the library accepts that now")
	}
	read, err := readManifest(listed, bufio.NewReader(bytes.NewReader(wrong)))
	if err != nil || len(read) != 1 || len(read[0].DataFile().LowerBoundValues()) > 0 {
		t.Errorf("got %v, %v, want one entry without its bounds", read, err)
	}
}

func TestPositionsMayBeADictionary(t *testing.T) {
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: arrow.PrimitiveTypes.Int64}
	positions, err := array.DictArrayFromJSON(memory.DefaultAllocator, typ, "[1, null]", "[7, 9]")
	if err != nil {
		t.Fatal(err)
	}
	first, ok := numberAt(positions, 0)
	if _, second := numberAt(positions, 1); first != 9 || !ok || second {
		t.Errorf("got %d, %v and %v", first, ok, second)
	}
}

func parsed(t *testing.T, members string) *Metadata {
	t.Helper()
	m, err := Parse(strings.NewReader(`{"format-version": 3, ` + members + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestDefaultsAreSpelledAsTheFilesWouldHaveThem(t *testing.T) {
	table, err := parsed(t, `"partition-specs": [{"spec-id": 0, "fields": [{"name": "key", "transform": "identity", "source-id": 2, "field-id": 1000}]}],
		"schemas": [{"type": "struct", "schema-id": 0, "fields": [
		{"id": 1, "name": "large", "required": false, "type": "long", "initial-default": 9007199254740993},
		{"id": 2, "name": "key", "required": false, "type": "binary", "initial-default": "6869"},
		{"id": 3, "name": "share", "required": false, "type": "double", "initial-default": 2.50E-1},
		{"id": 4, "name": "none", "required": false, "type": "string", "initial-default": null},
		{"id": 5, "name": "null", "required": false, "type": {"type": "struct", "fields": [{"id": 6, "name": "a", "required": false, "type": "string", "initial-default": "x"}]}},
		{"id": 7, "name": "always", "required": false, "initial-default": {}, "type": {"type": "struct", "fields": [{"id": 8, "name": "b", "required": false, "type": "int", "initial-default": 1}]}}]}]`).Table(nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"large": "9007199254740993", "key": "hi", "share": "0.25", "null.a": "x", "always.b": "1"}; !maps.Equal(table.defaults, want) {
		t.Errorf("the defaults are %q, want %q", table.defaults, want)
	}
	if table.Within["null.a"] != "null" || table.Within["always.b"] != "" {
		t.Errorf("they depend on the structs %q", table.Within)
	}
	spec := lib.NewPartitionSpec(lib.PartitionField{SourceIDs: []int{2}, FieldID: 1000, Name: "key", Transform: lib.IdentityTransform{}})
	file, err := lib.NewDataFileBuilder(spec, lib.EntryContentData, "data", lib.ParquetFile, map[int]any{1000: []byte("ho")}, nil, nil, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	if p := table.partitionOf(&spec, file.Build()); p.values["key"] != "ho" || p.folder != "key=aG8%3D/" {
		t.Errorf("the partition is %+v", p)
	}
}

func TestVersionsNameASnapshotAndItsSchema(t *testing.T) {
	const members = `"current-schema-id": 1, "current-snapshot-id": 20,
		"schemas": [{"type": "struct", "schema-id": 0, "fields": []}, {"type": "struct", "schema-id": 1, "fields": []}],
		"snapshots": [{"snapshot-id": 5}, {"snapshot-id": 10, "schema-id": 0}, {"snapshot-id": 20, "schema-id": 0}],
		"refs": {"v1.2": {"snapshot-id": 10, "type": "tag"}, "2026": {"snapshot-id": 10, "type": "branch"}, "gone": {"snapshot-id": 1, "type": "tag"}}`
	if current := parsed(t, members).Chosen(); current != "20.1" {
		t.Errorf("the current version is %q", current)
	}
	for version, want := range map[string]string{
		"10": "10", "10.0": "10", "20.1": "20.1", "5": "5.1", "v1.2": "10", "2026": "10.1", "main": "20.1", "gone": "", "11": "", "10.2": "", "10.x": "",
	} {
		m := parsed(t, members)
		if ok := m.Choose(version); ok != (want != "") || ok && m.Chosen() != want {
			t.Errorf("%s is %q (%v), want %q", version, m.Chosen(), ok, want)
		}
	}
}

func TestOnlyAWholeHistoryOfAppendsRulesOutRewrites(t *testing.T) {
	appended := func(id, sequence int, parent string) string {
		return fmt.Sprintf(`{"snapshot-id": %d, "sequence-number": %d, "parent-snapshot-id": %s, "summary": {"operation": "append"}}`, id, sequence, parent)
	}
	for name, c := range map[string]struct {
		snapshots string
		rewritten bool
	}{
		"a first append":                {appended(9, 1, "null"), false},
		"two appends":                   {appended(8, 1, "null") + "," + appended(9, 2, "8"), false},
		"two without sequence numbers":  {appended(8, 0, "null") + "," + appended(9, 0, "8"), false},
		"an expired parent":             {appended(9, 2, "8"), true},
		"only the newest":               {appended(9, 5, "null"), true},
		"only the newest, in version 1": {appended(9, 0, "null"), true},
		"only the last two":             {appended(8, 4, "null") + "," + appended(9, 5, "8"), true},
	} {
		if got := parsed(t, `"current-snapshot-id": 9, "snapshots": [`+c.snapshots+"]").rewritten(); got != c.rewritten {
			t.Errorf("%s: files may have left the table: %v", name, got)
		}
	}
}
