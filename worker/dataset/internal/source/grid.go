package source

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Grid has the cells of a catalog or a side table in memory, as texts. Once it is filled, it is safe for concurrent use.
type Grid struct {
	// Columns names the columns that were read. The first has the ids.
	Columns []string
	// text has all cells, row by row, and ends says where each ends. The garbage collector need not scan these.
	text []byte
	ends []int
}

// Append adds the next cell.
func (g *Grid) Append(cell string) {
	g.text = append(doubled(g.text, len(cell)), cell...)
	g.ends = append(doubled(g.ends, 1), len(g.text))
}

// Trim frees the spare room. Cells that are appended to a copy of the grid then leave the original as it is.
func (g *Grid) Trim() {
	g.text = slices.Clip(slices.Clone(g.text))
	g.ends = slices.Clip(slices.Clone(g.ends))
}

// Len is the number of rows.
func (g *Grid) Len() int { return len(g.ends) / len(g.Columns) }

// Column returns the place of a column, or -1.
func (g *Grid) Column(name string) int { return schema.ColumnIndex(g.Columns, name) }

// Cell returns a row's value in a column. A missing value is empty.
func (g *Grid) Cell(row, column int) string {
	at, from := row*len(g.Columns)+column, 0
	if at > 0 {
		from = g.ends[at-1]
	}
	return cells.UnsafeString(g.text[from:g.ends[at]])
}

// Text returns all cells, one behind the other.
func (g *Grid) Text() string { return cells.UnsafeString(g.text) }

// SameMemory reports whether two grids with rows are copies of one grid.
func (g *Grid) SameMemory(other *Grid) bool {
	return &g.ends[0] == &other.ends[0] && g.Len() == other.Len()
}

// IDs gives all spellings of a user's or an item's id one key. It is safe for concurrent use.
type IDs struct{ Normal *normal.Normalizer }

var idHasher = shard.NewHasher("id")

// Key returns 0 for a missing id.
func (x IDs) Key(id string) uint64 {
	if v := cells.UnsafeBytes(id); len(v) == 0 {
		return 0
	} else if x.Normal == nil || x.Normal.Plain(v) {
		return uint64(idHasher.Bytes(v))
	}
	if v := x.Normal.Value(new([]byte), cells.UnsafeBytes(id)); len(v) > 0 {
		return uint64(idHasher.Bytes(v))
	}
	return 0
}
