package export

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
)

// formatCompact is the version of artifacts whose tables are compact.
const formatCompact = 4

// ErrCompact is the error of whatever needs the keys of a compact artifact.
var ErrCompact = errors.New("the model was fitted into a budget and no longer has whole keys, which this needs: " +
	"get the full model with fathom export --checkpoint RUN/checkpoints --serving-budget none --out DIR")

// Compact reports whether the tables are compact.
func (m *Manifest) Compact() bool { return m.Format == formatCompact }

// Bytes is the size of the manifest and of all files in the artifact's own folder that it names.
func (m *Manifest) Bytes() (int64, error) {
	text, err := m.encode()
	return int64(len(text)) + bytesOf(m.files()), err
}

// Compact returns a table of an artifact whose tables are compact, and otherwise nil.
func (a *Artifact) Compact(at int) *CompactTable { return a.tables[at].compact }

// WriteCompact writes the network of an artifact with other tables to dir, which must not exist. budget becomes Manifest.Budget.
func WriteCompact(dir string, from *Artifact, about About, tables []*CompactTable, budget json.RawMessage) (*Manifest, error) {
	m := *from.Manifest
	m.Format, m.About, m.Budget, m.Factors, m.Tables = formatCompact, about, budget, nil, nil
	err := inOneStep(dir, func(temporary string) error {
		for i, t := range tables {
			file, err := writeFile(temporary, fmt.Sprintf("table-%04d.bits", i), t.file)
			if err != nil {
				return err
			}
			trained := from.Manifest.Tables[i].Schema
			s := table.Schema{ID: trained.ID, Name: trained.Name, Closed: true}
			for _, c := range trained.Columns { // the name of the optimizer tells counters from weights
				s.Columns = append(s.Columns, table.Column{Name: c.Name, Width: c.Width, Optimizer: optim.Config{Name: c.Optimizer.Name}})
			}
			m.Tables = append(m.Tables, Table{Schema: s, Rows: t.Rows, Parameters: t.Rows * int64(s.Width()), Bytes: file.Bytes, File: file})
		}
		return errors.Join(copyFile(temporary, from.dir, m.Dense), (&writer{dir: temporary}).manifest(&m))
	})
	if err != nil {
		return nil, fmt.Errorf("write artifact %s: %w", dir, err)
	}
	return &m, nil
}

// openCompact reads the file into memory. A server must not depend on a file that can be overwritten or lost.
func (t *tableFile) openCompact(dir string, of Table) error {
	f, err := verify(dir, of.File)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	if t.mapped, err = mapMemory(int(of.File.Bytes)); err == nil {
		_, err = io.ReadFull(f, t.mapped)
	}
	if err == nil {
		t.compact, err = OpenCompact(t.mapped, of.Schema.Width())
	}
	if err == nil && t.compact.Rows != of.Rows {
		err = damaged("it has %d rows, the manifest says %d", t.compact.Rows, of.Rows)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", of.File.Name, err)
	}
	return nil
}
