package dataset

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/klauspost/compress/zstd"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// TestMain keeps what tests decompress and fetch out of the user's cache, and libraries
// without credentials from asking the machine's surroundings for some.
func TestMain(m *testing.M) {
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	dir, err := os.MkdirTemp("", "fathom-test-")
	if err == nil {
		err = SetCache(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// objects starts an S3-compatible server on the loopback with these objects, and returns
// the URL of their folder.
func objects(t *testing.T, texts map[string]string) string {
	t.Helper()
	backend := s3mem.New()
	if err := backend.CreateBucket("clicks"); err != nil {
		t.Fatal(err)
	}
	for name, text := range texts {
		if _, err := backend.PutObject("clicks", "2026/"+name, map[string]string{}, strings.NewReader(text), int64(len(text)), nil); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return "s3://clicks/2026?region=us-east-1&use_path_style=true&endpoint=" + server.URL
}

// packed returns a text compressed with gzip, in two members, and with zstd.
func packed(t *testing.T, text string) (gz, zst string) {
	t.Helper()
	var b bytes.Buffer
	for _, part := range []string{text[:len(text)/2], text[len(text)/2:]} {
		w := gzip.NewWriter(&b)
		if _, err := w.Write([]byte(part)); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	w, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b.String(), string(w.EncodeAll([]byte(text), nil))
}

// clicks is a table of several units.
func clicks(rows int) string {
	var b strings.Builder
	b.WriteString("label,user,price\n")
	for i := range rows {
		fmt.Fprintf(&b, "%d,u%d,%d.5\n", i%2, i%97, i%13)
	}
	return b.String()
}

// Where the data lie, and whether they are compressed, changes nothing.
func TestPlaceDoesNotMatter(t *testing.T) {
	text := clicks(2*source.BlockRows + 100)
	gz, zst := packed(t, text)
	texts := map[string]string{"a.csv": text, "b.csv.gz": gz, "no-ending": zst}
	dir := t.TempDir()
	for name, text := range texts {
		write(t, dir, name, text)
	}
	d := job.Data{Format: "csv", Fields: fields("user", "price"), Rules: job.RulesDefault, CacheBytes: 1}
	d.Root, d.Train = dir, []string{"a.csv"}
	plain := open(t, d)
	want := all(t, plain, "train")
	for _, root := range []string{dir, "file://" + dir, objects(t, texts)} {
		for name := range texts {
			d.Root, d.Train = root, []string{name[:3] + "*"}
			s := open(t, d)
			if s.Digest() != plain.Digest() {
				t.Errorf("%s in %s: digest %s, want %s", name, root, s.Digest(), plain.Digest())
			}
			if got := all(t, s, "train"); !slices.Equal(got.Keys, want.Keys) {
				t.Errorf("%s in %s: other rows", name, root)
			}
		}
	}
	// Messages have the line of the text, wherever it is.
	gz, _ = packed(t, strings.Replace(text, "\n0,u4,", "\n7,u4,", 1))
	d.Root, d.Train = dir, []string{filepath.Base(write(t, dir, "bad.csv.gz", gz))}
	var bad *InputError
	if _, err := Open(t.Context(), d, quiet()); !errors.As(err, &bad) || bad.Line != 6 || filepath.Base(bad.File) != "bad.csv.gz" {
		t.Errorf("a bad label in line 6: %v", err)
	}
}

// Folders stand for columns, as Hive and Spark write them.
func TestFoldersAreColumns(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"day=2026-12-20/hour=07%3A30/part-0.csv":    "label,user\n1,a\n0,b\n",
		"day=__HIVE_DEFAULT_PARTITION__/part-0.csv": "label,user,hour\n1,c,own\n",
		"day=2026-12-21/hour=08/part-1.csv":         "",
		"_SUCCESS":                                  "",
	} {
		if err := os.MkdirAll(filepath.Join(dir, "events", filepath.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, "events"), name, text)
	}
	d := job.Data{Root: dir, Format: "csv", Train: []string{"events"}, Fields: fields("user", "day", "hour"), Rules: job.RulesDefault}
	got := all(t, open(t, d), "train")
	columns, err := openText(t, "label,user,day,hour\n1,a,2026-12-20,07:30\n0,b,2026-12-20,07:30\n1,c,,own\n",
		job.Data{Format: "csv", Fields: d.Fields, Rules: d.Rules})
	if err != nil {
		t.Fatal(err)
	}
	if want := all(t, columns, "train"); !slices.Equal(got.Keys, want.Keys) {
		t.Errorf("keys %v, want %v, as of the same columns in a file", got.Keys, want.Keys)
	}
	d.Fields = fields("hours")
	if _, err := Open(t.Context(), d, quiet()); err == nil || !strings.Contains(err.Error(), `no column "hours"`) {
		t.Errorf("%v", err)
	}
	report, err := Inspect(t.Context(), job.Data{Root: dir, Format: "csv", Train: []string{"events/day=2026*"}, Rules: job.RulesDefault}, quiet())
	if err != nil || len(report.Suggested) != 3 {
		t.Errorf("suggested %v, %v, want user, day, hour", report, err)
	}
}

// Spark compresses parts without rows, too.
func TestCompressedPartsWithoutRows(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "part-0.csv.gz", "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	write(t, dir, "part-1.csv", "label,f\n1,a\n")
	for _, name := range []string{dir, filepath.Join(dir, "*")} {
		s := open(t, job.Data{Format: "csv", Train: []string{name}, Fields: fields("f"), Rules: job.RulesDefault})
		if p, _ := s.Split("train"); p.Rows() != 1 {
			t.Errorf("%s: %d rows, want 1", name, p.Rows())
		}
	}
}

// A file of another format is named, with what to do.
func TestFolderOfMixedFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "a.csv", "label,user\n1,a\n")
	write(t, dir, "b.parquet", "PAR1\x15\x00")
	d := job.Data{Root: filepath.Dir(dir), Format: "csv", Train: []string{filepath.Base(dir)}, Fields: fields("user"), Rules: job.RulesDefault}
	_, err := Open(t.Context(), d, quiet())
	var bad *InputError
	if !errors.As(err, &bad) || filepath.Base(bad.File) != "b.parquet" || !strings.Contains(bad.Msg, dir+"/*.csv") {
		t.Errorf("%v", err)
	}
}

// What is hidden and may be data is not left out in silence.
// Fault P19: hidden files that may be data.
func TestHiddenFilesAreNoted(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.csv", "_b.csv", ".c.csv", "_committed_7"} {
		write(t, dir, name, "label,f\n1,a\n")
	}
	s := open(t, job.Data{Format: "csv", Train: []string{dir + "/*"}, Fields: fields("f"), Rules: job.RulesDefault})
	if n := s.Notices(); len(n) != 1 || n[0].File != filepath.Join(dir, "_b.csv") {
		t.Errorf("%v, want one about _b.csv", n)
	}
	// By the first rules they were read.
	s = open(t, job.Data{Format: "csv", Train: []string{dir + "/*.csv"}, Fields: fields("f"), Rules: job.RulesFirst})
	if p, _ := s.Split("train"); p.Rows() != 3 {
		t.Errorf("%d rows, want those of 3 files", p.Rows())
	}
}

// Files that training has seen are no fair judges.
// Fault P19: validation files that are also training files.
func TestRepeatedFilesAreNoted(t *testing.T) {
	dir := t.TempDir()
	text := clicks(100)
	gz, _ := packed(t, text)
	write(t, dir, "a-1.csv", text)
	write(t, dir, "a-2.csv", clicks(50))
	write(t, dir, "copy.csv", gz)
	write(t, dir, "other.csv", clicks(99))
	d := job.Data{Root: dir, Format: "csv", Train: []string{"a-*.csv"}, Fields: fields("user"), Rules: job.RulesDefault}
	for valid, want := range map[string]string{
		"a-2.csv":   "this file of data.valid is in data.train, too",
		"copy.csv":  "has the same rows as " + filepath.Join(dir, "a-1.csv"),
		"other.csv": "",
	} {
		d.Valid = []string{valid}
		var found []string
		for _, n := range open(t, d).Notices() {
			if n.File != "" {
				found = append(found, n.String())
			}
		}
		if got := strings.Join(found, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", valid, got, want)
		}
	}
}
