package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
)

// Table is a snapshot of a table, and never changes. Its files are named by their partitions, as in day=2026-12-20/FILE, wherever they lie,
// because writers may put them into random folders, or outside of the table's.
type Table struct {
	delta.Table
	// Stored says where each of the files is.
	Stored map[string]*Stored

	// names are the columns by their ids, and formerNames what imported files call them.
	names       map[int]string
	formerNames map[int][]string
	// defaults are the values of columns in the files that are older than they are.
	defaults map[string]string
}

// Stored is a data file.
type Stored struct {
	URI  string
	Size int64
	// Unreadable says why fathom cannot get its rows, if it cannot.
	Unreadable string
	deletes    []lib.DataFile
}

// Read calls use with the content of a file that the table names. Its size is 0 if the table does not tell it.
type Read func(uri string, size int64, use func(in io.ReaderAt, size int64) error) error

// Table reads the manifests of the current snapshot.
func (m *Metadata) Table(read Read) (t *Table, err error) {
	defer guard(&err)
	t = &Table{Stored: map[string]*Stored{}}
	t.Files = map[string]delta.File{}
	if err := t.readSchema(m); err != nil {
		return nil, err
	}
	if m.CurrentSnapshot == nil || *m.CurrentSnapshot == -1 {
		return t, nil
	}
	if m.ManifestList() == "" {
		return nil, errors.New("its current snapshot has no manifest list: " + Export)
	}
	entries, err := readEntries(m.ManifestList(), read)
	if err != nil {
		return nil, err
	}
	t.Rewritten = m.rewritten()
	return t, t.addFiles(m, entries)
}

// addFiles names the data files, and gives each its deletes.
func (t *Table) addFiles(m *Metadata, entries []lib.ManifestEntry) error {
	slices.SortFunc(entries, func(a, b lib.ManifestEntry) int {
		return cmp.Or(cmp.Compare(a.SequenceNum(), b.SequenceNum()), strings.Compare(a.DataFile().FilePath(), b.DataFile().FilePath()))
	})
	written := map[int64]int64{}
	for _, s := range m.Snapshots {
		written[s.ID] = s.Written
	}
	partitions := make([]partition, len(entries))
	deletes := deleteIndex{}
	for i, e := range entries {
		spec := slices.IndexFunc(m.Specs, func(s lib.PartitionSpec) bool { return s.ID() == int(e.DataFile().SpecID()) })
		if spec < 0 {
			return fmt.Errorf("its metadata are damaged: the partition spec %d is missing", e.DataFile().SpecID())
		}
		partitions[i] = t.partitionOf(&m.Specs[spec], e.DataFile())
		deletes.add(e, partitions[i])
	}
	outer := map[string]bool{}
	for i, e := range entries {
		f := e.DataFile()
		if f.ContentType() != lib.EntryContentData {
			continue
		}
		stored := deletes.applyTo(e, partitions[i])
		name := partitions[i].folder + path.Base(f.FilePath())
		if t.Stored[name] != nil { // imported files may have any names
			name = fmt.Sprintf("%s%08x-%s", partitions[i].folder, crc32.ChecksumIEEE([]byte(f.FilePath())), path.Base(f.FilePath()))
		}
		if t.Stored[name] != nil {
			return fmt.Errorf("it lists the file %q again and again: repair the table", f.FilePath())
		}
		file := delta.File{Written: e.SequenceNum(), Partition: partitions[i].values, Vector: stored.vector()}
		if m.Version == 1 { // which has no sequence numbers
			file.Written = written[e.SnapshotID()]
		}
		t.Stored[name] = stored
		t.Files[name] = file
		for column := range file.Partition {
			outer[column] = true
		}
	}
	t.PartitionColumns = slices.Sorted(maps.Keys(outer))
	return nil
}

// partition is that of a file.
type partition struct {
	spec int
	// folder is empty, or ends with a slash.
	folder string
	// values are those of the columns that the file need not store.
	values map[string]string
}

// noValue is Hive's word for a partition without a value, which followers know.
const noValue = "__HIVE_DEFAULT_PARTITION__"

func (t *Table) partitionOf(spec *lib.PartitionSpec, f lib.DataFile) partition {
	p := partition{spec: spec.ID(), values: maps.Clone(t.defaults)}
	values := f.Partition()
	for _, field := range spec.Fields() {
		if _, dropped := field.Transform.(lib.VoidTransform); dropped {
			continue
		}
		text, shown := "", noValue
		if value := values[field.FieldID]; value != nil {
			text = field.Transform.ToHumanStrType(nil, value) // the type would only add the zone, which is UTC
			shown = url.QueryEscape(text)
			if raw, binary := value.([]byte); binary { // as the files have it, and not in Base64
				text = string(raw)
			}
		}
		p.folder += url.QueryEscape(field.Name) + "=" + shown + "/"
		if _, same := field.Transform.(lib.IdentityTransform); same && t.names[field.SourceIDs[0]] != "" {
			p.values[t.names[field.SourceIDs[0]]] = text
		}
	}
	return p
}
