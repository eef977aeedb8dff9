// Package iceberg finds the data files of a snapshot of an Apache Iceberg table, with their partitions, their deleted
// rows and the present names of their columns. It opens nothing itself, so that every file passes the caller's checks.
package iceberg

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	lib "github.com/apache/iceberg-go"
)

// MetadataBytesMax bounds a table's metadata, which lists every snapshot that has not expired.
const MetadataBytesMax = 256 << 20

// Metadata is what a reader needs of a table's metadata file.
type Metadata struct {
	Version    int               `json:"format-version"`
	Location   string            `json:"location"`
	Properties map[string]string `json:"properties"`

	CurrentSchema int                 `json:"current-schema-id"`
	Schemas       []*lib.Schema       `json:"schemas"`
	Specs         []lib.PartitionSpec `json:"partition-specs"`
	// Version 1 may have only these two instead.
	OnlySchema *lib.Schema          `json:"schema"`
	OnlySpec   []lib.PartitionField `json:"partition-spec"`

	CurrentSnapshot *int64     `json:"current-snapshot-id"`
	Snapshots       []snapshot `json:"snapshots"`
	// Refs are the branches and tags.
	Refs map[string]struct {
		Snapshot int64  `json:"snapshot-id"`
		Type     string `json:"type"`
	} `json:"refs"`

	// File is the URI of the file that has these metadata, if a catalog has given them and has named it.
	File string `json:"-"`

	// defaults are the initial defaults of the fields by their ids, as they are written. The library rounds large integers.
	defaults map[int]json.RawMessage
}

type snapshot struct {
	ID           int64  `json:"snapshot-id"`
	Parent       *int64 `json:"parent-snapshot-id"`
	Sequence     int64  `json:"sequence-number"`
	Written      int64  `json:"timestamp-ms"`
	ManifestList string `json:"manifest-list"`
	Schema       *int   `json:"schema-id"`
	Summary      struct {
		Operation string `json:"operation"`
	} `json:"summary"`
}

// Parse reads a metadata file, which may be compressed.
func Parse(in io.Reader) (m *Metadata, err error) {
	defer guard(&err)
	text, err := readBounded(in)
	if err == nil && bytes.HasPrefix(text, []byte{0x1f, 0x8b}) {
		if in, err = gzip.NewReader(bytes.NewReader(text)); err == nil {
			text, err = readBounded(in)
		}
	}
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("its metadata cannot be read: %w", err)
	case m == nil || m.Version < 1:
		return nil, errors.New("its metadata have no format-version: name a metadata file that its catalog has written")
	case m.Version > 3:
		return nil, errors.New(unsupported(fmt.Sprintf("format version %d", m.Version)))
	}
	if len(m.Specs) == 0 {
		m.Specs = []lib.PartitionSpec{lib.NewPartitionSpec(m.OnlySpec...)}
	}
	m.defaults, err = initialDefaults(text)
	return m, err
}

var errTooLarge = fmt.Errorf("they have more than %d MiB: expire old snapshots", MetadataBytesMax>>20)

func readBounded(in io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(in, MetadataBytesMax+1))
	if len(text) > MetadataBytesMax {
		return nil, errTooLarge
	}
	return text, err
}

// guard turns a panic of the library at damaged input into an error.
func guard(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("it is damaged: %v", p)
	}
}

// Export says how to get the rows of a table that fathom cannot read.
const Export = `export the table to Parquet first, for example in Spark with spark.table(TABLE).write.parquet(FOLDER)`

func unsupported(feature string) string {
	return fmt.Sprintf("it uses %s, which fathom does not support: %s", feature, Export)
}

// ManifestList returns where the current snapshot lists its files, or the empty text.
func (m *Metadata) ManifestList() string {
	if current := m.snapshot(m.CurrentSnapshot); current != nil {
		return current.ManifestList
	}
	return ""
}

// Choose makes a version the current one, and reports whether the table has it. A version is the id of a snapshot, which may be
// followed by a dot and the id of a schema, or it is a branch or a tag. As in Spark, a branch has the table's present schema, and a
// tag or a snapshot has the schema with which it was written.
func (m *Metadata) Choose(version string) bool {
	number, schemaNumber, hasSchema := strings.Cut(version, ".")
	id, err := strconv.ParseInt(number, 10, 64)
	ref, named := m.Refs[version]
	if version == "main" && !named { // that branch is always the current snapshot, also in metadata without refs
		return true
	}
	if err != nil || m.snapshot(&id) == nil {
		id, hasSchema = ref.Snapshot, false
		if !named {
			return false
		}
	}
	s := m.snapshot(&id)
	if s == nil {
		return false
	}
	schema := m.CurrentSchema
	if s.Schema != nil && ref.Type != "branch" {
		schema = *s.Schema
	}
	if hasSchema {
		if schema, err = strconv.Atoi(schemaNumber); err != nil {
			return false
		}
	}
	if schema != m.CurrentSchema && !slices.ContainsFunc(m.Schemas, func(s *lib.Schema) bool { return s.ID == schema }) {
		return false
	}
	m.CurrentSnapshot, m.CurrentSchema = &id, schema
	return true
}

// Chosen names the current version, so that Choose finds the same rows and columns at any later time. It is empty for a table
// without a snapshot.
func (m *Metadata) Chosen() string {
	switch s := m.snapshot(m.CurrentSnapshot); {
	case s == nil:
		return ""
	case s.Schema != nil && *s.Schema == m.CurrentSchema:
		return strconv.FormatInt(s.ID, 10)
	default:
		return fmt.Sprintf("%d.%d", s.ID, m.CurrentSchema)
	}
}

// Versions lists some of the versions that Choose accepts, for messages.
func (m *Metadata) Versions() []string {
	const most = 5
	names := slices.Sorted(maps.Keys(m.Refs))
	names = names[:min(len(names), most)]
	for _, s := range slices.Backward(m.Snapshots[max(0, len(m.Snapshots)-most):]) {
		names = append(names, strconv.FormatInt(s.ID, 10))
	}
	return names
}

// Source differs between two tables that have the same name and the same version, but other files or columns.
func (m *Metadata) Source() string {
	return strings.Join([]string{m.Location, m.ManifestList(), m.Properties[nameMapping]}, "\n")
}

// snapshot returns nil for one that has expired.
func (m *Metadata) snapshot(id *int64) *snapshot {
	i := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return id != nil && s.ID == *id })
	if i < 0 {
		return nil
	}
	return &m.Snapshots[i]
}

// rewritten reports whether files may ever have left the table. Nothing is known of the snapshots that have expired.
func (m *Metadata) rewritten() bool {
	// Nessie lists only the newest snapshot, without its parent. Only the sequence number 1 proves that it is the table's first,
	// and format version 1 has no such numbers.
	if len(m.Snapshots) == 1 && m.Snapshots[0].Sequence != 1 || len(m.Snapshots) > 1 && m.Snapshots[0].Sequence > 1 {
		return true
	}
	var parent *int64
	for _, s := range m.Snapshots {
		follows := s.Parent == nil && parent == nil || s.Parent != nil && parent != nil && *s.Parent == *parent
		if s.Summary.Operation != "append" || !follows {
			return true
		}
		parent = &s.ID
	}
	return parent != nil && *parent != *m.CurrentSnapshot
}
