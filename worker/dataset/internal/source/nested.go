package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// A struct, a map and an object in a text mean the same, whichever of them a model was trained on. So a path also leads into a map
// or a text, and a field that reads maps also reads a struct.

// nested is a file some of whose columns are made of those that it stores.
type nested struct {
	Source
	// columns are those of the record batch.
	columns []madeColumn
	// tolerant says that a path may lead into a column of plain values.
	tolerant bool
}

// madeColumn is one of these: the stored column at, what lies at a path in that, a map of a struct's members, or nothing at all.
type madeColumn struct {
	name string
	// at is the number of a column of the inner source, or -1.
	at      int
	path    string
	members []madeColumn
}

func (c *madeColumn) stored() bool { return c.at >= 0 && c.path == "" }

// holderOf returns the number of the stored column that a path leads into, and the rest of the path. The number is -1 if there is none.
func holderOf(names []string, column string) (int, string) {
	for end := strings.LastIndexByte(column, '.'); end > 0; end = strings.LastIndexByte(column[:end], '.') {
		if i, err := schema.FindColumn(names, column[:end]); err == nil {
			return i, column[end+1:]
		}
	}
	return -1, ""
}

// storedShape has the columns of a file. A text file has only their names.
type storedShape struct {
	names   []string
	columns []column
}

func shapeOf(f File, d job.Data) (storedShape, error) {
	if headless(d) || d.Format == job.FormatJSONL || schema.Sparse(d.Format) {
		return storedShape{}, nil
	}
	return readShape(f, d)
}

// readShape opens a file with named columns only to find them.
func readShape(f File, d job.Data) (storedShape, error) {
	src, err := openFormat(f, d, nil)
	if err != nil {
		return storedShape{}, err
	}
	if t, ok := src.(*tableFile); ok {
		return storedShape{t.names, t.columns}, nil
	}
	return storedShape{names: src.(*textFile).dialect.columns()}, nil
}

// fieldsOf returns the numbers of the fields of a struct, or of the structs in a list.
func (s storedShape) fieldsOf(i int) (fields []int) {
	for k, c := range s.columns {
		if c.parent == i {
			fields = append(fields, k)
		}
	}
	return fields
}

// leadsInto reports whether a column that the file lacks may lie within one of its maps or texts.
func (s storedShape) leadsInto(column string) bool {
	i, _ := holderOf(s.names, column)
	if i < 0 || s.columns == nil {
		return i >= 0
	}
	typ := s.columns[i].typ
	return typ != nil && (cells.IsText(typ) || cells.Example(typ).IsMap())
}

// openNested is openFormat, and makes the columns that the file has in another shape.
func openNested(f File, d job.Data, s *schema.Schema) (Source, error) {
	src, refusal := openFormat(f, d, s)
	if s == nil || !errors.As(refusal, new(*fault.InputError)) {
		return src, refusal
	}
	shape, err := shapeOf(f, d)
	if err != nil {
		return nil, refusal
	}
	n := &nested{tolerant: s.Tolerance > schema.Strict}
	var inner []string
	read := func(name string) int {
		if i, err := schema.FindColumn(shape.names, name); err == nil {
			name = shape.names[i]
		}
		if !slices.Contains(inner, name) {
			inner = append(inner, name)
		}
		return slices.Index(inner, name)
	}
	for _, name := range append([]string{s.Label}, s.Columns...) {
		n.columns = append(n.columns, shape.make(s, name, read))
	}
	if len(inner) == 0 || !slices.ContainsFunc(n.columns, func(c madeColumn) bool { return !c.stored() }) {
		return nil, refusal
	}
	own := *s
	own.Label, own.Columns = inner[0], inner[1:]
	n.Source, err = openFormat(f, d, &own)
	return n, err
}

// make returns how a column is made. read gives the number of a stored one.
func (s storedShape) make(of *schema.Schema, name string, read func(string) int) madeColumn {
	c := madeColumn{name: name, at: -1}
	i, absent := schema.FindColumn(s.names, name)
	holder, path := holderOf(s.names, name)
	isStruct := func(i int) bool {
		if i < 0 || s.columns == nil {
			return false
		}
		typ := s.columns[i].typ
		return len(s.fieldsOf(i)) > 0 && (typ == nil || typ.ID() == arrow.STRUCT)
	}
	switch {
	case absent == nil && isStruct(i) && of.Unpacks(name):
		for _, field := range s.fieldsOf(i) {
			c.members = append(c.members, madeColumn{name: strings.TrimPrefix(s.names[field], s.names[i]+"."), at: read(s.names[field])})
		}
	case absent != nil && s.leadsInto(name):
		c.at = read(s.names[holder])
		c.path = path
	// pandas and Polars give a struct the members that these records happen to have. A training must find its names in some file.
	case absent != nil && isStruct(holder) && of.Tolerance == schema.Strict && !slices.Contains(of.Required, name):
	default:
		c.at = read(name)
	}
	return c
}

func (n *nested) Scan(ctx context.Context) ([]*Unit, error) { return scanAs(ctx, n.Source, n) }

// Load makes the columns of each record batch.
func (n *nested) Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) error {
	return n.Source.Load(ctx, u, func(r *cells.Records) error {
		made := &cells.Records{At: func(row, col int) fault.InputError {
			if col >= 0 {
				col = n.columns[col].at
			}
			return r.At(row, col)
		}}
		for _, broken := range r.Broken {
			broken.Col = slices.IndexFunc(n.columns, func(c madeColumn) bool { return c.at >= 0 && c.at == broken.Col })
			made.Broken = append(made.Broken, broken)
		}
		trees := map[int][]spelling.Node{}
		var columns []arrow.Array
		for col, c := range n.columns {
			if c.path != "" && trees[c.at] == nil {
				trees[c.at] = n.parse(r.Rec.Column(c.at), col, made)
			}
			columns = append(columns, c.of(r.Rec, trees[c.at]))
		}
		slices.SortStableFunc(made.Broken, func(a, b fault.Record) int { return cmp.Compare(a.Row, b.Row) })
		made.Broken = slices.CompactFunc(made.Broken, func(a, b fault.Record) bool { return a.Row == b.Row })
		made.Rec = cells.Record(columns, int(r.Rec.NumRows()))
		return consume(made)
	})
}

// parse returns the tree of each cell, and adds those that have none to the bad records.
func (n *nested) parse(a arrow.Array, col int, to *cells.Records) []spelling.Node {
	trees := make([]spelling.Node, a.Len())
	missing := append(job.MissingTexts(), "")
	for row := range trees {
		text := strings.TrimSpace(cells.Shown(a, row))
		var ok bool
		if trees[row], ok = spelling.ParseTree(text); ok || slices.Contains(missing, text) || n.tolerant && !strings.ContainsAny(text[:1], "[{") {
			continue
		}
		to.Broken = append(to.Broken, fault.Record{Row: row, Col: col,
			Msg: "there is no column " + fault.Clip(n.columns[col].name) + ", and " + fault.Clip(text) + " is no complete object that could have it"})
	}
	return trees
}

// of returns the column for a record batch. trees are those of the stored column that a path leads into.
func (c *madeColumn) of(rec arrow.Record, trees []spelling.Node) arrow.Array {
	if c.stored() {
		return rec.Column(c.at)
	}
	var values texts
	values.reset()
	for row := range int(rec.NumRows()) {
		var n spelling.Node
		if c.path != "" {
			n = trees[row].At(c.path)
		}
		for _, m := range c.members {
			if a := rec.Column(m.at); !a.IsNull(row) {
				n.Kind = spelling.Object
				n.Items = append(n.Items, spelling.Node{Kind: spelling.Bare, Name: m.name, Text: cells.Shown(a, row)})
			}
		}
		values.add([]byte(n.Cell()))
	}
	return values.array()
}
