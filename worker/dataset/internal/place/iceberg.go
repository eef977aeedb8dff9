package place

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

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

// findIceberg returns the files of a table's current snapshot that match a pattern.
func (f *Files) findIceberg(ctx context.Context, at bucket.Location, pattern string) (files []File, err error) {
	table, err := f.icebergTable(ctx, at)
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
		file.fence = bucket.FenceOf(ctx)
		if err := file.fence.Check(file.at, false); err != nil {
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
	return slices.DeleteFunc(names, func(name string) bool {
		elements := strings.Split(name, "/")
		for depth, element := range elements {
			if !matches(wanted, depth, element) {
				return true
			}
		}
		return len(elements) < len(wanted)
	}), nil
}

// icebergTable reads the current snapshot of a table, once for the set.
func (f *Files) icebergTable(ctx context.Context, at bucket.Location) (*Table, error) {
	if known, ok := f.tables.Load(at.String()); ok {
		return known.(*Table), nil
	}
	table := &Table{Name: at.Name()}
	metadata, err := f.icebergMetadata(ctx, at)
	if outage := (iceberg.Outage{}); errors.As(err, &outage) {
		return nil, &bucket.Error{What: "ask the catalog for " + table.Name, Why: outage.Error()}
	}
	if err == nil {
		table.locate = locator(at, metadata)
		table.iceberg, err = metadata.Table(f.icebergReader(ctx, table))
	}
	if err != nil {
		return nil, blame(err, table.Name, "is an Iceberg table, and %v")
	}
	table.Table = &table.iceberg.Table
	f.tables.Store(at.String(), table)
	return table, nil
}

func (f *Files) icebergMetadata(ctx context.Context, at bucket.Location) (m *iceberg.Metadata, err error) {
	if at.Scheme == bucket.Catalog {
		catalog, err := iceberg.CatalogNamed(at.Bucket)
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
	err = f.readAt(ctx, at, func(in io.ReaderAt, size int64) (err error) {
		m, err = iceberg.Parse(io.NewSectionReader(in, 0, size))
		return err
	})
	return m, err
}

// hintedMetadata returns the newest metadata file. A writer commits by giving it its name, and only then updates the hint.
func (f *Files) hintedMetadata(ctx context.Context, hint bucket.Location) (newest bucket.Location, err error) {
	var version int
	if err := f.readAt(ctx, hint, func(in io.ReaderAt, size int64) error {
		_, err := fmt.Fscan(io.NewSectionReader(in, 0, size), &version)
		return err
	}); err != nil {
		return hint, fmt.Errorf("its %s cannot be read: %w; name a metadata file", versionHint, err)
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

// icebergReader reads the files that a table names, within the fence of the context.
func (f *Files) icebergReader(ctx context.Context, table *Table) iceberg.Read {
	return func(uri string, size int64, use func(io.ReaderAt, int64) error) error {
		at, err := table.locate(uri)
		if err != nil {
			return err
		}
		if size == 0 || at.Scheme == "file" {
			return f.readAt(ctx, at, use)
		}
		if err := bucket.FenceOf(ctx).Check(at, false); err != nil {
			return storageError{err}
		}
		return f.readRaw(ctx, File{Size: size, at: at, immutable: true}, use)
	}
}

// locator returns where the files of a table are. Iceberg stores whole URIs, so those of a copied table still name the original.
// If the table is named by a file in its own metadata folder, what was in its folder is looked for there.
func locator(table bucket.Location, m *iceberg.Metadata) func(uri string) (bucket.Location, error) {
	was, err := hadoopLocation(m.Location)
	list, listErr := hadoopLocation(m.ManifestList())
	folder := path.Dir(filepath.ToSlash(table.Path))
	inside := func(at bucket.Location) (string, bool) {
		return strings.CutPrefix(at.Name(), strings.TrimSuffix(was.Name(), "/")+"/")
	}
	below, ok := inside(list)
	relocates := err == nil && listErr == nil && ok && path.Dir(below) == metadataFolder && path.Base(folder) == metadataFolder
	return func(uri string) (bucket.Location, error) {
		at, err := hadoopLocation(uri)
		if rest, ok := inside(at); ok && relocates && err == nil {
			at = table
			at.Path = path.Join(path.Dir(folder), rest)
		}
		return at.WithSettings(table), err
	}
}

// hadoopSchemes are fathom's for those that writers use. The other file systems have none.
var hadoopSchemes = map[string]string{"s3a": "s3", "s3n": "s3", "abfs": "azblob", "abfss": "azblob", "wasb": "azblob", "wasbs": "azblob"}

// hadoopLocation reads a URI as Iceberg has it, without escapes. A scheme that fathom lacks is left to whoever opens it.
func hadoopLocation(uri string) (bucket.Location, error) {
	if p := strings.TrimPrefix(uri, "file:"); path.IsAbs(p) {
		return bucket.Location{Scheme: "file", Path: path.Clean(p)}, nil
	}
	scheme, rest, ok := strings.Cut(uri, "://")
	authority, key, _ := strings.Cut(rest, "/")
	if !ok || authority == "" || scheme == "file" {
		return bucket.Location{}, fmt.Errorf("it names the file %q, which is no absolute path or URI: %s", uri, iceberg.Export)
	}
	at := bucket.Location{Scheme: scheme, Path: key}
	at.Bucket, _, _ = strings.Cut(authority, "@") // Azure has CONTAINER@ACCOUNT
	if own, ok := hadoopSchemes[scheme]; ok {
		at.Scheme = own
	}
	return at, nil
}
