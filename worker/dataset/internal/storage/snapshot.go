package storage

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/ps/bucket"
)

// Snapshot has the files that each name of a job stood for when the job began.
type Snapshot map[string][]Entry

// Selection is a key of a Snapshot that has only some of the files that were there. No other file ever stands in for one of them.
const Selection = ""

// Versions is a key of a Snapshot that has tables instead of files.
const Versions = "?version"

// Entry is a file or a table of a Snapshot. Its name is relative to the root, which may differ between machines.
type Entry struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	// Version is a checksum of its version and its deletion vector.
	Version uint32 `json:"version"`
	// At is the version of a table, and Asked the one that the job has named, if any.
	At    string `json:"at,omitempty"`
	Asked string `json:"asked,omitempty"`
	// Metadata is the URI of a metadata file with that version, for an Iceberg table in a catalog.
	Metadata string `json:"metadata,omitempty"`
}

// AddVersions adds the tables of some files.
func (s Snapshot) AddVersions(files []File) {
	for _, f := range files {
		if f.Table != nil && !slices.Contains(s[Versions], f.Table.named) {
			s[Versions] = append(s[Versions], f.Table.named)
		}
	}
}

// Entries returns the files that Find has returned for a name.
func Entries(files []File, root, name string) []Entry {
	entries := make([]Entry, len(files))
	for i, f := range files {
		vector, _ := f.Vector()
		// JSON would replace the bytes of a name that are no UTF-8.
		entries[i] = Entry{Name: string([]rune(f.NameIn(root, name))), Size: f.Size, Version: crc32.ChecksumIEEE(fmt.Append(nil, f.Version, vector))}
	}
	return entries
}

// shortNames is the entry under Selection that marks a snapshot of Shortened.
const shortNames = "sha256"

// Shortened returns a selection that has only 48 bits of the hash of each name, for one with too many files.
func (s Snapshot) Shortened() Snapshot {
	short := Snapshot{Selection: {{Name: shortNames}}}
	for pattern, entries := range s {
		if pattern == Versions {
			short[pattern] = entries
			continue
		}
		for _, e := range entries {
			short[pattern] = append(short[pattern], e.shortened())
		}
		slices.SortFunc(short[pattern], func(a, b Entry) int { return strings.Compare(a.Name, b.Name) }) // which compresses better
	}
	return short
}

func (e Entry) shortened() Entry {
	sum := sha256.Sum256([]byte(e.Name))
	return Entry{Name: base64.RawURLEncoding.EncodeToString(sum[:6])}
}

// Encode returns the snapshot as gzipped JSON.
func (s Snapshot) Encode() ([]byte, error) {
	var encoded bytes.Buffer
	w := gzip.NewWriter(&encoded)
	if err := json.NewEncoder(w).Encode(s); err != nil {
		return nil, err
	}
	err := w.Close()
	return encoded.Bytes(), err
}

// decodedBytesMax bounds the JSON of a snapshot, which may come from any checkpoint.
const decodedBytesMax = 256 << 20

func decodeSnapshot(encoded []byte) (s Snapshot, err error) {
	r, err := gzip.NewReader(bytes.NewReader(encoded))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, decodedBytesMax)).Decode(&s)
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of the job's files: %w", err)
	}
	return s, nil
}

type pinKey struct{}

// pin is the snapshot of a context.
type pin struct {
	snapshot func() (Snapshot, error)

	mu sync.Mutex
	// differences has what the last Find of each name has seen.
	differences map[string]difference
}

// difference has the names of the files that are not as in a snapshot. The versions of copies differ, so those say the least.
type difference struct{ gone, resized, touched []string }

// Pin is discovery.Snapshot.Pin.
func Pin(ctx context.Context, encoded []byte) context.Context {
	snapshot := sync.OnceValues(func() (Snapshot, error) { return decodeSnapshot(encoded) })
	return context.WithValue(ctx, pinKey{}, &pin{snapshot: snapshot, differences: map[string]difference{}})
}

// pinnedTables returns the tables of the context's snapshot. pinned reports one that cannot be decoded.
func pinnedTables(ctx context.Context) []Entry {
	p, ok := ctx.Value(pinKey{}).(*pin)
	if !ok {
		return nil
	}
	snapshot, _ := p.snapshot()
	return snapshot[Versions]
}

// unchanged reports whether the context's snapshot lists the files of a name, and pinned has last found them as they were.
func unchanged(ctx context.Context, name string) bool {
	p := ctx.Value(pinKey{}).(*pin)
	p.mu.Lock()
	defer p.mu.Unlock()
	d, listed := p.differences[name]
	return listed && len(d.gone)+len(d.resized)+len(d.touched) == 0
}

// pinned leaves out the files that have arrived since the context's snapshot. If one of the snapshot is gone, its records may
// have got another name, so all files count.
func pinned(ctx context.Context, files []File, root, name string) ([]File, error) {
	p, ok := ctx.Value(pinKey{}).(*pin)
	if !ok {
		return files, nil
	}
	snapshot, err := p.snapshot()
	if err != nil || snapshot[name] == nil {
		return files, err
	}
	unseen := map[string]int{}
	for i, was := range snapshot[name] {
		unseen[was.Name] = i
	}
	var kept []File
	places := map[bucket.Location]int{}
	var d difference
	for i, is := range Entries(files, root, name) {
		if len(snapshot[Selection]) > 0 {
			is = is.shortened()
		}
		place, ok := unseen[is.Name]
		if !ok {
			continue
		}
		delete(unseen, is.Name)
		kept = append(kept, files[i])
		places[files[i].at] = place
		if was := snapshot[name][place]; is.Size != was.Size {
			d.resized = append(d.resized, is.Name)
		} else if is.Version != was.Version {
			d.touched = append(d.touched, is.Name)
		}
	}
	d.gone = slices.Sorted(maps.Keys(unseen))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.differences[name] = d
	if len(snapshot[Selection]) > 0 && len(d.gone) > 0 {
		delete(p.differences, name) // hashes tell nobody anything
		return nil, &Fault{File: name, Msg: fmt.Sprintf("%d of the files that the job began with are gone", len(d.gone))}
	}
	if _, selected := snapshot[Selection]; selected && len(d.gone) > 0 {
		return nil, &Fault{File: d.gone[0], Msg: "no such file"}
	}
	if len(d.gone) > 0 {
		return files, nil
	}
	if len(snapshot[Selection]) == 0 { // a table may since have forgotten how old its files are
		slices.SortStableFunc(kept, func(a, b File) int { return places[a.at] - places[b.at] })
	}
	return kept, nil
}

// Difference is discovery.Difference.
func Difference(ctx context.Context) string {
	p, ok := ctx.Value(pinKey{}).(*pin)
	if !ok {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var all difference
	for _, name := range slices.Sorted(maps.Keys(p.differences)) {
		d := p.differences[name]
		all.gone = append(all.gone, d.gone...)
		all.resized = append(all.resized, d.resized...)
		all.touched = append(all.touched, d.touched...)
	}
	clauses := slices.Concat(clause(all.gone, "is gone", "are gone"), clause(all.resized, "has another size", "have other sizes"))
	if len(clauses) == 0 {
		clauses = clause(all.touched, "was written again", "were written again")
	}
	return strings.Join(clauses, ", and ")
}

// clause says something of some files, and is empty without any.
func clause(names []string, ofOne, ofSeveral string) []string {
	const named = 3
	switch {
	case len(names) == 0:
		return nil
	case len(names) == 1:
		return []string{names[0] + " " + ofOne}
	case len(names) <= named:
		return []string{strings.Join(names, ", ") + " " + ofSeveral}
	}
	return []string{fmt.Sprintf("%s and %d more %s", strings.Join(names[:named], ", "), len(names)-named, ofSeveral)}
}
