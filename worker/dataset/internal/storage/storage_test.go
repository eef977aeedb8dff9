package storage

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// TestMain keeps libraries without credentials from asking the machine's surroundings
// for some.
func TestMain(m *testing.M) {
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	os.Exit(m.Run())
}

// store is an S3-compatible server on the loopback with the bucket "clicks".
type store struct {
	t       *testing.T
	backend gofakes3.Backend
	url     string
	// gets counts the requests for objects. The next broken of them end after some bytes.
	gets, broken atomic.Int64
	after        int
}

func newStore(t *testing.T) *store {
	s := &store{t: t, backend: s3mem.New(), after: 200 << 10}
	if err := s.backend.CreateBucket("clicks"); err != nil {
		t.Fatal(err)
	}
	inner := gofakes3.New(s.backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path != "/clicks" && r.URL.Path != "/clicks/" {
			s.gets.Add(1)
			if s.broken.Add(-1) >= 0 {
				w = &breaking{ResponseWriter: w, left: s.after}
			}
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.url = "?region=us-east-1&use_path_style=true&endpoint=" + server.URL
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return s
}

// breaking hangs up after some bytes.
type breaking struct {
	http.ResponseWriter
	left int
}

func (b *breaking) Write(p []byte) (int, error) {
	if len(p) > b.left {
		b.ResponseWriter.Write(p[:b.left])
		http.NewResponseController(b.ResponseWriter).Flush() // else the client tries again by itself
		panic(http.ErrAbortHandler)
	}
	b.left -= len(p)
	return b.ResponseWriter.Write(p)
}

func (s *store) put(key string, text []byte) {
	s.t.Helper()
	if _, err := s.backend.PutObject("clicks", key, map[string]string{}, bytes.NewReader(text), int64(len(text)), nil); err != nil {
		s.t.Fatal(err)
	}
}

func newFiles(t *testing.T, c *Cache) *Files {
	t.Helper()
	f := New(c, slog.New(slog.DiscardHandler))
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	return f
}

// read returns the content of the one file of a name.
func read(t *testing.T, f *Files, name string, text Text) (string, error) {
	t.Helper()
	found, err := f.Find(t.Context(), "", name, false)
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: found %v, %v", name, found, err)
	}
	contents, err := f.Prepare(t.Context(), found, text)
	if err != nil {
		return "", err
	}
	in, err := contents[0].Open()
	if err != nil {
		return "", err
	}
	defer in.Close()
	got, err := io.ReadAll(in)
	if err == nil && int64(len(got)) != in.Size() {
		t.Errorf("%s: %d bytes, the size is %d", name, len(got), in.Size())
	}
	return string(got), err
}

func write(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

func gzipped(parts ...string) []byte {
	var b bytes.Buffer
	for _, p := range parts {
		w := gzip.NewWriter(&b)
		io.WriteString(w, p)
		w.Close()
	}
	return b.Bytes()
}

func zstandard(t *testing.T, text string) []byte {
	w, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return w.EncodeAll([]byte(text), nil)
}

func encoded(t *testing.T, e interface{ String(string) (string, error) }, text string) []byte {
	t.Helper()
	s, err := e.String(text)
	if err != nil {
		t.Fatal(err)
	}
	return []byte(s)
}

func TestTextIsReadPlain(t *testing.T) {
	text := "label,größe\n1,ä\n" + strings.Repeat("0,ß\n", 50_000)
	utf16 := encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder(), text)
	dir := t.TempDir()
	files := newFiles(t, NewCache(t.TempDir(), 0))
	for name, c := range map[string]struct {
		bytes    []byte
		encoding string
	}{
		"plain":           {[]byte(text), ""},
		"gzip":            {gzipped(text), ""},
		"gzip in members": {gzipped(text[:1000], "", text[1000:]), ""},
		"zstd":            {zstandard(t, text), ""},
		"zstd in frames":  {append(zstandard(t, text[:1000]), zstandard(t, text[1000:])...), ""},
		"UTF-16":          {utf16, ""},
		"UTF-16, no mark": {utf16[2:], "utf-16le"},
		"UTF-16 in gzip":  {gzipped(string(utf16)), ""},
		"cp1252":          {encoded(t, charmap.Windows1252.NewEncoder(), text), "latin1"},
		"big endian":      {encoded(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder(), text), ""},
		"mark first":      {utf16, "latin1"},
	} {
		path := filepath.Join(dir, name)
		write(t, path, c.bytes)
		got, err := read(t, files, path, Text{Encoding: c.encoding})
		if err != nil || got != text {
			t.Errorf("%s: %d bytes, %v, want %d", name, len(got), err, len(text))
		}
	}
}

func TestAnEncodingLeavesColumnarFilesAlone(t *testing.T) {
	for _, head := range []string{"PAR1\x15\x00", "ARROW1\x00\x00", "\xff\xff\xff\xff\x10\x00"} {
		if !plain([]byte(head), Text{Encoding: "utf-16le"}) {
			t.Errorf("a file that begins with %q is decoded as text", head)
		}
	}
}

// Fault P15: a damaged compressed file.
func TestDamagedFilesAreNamed(t *testing.T) {
	text := strings.Repeat("1,some text\n", 10_000) + fmt.Sprint(rand.Perm(1000))
	whole, zst := gzipped(text), zstandard(t, text)
	damaged := slices.Clone(whole)
	damaged[len(damaged)/2] ^= 0xff
	dir := t.TempDir()
	files := newFiles(t, NewCache(t.TempDir(), 0))
	for name, c := range map[string]struct {
		bytes []byte
		want  string
	}{
		"cut.gz":        {whole[:len(whole)-20], "cut off"},
		"head.gz":       {whole[:5], "cut off"},
		"second cut.gz": {append(slices.Clone(whole), whole[:40]...), "cut off"},
		"cut.zst":       {zst[:len(zst)-20], "cut off"},
		"damaged.gz":    {damaged, "damaged"},
	} {
		path := filepath.Join(dir, name)
		write(t, path, c.bytes)
		_, err := read(t, files, path, Text{})
		var fault *Fault
		if !errors.As(err, &fault) || fault.File != path || !strings.Contains(fault.Msg, c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// A file that would fill the disk is refused, by its own size or by the limit.
// Fault P15: a compressed file that unpacks to absurd sizes.
func TestFilesThatHoldTooMuch(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "a.gz"), gzipped(strings.Repeat("0", 2<<20)))
	var fault *Fault
	if _, err := read(t, newFiles(t, NewCache(t.TempDir(), 1<<20)), filepath.Join(dir, "a.gz"), Text{}); !errors.As(err, &fault) || !strings.Contains(fault.Msg, "at most 1048576 may be there") {
		t.Errorf("more than the limit: %v", err)
	}
	// Many small ones need no more room than they have bytes.
	small := newFiles(t, NewCache(t.TempDir(), 5<<20))
	for i := range 20 {
		path := filepath.Join(dir, fmt.Sprintf("small-%d.gz", i))
		write(t, path, gzipped(strings.Repeat("0", 1000+i)))
		if got, err := read(t, small, path, Text{}); err != nil || len(got) != 1000+i {
			t.Errorf("%s: %d bytes, %v", path, len(got), err)
		}
	}
	w := &bounded{out: io.Discard, cache: NewCache(dir, 0), file: &File{Name: "a.gz", Size: 1 << 20}, written: freeBytes, allowed: 1 << 40}
	if _, err := w.Write([]byte("0")); !errors.As(err, &fault) || !strings.Contains(fault.Msg, "more than 250 times") {
		t.Errorf("a gigabyte in a megabyte: %v", err)
	}
}

// Objects are read as they are, also where requests break off and where the cache has no
// room, and a second process finds them in the cache.
// Fault P16: an object store hangs up.
func TestObjects(t *testing.T) {
	s := newStore(t)
	text := make([]byte, 2*pieceBytes+12345)
	random := rand.NewChaCha8([32]byte{1})
	random.Read(text)
	s.put("a#b/big.bin", text)
	location := "s3://clicks/a#b/big.bin" + s.url
	cache := t.TempDir()
	check := func(c *Cache) {
		t.Helper()
		f := New(c, slog.New(slog.DiscardHandler))
		defer f.Close()
		if got, err := read(t, f, location, Text{Binary: true}); err != nil || got != string(text) {
			t.Errorf("%d bytes, %v, want %d", len(got), err, len(text))
		}
	}
	s.broken.Store(3)
	check(NewCache(cache, 0))
	if n := s.gets.Swap(0); n != 3+3 {
		t.Errorf("%d requests, want one for each of 3 pieces and one more for each that broke off", n)
	}
	check(NewCache(cache, 0))
	if n := s.gets.Load(); n != 0 {
		t.Errorf("%d requests for what is in the cache", n)
	}
	check(NewCache(t.TempDir(), pieceBytes+1))
}

// Fault P17: an object changes while it is read.
func TestObjectThatChanges(t *testing.T) {
	s := newStore(t)
	s.put("a.csv", []byte("label,a\n1,2\n"))
	files := newFiles(t, NewCache(t.TempDir(), 1)) // nothing fits
	found, err := files.Find(t.Context(), "s3://clicks"+s.url, "*.csv", false)
	if err != nil {
		t.Fatal(err)
	}
	contents, err := files.Prepare(t.Context(), found, Text{})
	if err != nil {
		t.Fatal(err)
	}
	s.put("a.csv", []byte("label,a\n1,3\n"))
	in, err := contents[0].Open()
	if err == nil {
		_, err = io.ReadAll(in)
	}
	if !errors.Is(err, ErrChanged) {
		t.Errorf("%v, want %v", err, ErrChanged)
	}
}

func names(found []File) (all []string) {
	for _, f := range found {
		all = append(all, filepath.Base(f.Name))
	}
	return all
}

// The same names give the same files from a disk and from a store.
func TestFind(t *testing.T) {
	s := newStore(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"one.csv":                               "1",
		"spark/_SUCCESS":                        "",
		"spark/.part-0.csv.crc":                 "x",
		"spark/part-0.csv":                      "1",
		"spark/part-1.csv":                      "",
		"spark/part-2.csv":                      "1",
		"hive/day=2026-12-20/hour=07%3A00/a":    "1",
		"hive/day=__HIVE_DEFAULT_PARTITION__/b": "1",
		"hive/_temporary/0/c":                   "1",
		"none/_SUCCESS":                         "",
	} {
		write(t, filepath.Join(dir, name), []byte(text))
		s.put("data/"+name, []byte(text))
	}
	files := newFiles(t, NewCache(t.TempDir(), 0))
	for _, root := range []string{dir, "file://" + dir, "s3://clicks/data" + s.url} {
		for name, want := range map[string]string{
			"one.csv":             "one.csv",
			"o*.csv":              "one.csv",
			"spark":               "part-0.csv part-2.csv",
			"spark/":              "part-0.csv part-2.csv",
			"spark/*":             "part-0.csv part-2.csv",
			"sp*k/part-[01].csv":  "part-0.csv",
			"spark/.*":            ".part-0.csv.crc",
			"hive":                "a b",
			"hive/day=2026-*":     "a",
			"hive/day=*/hour=07*": "a",
			"absent":              "",
			"absent*":             "",
		} {
			found, err := files.Find(t.Context(), root, name, false)
			if got := strings.Join(names(found), " "); err != nil || got != want {
				t.Errorf("%s in %s: %q, %v, want %q", name, root, got, err, want)
			}
		}
		for name, want := range map[string]string{"none": "_SUCCESS"} {
			if _, err := files.Find(t.Context(), root, name, false); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s in %s: %v, want %q", name, root, err, want)
			}
		}
		found, err := files.Find(t.Context(), root, "hive", false)
		if err != nil || len(found) != 2 {
			t.Fatalf("%s: %v, %v", root, found, err)
		}
		if got, want := fmt.Sprint(found[0].Partitions, found[1].Partitions), "[{day 2026-12-20 false} {hour 07:00 false}] [{day __HIVE_DEFAULT_PARTITION__ true}]"; got != want {
			t.Errorf("%s: columns %s, want %s", root, got, want)
		}
	}
}

// The cache stays within its limit, does not take away what is in use, and does not keep
// what a killed process has not finished.
// Fault P18: no room for copies of data.
func TestCacheIsBounded(t *testing.T) {
	dir := t.TempDir()
	c := NewCache(dir, 1000)
	killed := filepath.Join(dir, key("object", "killed", 0, ""))
	old, err := c.folder(key("object", "old", 0, ""))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(old.dir, "0"), make([]byte, 600))
	write(t, filepath.Join(killed, lockName), nil)
	write(t, filepath.Join(killed, "1"+part), make([]byte, 300))
	if ok, err := c.room(500); ok || err != nil {
		t.Errorf("room beside what is in use: %v, %v", ok, err)
	}
	if _, err := os.Stat(filepath.Join(killed, "1"+part)); err == nil {
		t.Error("an unfinished file is still there")
	}
	if err := old.close(); err != nil {
		t.Fatal(err)
	}
	if ok, err := NewCache(dir, 1000).room(500); !ok || err != nil {
		t.Errorf("no room where nothing is in use: %v, %v", ok, err)
	}
}

func TestCacheLeavesForeignFilesAlone(t *testing.T) {
	dir := t.TempDir()
	foreign := map[string]int{
		"notes.txt":                                  600,
		"thesis/results/table.txt":                   600,
		"downloads/film" + part:                      600,
		"database/" + lockName:                       0,
		"database/rows":                              600,
		"decoded-speech/" + lockName:                 0,
		"0123456789abcdef0123456789abcdef/model.pkl": 600,
	}
	for name, size := range foreign {
		write(t, filepath.Join(dir, name), make([]byte, size))
	}
	own := filepath.Join(dir, scratchPrefix+"1")
	write(t, filepath.Join(own, lockName), nil)
	write(t, filepath.Join(own, "blocks"), make([]byte, 600))
	if ok, err := NewCache(dir, 1000).room(1000); !ok || err != nil {
		t.Errorf("foreign files count against the limit: %v, %v", ok, err)
	}
	for name := range foreign {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
	if _, err := os.Stat(own); err == nil {
		t.Error("the cache's own unused folder is still there")
	}
}

func TestParseCache(t *testing.T) {
	for in, want := range map[string]int64{"/x": 0, "/x,200GB": 200e9, "/x, 1 GiB": 1 << 30, ",5": 5} {
		if c, err := ParseCache(in); err != nil || c.limit != want {
			t.Errorf("%q: %+v, %v", in, c, err)
		}
	}
	for _, in := range []string{"/x,", "/x,many", "/x,-1", "/x,1XB", "/x,99999999TiB"} {
		if _, err := ParseCache(in); err == nil {
			t.Errorf("%q is accepted", in)
		}
	}
}
