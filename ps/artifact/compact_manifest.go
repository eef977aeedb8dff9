package artifact

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
)

// briefManifest is how a compact artifact stores its Manifest. It counts against the budget, so it omits what a reader can derive.
type briefManifest struct {
	Manifest
	Tables []briefTable `json:"tables"`
	// TablesFile has all tables, one after the other.
	TablesFile File `json:"tables_file,omitzero"`
}

type briefTable struct {
	Schema struct {
		Name string `json:"name"`
		// Columns are left out if they are those of the table before.
		Columns []briefColumn `json:"columns,omitempty"`
	} `json:"schema"`
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`
}

type briefColumn struct {
	Name  string `json:"name"`
	Width int    `json:"width"`
	Sums  bool   `json:"sums,omitempty"`
}

func (m *Manifest) brief() briefManifest {
	b := briefManifest{Manifest: *m, Tables: make([]briefTable, len(m.Tables))}
	var before []briefColumn
	for i, t := range m.Tables {
		var columns []briefColumn
		for _, c := range t.Schema.Columns {
			columns = append(columns, briefColumn{c.Name, c.Width, t.Schema.Sums()})
		}
		to := &b.Tables[i]
		if to.Schema.Name, to.Rows, to.Bytes = t.Schema.Name, t.Rows, t.Bytes; !slices.Equal(columns, before) {
			to.Schema.Columns, before = columns, columns
		}
		b.TablesFile = File{Name: t.File.Name, Bytes: b.TablesFile.Bytes + t.Bytes, SHA256: t.File.SHA256}
	}
	return b
}

// expand returns the checked Manifest.
func (b briefManifest) expand() (*Manifest, error) {
	m, left := b.Manifest, b.TablesFile.Bytes
	m.Tables = nil
	var columns []table.Column
	for i, t := range b.Tables {
		if t.Schema.Columns != nil {
			columns = nil
		}
		for _, c := range t.Schema.Columns {
			optimizer := optim.Config{Name: optim.SGD} // its name only tells weights from counters
			if c.Sums {
				optimizer.Name = optim.Sum
			}
			columns = append(columns, table.Column{Name: c.Name, Width: c.Width, Optimizer: optimizer})
		}
		if t.Bytes < 1 || t.Bytes > left || len(columns) > table.MaxColumns {
			return nil, damaged("table %q has %d columns and %d bytes, of %d that are left in its file", t.Schema.Name, len(columns), t.Bytes, left)
		}
		left -= t.Bytes
		s := table.Schema{ID: uint16(i), Name: t.Schema.Name, Columns: columns, Closed: true}
		m.Tables = append(m.Tables, Table{Schema: s, Rows: t.Rows, Parameters: t.Rows * int64(s.Width()), Bytes: t.Bytes,
			File: File{Name: b.TablesFile.Name, Bytes: t.Bytes, SHA256: b.TablesFile.SHA256}})
	}
	if left != 0 {
		return nil, damaged("%d bytes of %s belong to no table", left, b.TablesFile.Name)
	}
	return &m, m.check()
}

// sealTightly is seal without indentation.
func sealTightly(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	return fmt.Appendf(nil, `{"sha256":"%x","manifest":%s}`+"\n", sha256.Sum256(text), text), err
}
