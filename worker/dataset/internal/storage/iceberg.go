package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/iceberg"
)

// An Iceberg table is named by its catalog or by its metadata, and that name is then like a folder with partitions:
//
//	iceberg://prod/shop.clicks/day=2026-12-*
//	clicks/metadata/v7.metadata.json/day=2026-12-20

const (
	metadataFolder = "metadata"
	// versionHint has the number of a recent metadata file, in a table whose folder is its own catalog.
	versionHint = "version-hint.text"
)

var (
	metadataFile = regexp.MustCompile(`^v?\d[^/]*\.metadata\.json(\.gz)?$`)
	// metadataPath matches the name of a table, and then any pattern. Other JSON files may end alike, so it demands Iceberg's
	// folder or its numbers.
	metadataPath = regexp.MustCompile(`^((?:.*/)?(?:metadata/(?:version-hint\.text|[^/]*\.metadata\.json(?:\.gz)?)|` +
		`(?:v\d+|\d{5}-[-0-9a-f]{36})(?:\.gz)?\.metadata\.json(?:\.gz)?))(?:/(.*))?$`)
)

// icebergName splits a location into an Iceberg table and a pattern for its files, if it names such a table.
func icebergName(at bucket.Location) (table bucket.Location, pattern string, ok bool) {
	table = at
	if at.Scheme == bucket.Catalog {
		table.Path, pattern, _ = strings.Cut(strings.Trim(at.Path, "/"), "/")
		return table, pattern, true
	}
	parts := metadataPath.FindStringSubmatch(filepath.ToSlash(at.Path))
	if parts == nil {
		return at, "", false
	}
	table.Path = parts[1]
	return table, strings.Trim(parts[2], "/"), true
}

// findIceberg returns the files of a table that match a pattern.
func (f *Files) findIceberg(ctx context.Context, r *request, at bucket.Location, pattern string) (files []File, err error) {
	table, err := f.table(ctx, r, at, func(c choice) (*Table, error) { return f.icebergTable(ctx, at, c) })
	if err != nil {
		return nil, err
	}
	if len(table.Files) == 0 {
		return nil, None{&Fault{table.Name, "is an Iceberg table without rows"}}
	}
	names := []string{pattern}
	if table.iceberg.Stored[pattern] == nil {
		if names, err = matchingNames(slices.Sorted(maps.Keys(table.Files)), pattern); err != nil {
			return nil, err
		}
	}
	for _, name := range names {
		stored := table.iceberg.Stored[name]
		file := File{Size: stored.Size, Named: name == pattern, Table: table, inTable: name, shownAt: at.Under(name), immutable: true}
		file.Version = "iceberg" + table.Files[name].Vector.PathOrInlineDv
		if stored.Unreadable != "" {
			return nil, &Fault{table.Name, "is an Iceberg table, and " + stored.Unreadable}
		}
		if file.at, err = table.locate(stored.URI); err != nil {
			return nil, &Fault{table.Name, "is an Iceberg table, and " + err.Error()}
		}
		file.allowlist = bucket.AllowlistOf(ctx)
		if err := file.allowlist.Check(file.at, false); err != nil {
			return nil, faultOf(err)
		}
		files = append(files, file)
	}
	return files, nil
}

// matchingNames returns the slashed names that match a pattern, or lie in a folder that does.
func matchingNames(names []string, pattern string) ([]string, error) {
	if _, err := path.Match(pattern, ""); err != nil {
		return nil, ErrPattern
	}
	wanted := strings.FieldsFunc(pattern, func(r rune) bool { return r == '/' })
	return slices.DeleteFunc(names, func(name string) bool { return !covers(wanted, name) }), nil
}

// icebergTable returns a version of a table. If the context has chosen one that the process has loaded, nothing is read.
func (f *Files) icebergTable(ctx context.Context, at bucket.Location, c choice) (*Table, error) {
	v, metadata, err := f.icebergVersion(ctx, at, c)
	if errors.As(err, new(Expired)) {
		return nil, err
	}
	if err != nil {
		return nil, icebergFailure(err, at)
	}
	if allowlist := bucket.AllowlistOf(ctx); allowlist != nil { // another job may have loaded it
		for _, read := range v.read {
			if err := allowlist.Check(read, false); err != nil {
				return nil, faultOf(err)
			}
		}
	}
	return &Table{Name: at.Name(), loadedVersion: v, metadata: metadata}, nil
}

// icebergFailure tells an outage of the catalog or the store from a fault of the table.
func icebergFailure(err error, table bucket.Location) error {
	outage, ok := errors.AsType[iceberg.Outage](err)
	what := "ask the catalog for " + table.Name()
	switch {
	case !ok:
		return blame(err, table.Name(), "is an Iceberg table, and %v")
	case outage.Misaddressed:
		return &bucket.Error{What: what, Why: outage.Error()}
	}
	return bucket.Outage(what, outage.Error())
}

// PingCatalog is discovery.PingCatalog.
func PingCatalog(ctx context.Context, table bucket.Location) error {
	catalog, err := iceberg.CatalogAt(table, slog.New(slog.DiscardHandler))
	if err == nil {
		err = catalog.Ping(ctx)
	}
	if err != nil {
		return icebergFailure(err, table)
	}
	return nil
}

// icebergVersion returns the chosen version and its Entry.Metadata. A catalog may list only a table's newest snapshot, as Nessie
// does. So a version that a job or a command has begun with is read from the metadata file that the catalog had named for it.
func (f *Files) icebergVersion(ctx context.Context, at bucket.Location, c choice) (*loadedVersion, string, error) {
	if c.pinned || c.held {
		if v := recall(at, c.version); v != nil && (v.pinnedFile == "" || v.pinnedFile == c.metadata) {
			return v, c.metadata, nil
		}
	}
	if c.metadata != "" {
		metadata, err := f.readMetadata(ctx, hadoopLocation(c.metadata).WithSettings(at))
		var v *loadedVersion
		if err == nil {
			v, err = f.loadIceberg(ctx, at, metadata, c, c.metadata)
		}
		if err == nil || bucket.Passing(err, false) || ctx.Err() != nil {
			return v, c.metadata, err
		}
		// Writers may delete old metadata files and keep their snapshots, so the catalog decides.
	}
	metadata, err := f.icebergMetadata(ctx, at)
	if err != nil {
		return nil, "", err
	}
	v, err := f.loadIceberg(ctx, at, metadata, c, "")
	return v, metadata.File, err
}

// loadIceberg reads the manifests of a version, unless the process has them.
func (f *Files) loadIceberg(ctx context.Context, at bucket.Location, metadata *iceberg.Metadata, c choice, pinnedFile string) (_ *loadedVersion, err error) {
	newest := metadata.ManifestList()
	switch {
	case c.version == "" || metadata.Choose(c.version):
	case c.pinned || c.held:
		return nil, *expiredIn(at.Name(), c.version, "its metadata no longer list it")
	default:
		return nil, fmt.Errorf("it has no snapshot, branch or tag %q, which may have expired: name one such as %s", c.version, strings.Join(metadata.Versions(), ", "))
	}
	v := &loadedVersion{at: at, version: metadata.Chosen(), source: metadata.Source(), pinnedFile: pinnedFile, locate: locator(at, metadata)}
	if known := recall(at, v.version); known != nil && known.source == v.source && known.pinnedFile == pinnedFile {
		return known, nil
	}
	var mu sync.Mutex
	v.iceberg, err = metadata.Table(f.icebergReader(ctx, func(uri string) (bucket.Location, error) {
		file, err := v.locate(uri)
		mu.Lock()
		defer mu.Unlock()
		v.read = append(v.read, file)
		return file, err
	}))
	if metadata.ManifestList() != newest && isGone(err) {
		return nil, *expiredIn(at.Name(), v.version, "a manifest is gone")
	}
	if err != nil {
		return nil, err
	}
	v.Table = &v.iceberg.Table
	if v.version != "" {
		remember(v)
	}
	return v, nil
}

// icebergMetadata returns the metadata that a table has now.
func (f *Files) icebergMetadata(ctx context.Context, at bucket.Location) (m *iceberg.Metadata, err error) {
	if at.Scheme == bucket.Catalog {
		catalog, err := iceberg.CatalogAt(at, f.log)
		if err != nil {
			return nil, fmt.Errorf("its catalog is unknown: %w", err)
		}
		return catalog.Load(ctx, at.Path)
	}
	if strings.ContainsAny(path.Base(at.Path), wildcards) {
		return nil, errors.New("each metadata file is a whole version of it: name one of them, or name the table by its catalog")
	}
	if path.Base(at.Path) == versionHint {
		if at, err = f.hintedMetadata(ctx, at); err != nil {
			return nil, err
		}
	}
	return f.readMetadata(ctx, at)
}

func (f *Files) readMetadata(ctx context.Context, file bucket.Location) (m *iceberg.Metadata, err error) {
	err = f.readAt(ctx, file, func(in io.ReaderAt, size int64) (err error) {
		m, err = iceberg.Parse(io.NewSectionReader(in, 0, size))
		return err
	})
	return m, err
}

// hintedMetadata returns the newest metadata file. A writer commits by giving it its name, and only then updates the hint.
func (f *Files) hintedMetadata(ctx context.Context, hint bucket.Location) (newest bucket.Location, err error) {
	text := "1"
	if err := f.readAt(ctx, hint, func(in io.ReaderAt, size int64) error {
		if size == 0 { // its writer has died, or is writing it
			return nil
		}
		_, err := fmt.Fscan(io.NewSectionReader(in, 0, size), &text)
		return err
	}); err != nil {
		return hint, fmt.Errorf("its %s cannot be read: %w; name a metadata file", versionHint, err)
	}
	version, err := strconv.Atoi(text)
	if err != nil { // DuckDB and others write the name of the file instead
		const ending = ".metadata.json"
		hint.Path = path.Join(path.Dir(hint.Path), strings.TrimSuffix(path.Base(text), ending)+ending)
		return hint, nil
	}
	numbered := func(version int, suffix string) bucket.Location {
		at := hint
		at.Path = path.Join(path.Dir(hint.Path), "v"+strconv.Itoa(version)+suffix)
		return at
	}
	newest = numbered(version, ".metadata.json")
	for there := true; there; version++ {
		there = false
		for _, suffix := range []string{".metadata.json", ".gz.metadata.json"} {
			file, err := f.stat(ctx, numbered(version, suffix))
			if err != nil {
				return hint, storageError{err}
			}
			if file != nil {
				newest, there = file.at, true
			}
		}
	}
	return newest, nil
}

// icebergReader reads the files that a table names, within the allowlist of the context.
func (f *Files) icebergReader(ctx context.Context, locate func(uri string) (bucket.Location, error)) iceberg.Read {
	return func(uri string, size int64, use func(io.ReaderAt, int64) error) error {
		at, err := locate(uri)
		if err != nil {
			return err
		}
		if size == 0 || at.Scheme == "file" {
			return f.readAt(ctx, at, use)
		}
		if err := bucket.AllowlistOf(ctx).Check(at, false); err != nil {
			return storageError{err}
		}
		return f.readRaw(ctx, File{Size: size, at: at, immutable: true}, use)
	}
}

// locator returns where the files of a table are. Iceberg stores whole URIs, so those of a copied table still name the original.
// If the table is named by a file in its own metadata folder, what was in its folder is looked for there.
func locator(table bucket.Location, m *iceberg.Metadata) func(uri string) (bucket.Location, error) {
	was := hadoopLocation(m.Location)
	folder := path.Dir(filepath.ToSlash(table.Path))
	inside := func(at bucket.Location) string {
		if isRelative(at) != isRelative(was) {
			return ""
		}
		return relative(was.Name(), at.Name())
	}
	relocates := path.Dir(inside(hadoopLocation(m.ManifestList()))) == metadataFolder && path.Base(folder) == metadataFolder
	return func(uri string) (bucket.Location, error) {
		at := hadoopLocation(uri)
		if rest := inside(at); rest != "" && relocates {
			at = table
			at.Path = path.Join(path.Dir(folder), rest)
		} else if isRelative(at) {
			return at, fmt.Errorf("it names the file %q, which is no absolute path or URI: name a file in its metadata folder, or %s", uri, iceberg.Export)
		}
		return at.WithSettings(table), nil
	}
}

// isRelative reports whether a location depends on the working directory of the program that has written it.
func isRelative(at bucket.Location) bool { return at.Scheme == "file" && !path.IsAbs(at.Path) }

// hadoopSchemes are fathom's for those that writers use. The other file systems have none.
var hadoopSchemes = map[string]string{"s3a": "s3", "s3n": "s3", "abfs": "azblob", "abfss": "azblob", "wasb": "azblob", "wasbs": "azblob"}

// hadoopLocation reads a URI as Iceberg has it, without escapes. A scheme that fathom lacks is left to whoever opens it.
func hadoopLocation(uri string) bucket.Location {
	scheme, rest, ok := strings.Cut(uri, "://")
	authority, key, _ := strings.Cut(rest, "/")
	if !ok || scheme == "file" || path.IsAbs(uri) {
		p := strings.TrimPrefix(strings.TrimPrefix(uri, "file://"), "file:")
		return bucket.Location{Scheme: "file", Path: path.Clean(p)}
	}
	at := bucket.Location{Scheme: scheme, Path: key}
	at.Bucket, _, _ = strings.Cut(authority, "@") // Azure has CONTAINER@ACCOUNT
	if own, ok := hadoopSchemes[scheme]; ok {
		at.Scheme = own
	}
	return at
}
