package iceberg

import (
	"bufio"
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
	"sync"

	lib "github.com/apache/iceberg-go"

	"github.com/fathom-train/fathom/worker/dataset/internal/delta"
	"github.com/fathom-train/fathom/worker/internal/parallel"
)

// Table is the current snapshot of a table. Its files are named by their partitions, as in day=2026-12-20/FILE, wherever they lie,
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
	// positions has a function for each file of position deletes, which reads it once.
	positions sync.Map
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

// manifestsAtOnce is how many are fetched at a time.
const manifestsAtOnce = 8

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

// readEntries returns the live data and delete files of a snapshot.
func readEntries(list string, read Read) ([]lib.ManifestEntry, error) {
	var manifests []lib.ManifestFile
	if err := decode(read, list, 0, func(in io.Reader) (err error) {
		manifests, err = lib.ReadManifestList(in)
		return err
	}); err != nil {
		return nil, err
	}
	each, err := parallel.Map(len(manifests), manifestsAtOnce, func(i int) (entries []lib.ManifestEntry, err error) {
		m := manifests[i]
		err = decode(read, m.FilePath(), m.Length(), func(in io.Reader) (err error) {
			entries, err = lib.ReadManifest(m, in, true)
			return err
		})
		// A manifest that is cut off between two blocks is a sound Avro file.
		if want := int(m.AddedDataFiles() + m.ExistingDataFiles()); err == nil && len(entries) < want {
			err = fmt.Errorf("its manifest %q has %d of its %d files: copy it again", m.FilePath(), len(entries), want)
		}
		return entries, err
	})
	return slices.Concat(each...), err
}

func decode(read Read, uri string, size int64, use func(io.Reader) error) error {
	err := read(uri, size, func(in io.ReaderAt, size int64) (err error) {
		defer guard(&err)
		return use(bufio.NewReader(io.NewSectionReader(in, 0, size)))
	})
	if err != nil {
		return fmt.Errorf("its manifest %q cannot be read: %w", path.Base(uri), err)
	}
	return nil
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
		}
		p.folder += url.QueryEscape(field.Name) + "=" + shown + "/"
		if _, same := field.Transform.(lib.IdentityTransform); same && t.names[field.SourceIDs[0]] != "" {
			p.values[t.names[field.SourceIDs[0]]] = text
		}
	}
	return p
}
