// Package delta finds the data files of a Delta Lake table by replaying its transaction log: the newest complete
// checkpoint, and the JSON commits after it. It also decodes deletion vectors and column mappings. Tables with other
// reader features are refused.
package delta

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
)

// LogFolder is the folder of a table that holds its log.
const LogFolder = "_delta_log"

// Table is one version of a table. Package iceberg fills it too.
type Table struct {
	Version int64
	// Files are the data files, by their slashed paths below the table's folder.
	Files map[string]File
	// Removed are the paths of former data files, as far as the log still remembers them.
	Removed map[string]bool
	// Rewritten says that files may have left the table, so that others may hold their rows.
	Rewritten bool
	// Columns are the names of all columns, and the paths of the fields of structs. A file that was written before a
	// column was added does not have it.
	Columns []string
	// PartitionColumns are those whose values are in the log instead of the files.
	PartitionColumns []string
	// Types has those of the top-level columns that are not nested.
	Types map[string]arrow.DataType
	// Mapping has the columns that the files may show. Renames says that they have other names there, as their folders have.
	Mapping []parquet.Mapped
	Renames bool
	// Within has the struct around each field with a default value. In a file without that struct, the field is missing instead.
	Within map[string]string
}

// File is a data file of a table.
type File struct {
	// Written orders the files by age.
	Written int64
	// Partition has the values of the partition columns by their stored names; the empty text is null.
	Partition map[string]string
	Vector    Vector
}

// Read is given the name of a file, and calls use with its content.
type Read func(name string, use func(in io.ReaderAt, size int64) error) error

// Replay returns the table whose log folder has files of these names.
func Replay(names []string, read Read) (*Table, error) {
	checkpoint, commits, version, err := segment(names)
	if err != nil {
		return nil, err
	}
	s := &state{Version: version, Files: map[string]File{}, Removed: map[string]bool{}}
	apply := func(names []string) error {
		for _, name := range names {
			use := s.checkpoint
			if path.Ext(name) == ".json" {
				use = s.commit
			}
			if err := read(name, use); err != nil {
				return fmt.Errorf("%s/%s cannot be read: %w", LogFolder, name, err)
			}
		}
		return nil
	}
	if err := apply(checkpoint); err != nil {
		return nil, err
	}
	for _, name := range s.sidecars {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("%q is missing from its log: copy the whole folder %s with the table", name, LogFolder)
		}
	}
	if err := apply(slices.Concat(s.sidecars, commits)); err != nil {
		return nil, err
	}
	return s.finish()
}

// Newest returns the version that Replay would read, and the names of the files of the log that make it up.
func Newest(names []string) (version int64, needed []string, err error) {
	checkpoint, commits, version, err := segment(names)
	return version, slices.Concat(checkpoint, commits), err
}

// UpTo returns the names that the log had at a version, and whether they still make it up.
func UpTo(names []string, version int64) ([]string, bool) {
	last := fmt.Sprintf("%020d", version)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		m := logName.FindStringSubmatch(name)
		return m != nil && m[1] > last
	})
	newest, _, err := Newest(names)
	return names, err == nil && newest == version
}

// logName matches commits, checkpoints, the parts of checkpoints, and checkpoints of version 2, which have a UUID.
var logName = regexp.MustCompile(`^(\d{20})\.(?:(json)|checkpoint(?:\.\d{10}\.(\d{10}))?\.parquet|checkpoint\.[-0-9a-fA-F]{36}\.(?:json|parquet))$`)

// segment returns the files that make up the newest version. The listing has them all, so _last_checkpoint, which may be
// out of date, is not needed.
func segment(names []string) (checkpoint, commits []string, version int64, err error) {
	type group struct{ version, parts int64 }
	checkpoints, byVersion := map[group][]string{}, map[int64]string{}
	version = -1
	for _, name := range slices.Sorted(slices.Values(names)) {
		m := logName.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		v, err := strconv.ParseInt(m[1], 10, 64)
		switch {
		case err != nil:
			return nil, nil, 0, fmt.Errorf("its log has the impossible version %s", m[1])
		case m[2] != "":
			byVersion[v], version = name, v
		case m[3] == "" || m[3] == "0000000001": // a version may have several whole checkpoints, and any will do
			checkpoints[group{v, 1}] = []string{name}
		default:
			parts, _ := strconv.ParseInt(m[3], 10, 64) // ten digits fit
			checkpoints[group{v, parts}] = append(checkpoints[group{v, parts}], name)
		}
	}
	from := int64(-1)
	for _, g := range slices.SortedFunc(maps.Keys(checkpoints), func(a, b group) int {
		return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.parts, b.parts))
	}) {
		if int64(len(checkpoints[g])) == g.parts { // else its writer is not done, or has failed
			checkpoint, from = checkpoints[g], g.version
		}
	}
	if version = max(version, from); version < 0 {
		return nil, nil, 0, ErrEmpty
	}
	for v := from; v < version; v++ {
		name, ok := byVersion[v+1]
		if !ok {
			return nil, nil, 0, fmt.Errorf("version %d is missing from its log, and no checkpoint replaces it: copy the whole folder %s with the table", v+1, LogFolder)
		}
		commits = append(commits, name)
	}
	return checkpoint, commits, version, nil
}

// ErrEmpty says that nothing has been committed to a table yet.
var ErrEmpty = errors.New("its log has no commits")

// unsupported is the error about a table that needs a feature of its reader.
func unsupported(feature string) error {
	return fmt.Errorf("it uses the feature %s, which fathom does not support: export the table to Parquet first, %s", feature,
		`for example in Spark with spark.read.format("delta").load(TABLE).write.parquet(FOLDER)`)
}
