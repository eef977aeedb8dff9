package delta

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

const first = `{"protocol": {"minReaderVersion": 1}}
{"metaData": {"schemaString": "{}"}}
{"add": {"path": "a%20b"}}`

// replay reads a log whose files are given by their names.
func replay(log map[string]string) (*Table, error) {
	return Replay(slices.Collect(maps.Keys(log)), func(name string, use func(io.ReaderAt, int64) error) error {
		return use(strings.NewReader(log[name]), int64(len(log[name])))
	})
}

func commit(version int) string { return fmt.Sprintf("%020d.json", version) }

func TestReplay(t *testing.T) {
	t.Parallel()
	for second, want := range map[string]string{
		`{"add": {"path": "c", "partitionValues": {"day": null}}}`:                     "[a b c]",
		`{"add": {"path": "c"}}` + "\n" + `{"remove": {"path": "a%20b"}}`:              "[c]",
		`{"add": {"path": "a%20b"}}` + "\n" + `{"remove": {"path": "a%20b"}}`:          "[a b]",
		`{"protocol": {"minReaderVersion": 3, "readerFeatures": ["deletionVectors"]}}`: "[a b]",
		`{"remove": {"path": "a%20b", "deletionVector": {"pathOrInlineDv": "x"}}}`:     "[a b]",
		`{"protocol": {"minReaderVersion": 3, "readerFeatures": ["typeWidening"]}}`:    `feature "typeWidening"`,
		`{"protocol": {"minReaderVersion": 4}}`:                                        "reader version 4",
		`{"metaData": {"configuration": {"delta.columnMapping.mode": "rank"}}}`:        "feature column mapping",
		`{"add": {"path": "s3://other/c"}}`:                                            "outside its folder",
		`{"add": {"path": "d/../../c"}}`:                                               "outside its folder",
		`{"add": {"path": "c`:                                                          "1.json cannot be read: line 1",
		"":                                                                             "1.json cannot be read: it is empty",
	} {
		table, err := replay(map[string]string{commit(0): first, commit(1): second})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(slices.Sorted(maps.Keys(table.Files)))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", second, got, want)
		}
	}
}

func TestSegment(t *testing.T) {
	t.Parallel()
	const zeros = "0000000000000000000"
	part := func(version, n int) string { return fmt.Sprintf("%020d.checkpoint.%010d.%010d.parquet", version, n, 2) }
	for _, c := range []struct {
		names []string
		want  string
	}{
		{[]string{commit(1), commit(2), commit(3), part(1, 1), part(1, 2), part(3, 1), zeros + "3.crc"}, fmt.Sprint([]string{part(1, 1), part(1, 2)}, []string{commit(2), commit(3)})},
		{[]string{commit(1)}, "version 0 is missing"},
		{[]string{commit(0), commit(2)}, "version 1 is missing"},
		{[]string{commit(0), zeros + "0.checkpoint.3a0d65cd-4056-49b8-937b-95f9e3ee90e5.json"}, "90e5.json] []"},
		{[]string{"_last_checkpoint"}, "no commits"},
	} {
		checkpoint, commits, _, err := segment(c.names)
		if got := fmt.Sprint(checkpoint, commits, err); !strings.Contains(got, c.want) {
			t.Errorf("%v: %s, want %s", c.names, got, c.want)
		}
	}
}

// FuzzReplay: whatever the bytes of a checkpoint and a commit, a table is read or refused.
func FuzzReplay(f *testing.F) {
	const name = "00000000000000000001.checkpoint.parquet"
	checkpoint, err := os.ReadFile("../../testdata/delta/changed/_delta_log/" + name)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(checkpoint), first)
	f.Fuzz(func(t *testing.T, checkpoint, second string) {
		if table, err := replay(map[string]string{name: checkpoint, commit(2): second}); err == nil && table.Version != 2 {
			t.Errorf("version %d", table.Version)
		}
	})
}

func TestSidecars(t *testing.T) {
	t.Parallel()
	sidecar, err := os.ReadFile("../../testdata/delta/changed/_delta_log/00000000000000000001.checkpoint.parquet")
	if err != nil {
		t.Fatal(err)
	}
	log := map[string]string{"00000000000000000004.checkpoint.00000000-0000-0000-0000-000000000001.json": first + "\n" + `{"sidecar": {"path": "s.parquet"}}`}
	if _, err := replay(log); err == nil || !strings.Contains(err.Error(), `s.parquet" is missing`) {
		t.Errorf("without the sidecar: %v", err)
	}
	log["_sidecars/s.parquet"], log[commit(5)] = string(sidecar), `{"remove": {"path": "a%20b"}}`
	if table, err := replay(log); err != nil || len(table.Files) != 2 {
		t.Errorf("%+v, %v", table, err)
	}
}

// FuzzVector: whatever its bytes, a deletion vector has as many rows as the log says, or is refused.
func FuzzVector(f *testing.F) {
	v := Vector{StorageType: "i", PathOrInlineDv: "^Bg9^0rr910000000000iXQKl0rr91000315c8Xg0ST+L", Cardinality: 2}
	if rows, err := v.Rows(nil); err != nil || rows.String() != "{2,300}" {
		f.Fatal(rows, err)
	}
	f.Add(z85(v.PathOrInlineDv))
	f.Add([]byte(oneBitmap + "\x3b\x30\x00\x00\x01\x00\x00\x01\x00\x01\x00\x05\x00\x01\x00")) // a run
	f.Fuzz(func(t *testing.T, data []byte) {
		if rows, err := v.decode(data); err == nil && rows.GetCardinality() != 2 {
			t.Error(rows)
		}
	})
}

func TestAVersionWhoseCommitIsMissingIsNotReplacedByAnOlderOne(t *testing.T) {
	t.Parallel()
	// The checkpoint makes up the newest version, although the commit of version 2 is gone.
	names := []string{commit(0), commit(1), commit(3), fmt.Sprintf("%020d.checkpoint.parquet", 3)}
	for version, want := range []bool{true, true, false, true} {
		if _, whole := UpTo(names, int64(version)); whole != want {
			t.Errorf("version %d can be read: %v, want %v", version, whole, want)
		}
	}
}
