package dataset

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/place"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Items are the catalog of a retrieval task, as a model reads it.
type Items = block.Items

// Catalog is the table of the items that can be recommended, in memory. It is safe for concurrent use.
type Catalog struct {
	Items
	// Columns names those that were read. The first has the ids.
	Columns []string

	data   job.Data
	values *Values
	// text has all cells, row by row, and starts says where each begins. The garbage collector need not scan these.
	text   []byte
	starts []int
}

// catalogPiece is how many items make one batch.
const catalogPiece = 2048

// ReadCatalog reads that of a job whose transforms are fitted. With all, it also keeps the columns that the model does not read.
func ReadCatalog(ctx context.Context, d job.Data, all bool) (*Catalog, error) {
	c := &Catalog{Items: Items{Places: map[shard.Key]int32{}}, starts: []int{0}}
	err := c.read(ctx, d, all)
	if err == nil {
		c.values, err = NewValues(d)
	}
	if err == nil {
		err = c.encode()
	}
	if err != nil {
		return nil, fmt.Errorf("the catalog: %w", err)
	}
	return c, nil
}

func (c *Catalog) read(ctx context.Context, d job.Data, all bool) (err error) {
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	d.Test, d.TestShare, d.Order = d.Catalog, job.Share{}, ""
	if d.Encoding != "" && isUTF8(ctx, in, d) {
		d.Encoding = ""
	}
	if _, err := source.Find(ctx, in, d, "catalog", d.Catalog); err != nil { // Fit would call them test files
		return err
	}
	if c.data, err = Fit(ctx, d); err != nil {
		return err
	}
	files, err := source.Resolve(ctx, in, c.data, "catalog", d.Catalog)
	if err != nil {
		return err
	}
	var others []string
	if all && len(files) > 0 {
		if others, err = source.ColumnNames(files[0], c.data); err != nil {
			return err
		}
	}
	for _, name := range slices.Concat([]string{d.Fields[d.ItemID()].Column}, d.TowerColumns(true), others) {
		if name != "" && c.Column(name) < 0 {
			c.Columns = append(c.Columns, name)
		}
	}
	for row, err := range Texts(ctx, c.data, c.Columns) {
		if err != nil {
			return err
		}
		for _, cell := range row {
			c.text = append(c.text, cell...)
			c.starts = append(c.starts, len(c.text))
		}
	}
	return nil
}

// isUTF8 reports whether a catalog is clearly UTF-8, whatever the encoding of the other data is. Reading it reports any errors.
func isUTF8(ctx context.Context, in *place.Files, d job.Data) bool {
	d.Encoding = ""
	files, err := someFiles(ctx, in, d, "catalog", d.Catalog, 1)
	if err != nil || len(files) == 0 {
		return false
	}
	file, err := files[0].Open()
	if err != nil {
		return false
	}
	defer file.Close() // read only
	text, err := io.ReadAll(file)
	return err == nil && utf8.Valid(text) && utf8.RuneCount(text) < len(text)
}

// encode fills in the Items.
func (c *Catalog) encode() error {
	if c.Len() == 0 {
		return &InputError{Msg: "it has no items"}
	}
	id, columns := c.data.ItemID(), c.data.TowerColumns(true)
	missing := shard.NewHasher(c.data.Fields[id].KeyName()).Missing()
	for lo := 0; lo < c.Len(); lo += catalogPiece {
		c.values.Reset()
		n := min(catalogPiece, c.Len()-lo)
		for _, name := range columns {
			to, from := c.values.Column([]byte(name)), c.Column(name)
			for i := range n {
				if err := c.Add(c.values, to, lo+i, from); err != nil {
					return err
				}
			}
		}
		r := new(Records)
		c.values.Take(r, n)
		for i := range n {
			keys := r.Values(i, id)
			if len(keys) != 1 || keys[0] == missing {
				return &InputError{Msg: fmt.Sprintf("record %d needs one id in column %q", lo+i+1, c.Columns[0])}
			}
			if first, twice := c.Places[keys[0]]; twice {
				return &InputError{Msg: fmt.Sprintf("records %d and %d are both item %s: list each item once", first+1, lo+i+1, fault.Clip(c.Cell(lo+i, 0)))}
			}
			c.Places[keys[0]] = int32(lo + i)
		}
		r.Keys = slices.Clip(r.Keys)
		c.Pieces = append(c.Pieces, new(block.Batch(r.Batch)))
	}
	return nil
}

// Len is the number of items.
func (c *Catalog) Len() int { return (len(c.starts) - 1) / len(c.Columns) }

// Column returns the place of a column, or -1.
func (c *Catalog) Column(name string) int {
	if i, err := schema.FindColumn(c.Columns, name); err == nil {
		return i
	}
	return -1
}

// Cell returns an item's value as Texts does.
func (c *Catalog) Cell(item, column int) string {
	at := item*len(c.Columns) + column
	return cells.UnsafeString(c.text[c.starts[at]:c.starts[at+1]])
}

// Add adds a cell to a column of v.
func (c *Catalog) Add(v *Values, to, item, column int) error {
	if err := v.AddCellOf(&c.data, to, c.Cell(item, column)); err != nil {
		return &InputError{Msg: fmt.Sprintf("item %s: %v", fault.Clip(c.Cell(item, 0)), err)}
	}
	return nil
}

// AddCellOf is AddCell for the files of d, whose numbers may have decimal commas.
func (v *Values) AddCellOf(d *job.Data, column int, cell string) error {
	if d.Decimal == "," && job.FormatNamed(d.Format).Delimiter != "" && v.e.Schema.ReadsNumbers(v.names[column]) {
		number, err := source.WithPoint(nil, []byte(cell))
		if err != nil {
			return fmt.Errorf("column %q: %w", v.names[column], err)
		}
		cell = string(number)
	}
	return v.AddCell(column, cell, d.Format)
}

// AddCell adds what Texts has read from a file of some format.
func (v *Values) AddCell(column int, cell, format string) error {
	x := Text(cells.UnsafeBytes(cell))
	if !strings.HasPrefix(cell, "[") || job.FormatNamed(format).Delimiter != "" || !json.Valid(x.text) {
		return v.Add(column, x)
	}
	var list []json.RawMessage
	if err := json.Unmarshal(x.text, &list); err != nil {
		return err
	}
	items := make([]Value, len(list))
	for i, item := range list {
		var text string // stays empty for null
		if item[0] == '{' || item[0] == '[' {
			return fmt.Errorf("column %q: only plain lists can be read here, without weights", v.names[column])
		} else if strings.IndexByte(`"n`, item[0]) >= 0 && json.Unmarshal(item, &text) == nil {
			item = []byte(text)
		}
		items[i] = Text(item)
	}
	return v.AddList(column, items, nil)
}

var decimal = regexp.MustCompile(`^-?\d+\.\d+$`)

// Having returns a test of whether an item has one of some values in a column, or in its list. It is for one goroutine.
func (c *Catalog) Having(name string, values []string) (func(item int) bool, error) {
	column, err := schema.FindColumn(c.Columns, name)
	if err != nil {
		return nil, &InputError{Msg: "the catalog: " + err.Error()}
	}
	s, wanted := c.values.e.Schema, map[string]bool{}
	var scratch []byte
	form := func(v string) []byte {
		text := s.Normal.Value(&scratch, cells.UnsafeBytes(v))
		if column > 0 && bytes.HasSuffix(text, []byte("0")) && decimal.Match(text) { // JSON sends the price 9.90 as 9.9
			return bytes.TrimRight(text, "0")
		}
		return text
	}
	for _, v := range values {
		wanted[string(form(v))] = true
	}
	is := func(v string) bool { return wanted[string(form(v))] }
	_, separator := s.Reads(c.Columns[column])
	return func(item int) bool {
		cell := c.Cell(item, column)
		if separator == "" && !strings.HasPrefix(cell, "[") {
			return is(cell)
		}
		items, _ := encode.SplitEvents(cell, separator)
		return is(cell) || slices.ContainsFunc(items, is)
	}, nil
}
