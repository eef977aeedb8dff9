package source

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// jsonDecoder is the lineDecoder of JSON Lines. Values become the texts that a CSV file has of them. A column in which
// some record has a list, or an object of weights, becomes a column of lists.
type jsonDecoder struct {
	d           *jsonDialect
	line, value jsonParser
	path        []byte
	found       []found
	columns     []jsonColumn
	rows        int
}

// found is what the current line has of a column.
type found struct {
	// values are JSON. There can be several if the path leads through a list.
	values [][]byte
	listed bool
	// depth counts the objects around the values. The least one wins: "a.b" comes before b in a.
	depth int
	// excused says that the column lies within null or an empty list, which declares its value missing.
	excused bool
}

// jsonColumn collects the values of a column, and where those of each record end.
type jsonColumn struct {
	pairs
	lists, weighted bool
}

// reset implements lineDecoder.
func (j *jsonDecoder) reset() {
	j.rows = 0
	for i := range j.columns {
		c := &j.columns[i]
		c.features.reset()
		c.ends, c.values, c.lists, c.weighted = append(c.ends[:0], 0), c.values[:0], false, false
	}
}

// add implements lineDecoder.
func (j *jsonDecoder) add(record []byte) (col int, msg string) {
	j.rows++
	j.path = j.path[:0]
	err := j.line.begin(record)
	if err == nil {
		err = j.line.end(j.find(0, false))
	}
	for i := range j.columns {
		c, f := &j.columns[i], &j.found[i]
		if len(f.values) == 0 && !j.d.read[i].needed {
			continue // of thousands of columns a line may have few, so their gaps are filled later, in one go
		}
		c.fill(j.rows - 1)
		if err == nil {
			err = j.take(c, &j.d.read[i], f)
		}
		c.fill(j.rows)
		*f = found{values: f.values[:0]}
	}
	if err != nil {
		return -1, jsonFault(err)
	}
	return -1, ""
}

// find reads the value at j.path, and notes the members inside it that are columns.
func (j *jsonDecoder) find(depth int, listed bool) error {
	p := &j.line
	if !p.nested() {
		return p.skip(nil)
	}
	if p.PeekKind() == '[' {
		return p.each(func([]byte) error { return j.find(depth, true) })
	}
	outer := len(j.path)
	err := p.each(func(name []byte) (err error) {
		if j.path = j.path[:outer]; depth > 0 {
			j.path = append(j.path, '.')
		}
		j.path = append(j.path, name...)
		at, wanted := j.d.paths[string(j.path)]
		start := p.InputOffset()
		if at.inside {
			err = j.findInside(depth+1, listed)
		} else {
			err = p.skip(nil)
		}
		if err != nil || !wanted {
			return err
		}
		v := bytes.TrimLeft(p.line[start:p.InputOffset()], ": \t\r\n")
		if at.inside && isNothing(v) {
			j.excuseWithin(j.path)
		}
		if at.col < 0 {
			return nil
		}
		f := &j.found[at.col]
		switch {
		case len(f.values) == 0 || depth < f.depth:
			*f = found{values: append(f.values[:0], v), listed: listed, depth: depth}
		case depth > f.depth:
		case listed:
			f.values = append(f.values, v)
		default:
			return fmt.Errorf("the member %q is there twice", j.d.read[at.col].name)
		}
		return nil
	})
	j.path = j.path[:outer]
	return err
}

// isNothing reports whether a JSON value is null or an empty list.
func isNothing(v []byte) bool {
	return v[0] == 'n' || v[0] == '[' && len(bytes.TrimSpace(v[1:len(v)-1])) == 0
}

// excuseWithin lets the line lack the needed columns that lie within a path.
func (j *jsonDecoder) excuseWithin(path []byte) {
	for i := range j.d.read {
		read := &j.d.read[i]
		if read.needed && len(read.name) > len(path) && read.name[len(path)] == '.' && strings.EqualFold(read.name[:len(path)], string(path)) {
			j.found[i].excused = true
		}
	}
}

// findInside is find for a value that paths lead into. It may be an object in other words: a text, or a map that is written as a list.
func (j *jsonDecoder) findInside(depth int, listed bool) error {
	p := &j.line
	start := p.InputOffset()
	if listed || !spelling.MayHoldObject(p.line[start:]) {
		return j.find(depth, listed)
	}
	outer := string(j.path) + "."
	if err := j.find(depth, listed); err != nil {
		return err
	}
	object := spelling.ObjectIn(bytes.TrimLeft(p.line[start:p.InputOffset()], ": \t\r\n"))
	tree, ok := spelling.ParseTree(string(object))
	for path, at := range j.d.paths {
		if rest, within := strings.CutPrefix(path, outer); ok && within && at.col >= 0 && len(j.found[at.col].values) == 0 {
			if member := tree.At(rest); member.Kind != spelling.Null {
				j.found[at.col] = found{values: [][]byte{member.AppendJSON(nil)}, depth: depth}
			} else {
				j.found[at.col].excused = true // the tree does not tell null from an absent member
			}
		}
	}
	return nil
}

// take adds what a line has of a column.
func (j *jsonDecoder) take(c *jsonColumn, read *jsonRead, f *found) error {
	if len(f.values) == 0 {
		if read.needed && !f.excused {
			return errors.New("the line has " + fault.Needed(read.name))
		}
		return nil
	}
	if !read.seen.Load() {
		read.seen.Store(true)
	}
	v := f.values[0]
	if f.listed {
		v = slices.Concat([]byte("["), bytes.Join(f.values, []byte(",")), []byte("]"))
	}
	switch nested := v[0] == '[' || v[0] == '{'; {
	case j.d.verbatim && v[0] != '"' && v[0] != 'n', nested && read.whole:
		c.add(v, 1)
	case !nested && read.separator != "" && c.lists:
		c.split(scalar(v), read.separator)
	case !nested:
		c.add(scalar(v), 1)
	case read.single:
		return fmt.Errorf("column %q takes one value, and this is %s", read.name, fault.Clip(string(v)))
	default:
		c.beginLists(read.separator)
		j.value.read(v)
		tree, err := j.value.tree()
		if err != nil {
			return err
		}
		return c.container(read.name, tree)
	}
	return nil
}

// scalar returns the text of a value that is not nested.
func scalar(v []byte) []byte {
	switch v[0] {
	case '"':
		return unquoted(v)
	case 'n':
		return nil
	case 't', 'f':
		return v
	}
	if e := bytes.IndexAny(v, "eE") + 1; e > 0 && v[e] >= '0' { // as a text, 1e5 would pass for a code
		return slices.Concat(v[:e], []byte("+"), v[e:])
	}
	return v
}

// tree reads the value that comes next.
func (p *jsonParser) tree() (n spelling.Node, err error) {
	switch p.PeekKind() {
	case '[':
		n.Kind = spelling.Array
	case '{':
		n.Kind = spelling.Object
	case '"':
		n.Kind = spelling.Word
	case '0', 't', 'f':
		n.Kind = spelling.Bare
	}
	if !n.Nested() {
		v, err := p.ReadValue()
		if err == nil {
			n.Text = string(scalar(v))
		}
		return n, err
	}
	err = p.each(func(name []byte) error {
		kept := string(name)
		item, err := p.tree()
		item.Name = kept
		n.Items = append(n.Items, item)
		return err
	})
	return n, err
}

// container adds the values of a list, or of an object of weights.
func (c *jsonColumn) container(column string, n spelling.Node) error {
	for i, item := range n.Items {
		entry, weighted, ok := n.Weighted(i)
		switch {
		case ok:
			c.add(cells.UnsafeBytes(entry.Key), entry.Number)
			c.weighted = c.weighted || weighted
		case n.Kind == spelling.Object:
			return fmt.Errorf("column %q is an object: name one of its members, such as %q", column, column+"."+item.Name)
		case item.Kind == spelling.Object && len(item.Items) > 0:
			return fmt.Errorf("column %q is a list of objects: name one of their members, such as %q", column, column+"."+item.Items[0].Name)
		default:
			return fmt.Errorf("column %q has %s in a list, want a value or a pair of a value and its weight", column, fault.Clip(string(item.AppendJSON(nil))))
		}
	}
	return nil
}

// fill ends the records up to a number. Those without a value get a missing one, with or without lists.
func (c *jsonColumn) fill(rows int) {
	for len(c.ends) <= rows {
		if len(c.values) == int(c.ends[len(c.ends)-1]) {
			c.add(nil, 1)
		}
		c.ends = append(c.ends, int32(len(c.values)))
	}
}

func (c *jsonColumn) split(text []byte, separator string) {
	for v := range bytes.SplitSeq(text, []byte(separator)) {
		c.add(v, 1)
	}
}

// beginLists makes c a column of lists. The encoder does not split the elements of lists, so the texts of the records so
// far are split here.
func (c *jsonColumn) beginLists(separator string) {
	if was := c.features; !c.lists && separator != "" {
		c.features, c.values = texts{offsets: []int32{0}}, nil
		for r := range len(c.ends) - 1 {
			c.split(was.data[was.offsets[r]:was.offsets[r+1]], separator)
			c.ends[r+1] = int32(len(c.values))
		}
	}
	c.lists = true
}

// finish implements lineDecoder.
func (j *jsonDecoder) finish() *cells.Records {
	columns := make([]arrow.Array, len(j.columns))
	for i := range j.columns {
		c := &j.columns[i]
		c.fill(j.rows)
		switch {
		case c.weighted:
			columns[i] = c.array()
		case c.lists:
			columns[i] = c.features.lists(c.ends)
		default:
			columns[i] = c.features.array()
		}
	}
	return &cells.Records{Rec: cells.Record(columns, j.rows)}
}

// offset implements lineDecoder. Messages name the line and the field, but no place in the line.
func (j *jsonDecoder) offset([]byte, int) int { return -1 }
