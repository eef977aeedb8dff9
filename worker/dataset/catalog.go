package dataset

import (
	"context"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/preview"
	"github.com/fathom-train/fathom/worker/dataset/request"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// Items are the catalog of a retrieval task, as a model reads it.
type Items = block.Items

// Catalog is the table of the items that can be recommended, in memory. It is safe for concurrent use.
type Catalog struct {
	Items
	source.Grid

	data    job.Data
	values  *request.Values
	reading catalogReading
	ids     IDs
}

// CatalogPiece is how many items make one batch.
const CatalogPiece = 2048

// ReadCatalog reads that of a job whose transforms are fitted. With all, it also keeps the columns that the model does not read.
func ReadCatalog(ctx context.Context, d job.Data, all bool) (*Catalog, error) {
	return readCatalog(ctx, d, all, true)
}

// ListCatalog is ReadCatalog with all columns and without the Pieces, which take much memory. See Batch.
func ListCatalog(ctx context.Context, d job.Data) (*Catalog, error) {
	return readCatalog(ctx, d, true, false)
}

// catalogReading is what the cells and the Places of a catalog depend on, besides its files.
type catalogReading struct {
	Rules                                        int
	Format, Delimiter, Quotes, Decimal, Encoding string
	Header                                       *bool
	Missing, Columns, Unpacked                   []string
	ID                                           job.Field
}

func readingOf(d job.Data) catalogReading {
	r := catalogReading{Rules: d.Rules, Format: d.Format, Delimiter: d.Delimiter, Quotes: d.Quotes, Decimal: d.Decimal, Encoding: d.Encoding,
		Header: d.Header, Missing: d.Missing, Columns: d.TowerColumns(true), ID: d.Fields[d.ItemID()]}
	for _, f := range d.Fields {
		if f.Key+f.Weights != "" {
			r.Unpacked = append(r.Unpacked, f.Column)
		}
	}
	return r
}

// Again is ListCatalog for the files that it has read for another model. If both read them alike, they share the memory.
func (c *Catalog) Again(ctx context.Context, d job.Data) (_ *Catalog, err error) {
	if !reflect.DeepEqual(c.reading, readingOf(d)) {
		return ListCatalog(ctx, d)
	}
	next := *c
	next.data.Fields = d.Fields
	next.data.Dense = d.Dense
	next.data.Tasks = d.Tasks
	next.data.DateOrder = d.DateOrder
	next.values, err = request.NewValues(d)
	return &next, err
}

// SharesCells reports whether another catalog has this one's memory, through Again, and the same Keys and Amounts.
func (c *Catalog) SharesCells(other *Catalog) bool {
	if !c.SameMemory(&other.Grid) || c.data.DateOrder != other.data.DateOrder {
		return false
	}
	return !slices.ContainsFunc(c.Columns, func(name string) bool { return c.values.Separator(name) != other.values.Separator(name) })
}

func readCatalog(ctx context.Context, d job.Data, all, pieces bool) (*Catalog, error) {
	c := &Catalog{ids: IDsOf(d), reading: readingOf(d)}
	err := c.read(ctx, d, all)
	if err == nil {
		c.values, err = request.NewValues(d)
	}
	if err == nil {
		err = c.encode(pieces)
	}
	if err != nil {
		return nil, fmt.Errorf("the catalog: %w", err)
	}
	return c, nil
}

func (c *Catalog) read(ctx context.Context, d job.Data, all bool) (err error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	d = d.Only("data.catalog", d.Catalog...)
	if _, err := source.Find(ctx, in, d, "catalog", d.Catalog); err != nil {
		return err
	}
	if c.data, err = fitCatalog(ctx, d); err != nil {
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
			c.Append(cell)
		}
	}
	c.Trim()
	return nil
}

// fitCatalog is Fit for a catalog, which may also differ from the training files in whether it has a header. If it lacks the model's
// columns when it is read like them, it is read as fathom init has read it.
func fitCatalog(ctx context.Context, d job.Data) (job.Data, error) {
	d, err := Fit(ctx, d)
	if err != nil || job.FormatNamed(d.Format).Delimiter == "" {
		return d, err
	}
	has := func(d job.Data) bool {
		columns := d.TowerColumns(true)
		if d.Header != nil && !*d.Header { // with a wrong delimiter, the whole line is column 0
			columns = append(columns, "1")
		}
		found, err := ColumnsAmong(ctx, d, columns...)
		return err == nil && len(found) == len(columns)
	}
	if has(d) {
		return d, nil
	}
	own, err := preview.Recognise(ctx, job.Data{Rules: d.Rules, Root: d.Root, Train: d.Catalog, Encoding: d.Encoding})
	other := d
	other.Format, other.Delimiter, other.Quotes, other.Header = own.Format, own.Delimiter, own.Quotes, own.Header
	if err == nil && has(other) {
		return other, nil
	}
	return d, nil // reading it says what is wrong
}

// Batch encodes some items.
func (c *Catalog) Batch(items []int) (*request.Records, error) {
	r := new(request.Records)
	return r, c.batch(r, c.values.Another(), items, c.data.TowerColumns(true))
}

// cachedPiece is so few items that their embeddings stay in the cache of a core on their way through a tower.
const cachedPiece = 256

// EachBatch encodes many items in pieces, whose records are valid only during the call of use.
func (c *Catalog) EachBatch(items []int, use func(piece []int, r *request.Records) error) error {
	columns := c.data.TowerColumns(true)
	values, r := c.values.Another(), new(request.Records)
	for piece := range slices.Chunk(items, cachedPiece) {
		if err := c.batch(r, values, piece, columns); err != nil {
			return fmt.Errorf("the catalog: %w", err)
		}
		if err := use(piece, r); err != nil {
			return err
		}
	}
	return nil
}

func (c *Catalog) batch(r *request.Records, values *request.Values, items []int, columns []string) error {
	values.Reset()
	for _, name := range columns {
		to, from := values.Column([]byte(name)), c.Column(name)
		for _, item := range items {
			if err := c.Add(values, to, item, from); err != nil {
				return err
			}
		}
	}
	values.Take(r, len(items))
	return nil
}

// encode fills in the Places, and perhaps the Pieces.
func (c *Catalog) encode(pieces bool) error {
	if c.Len() == 0 {
		return &InputError{Msg: "it has no items"}
	}
	id, columns := c.data.ItemID(), c.data.TowerColumns(true)
	if !pieces {
		columns = c.Columns[:1]
	}
	missing := shard.NewHasher(c.data.Fields[id].KeyName()).Missing()
	c.Places = make(map[shard.Key]int32, c.Len())
	values := c.values.Another()
	r := new(request.Records)
	for items := range slices.Chunk(numbering.UpTo(c.Len()), CatalogPiece) {
		if err := c.batch(r, values, items, columns); err != nil {
			return err
		}
		for i, item := range items {
			keys := r.Values(i, id)
			if len(keys) != 1 || keys[0] == missing {
				return &InputError{Msg: fmt.Sprintf("record %d needs one id in column %q", item+1, c.Columns[0])}
			}
			if first, twice := c.Places[keys[0]]; twice {
				return &InputError{Msg: fmt.Sprintf("records %d and %d are both item %s: list each item once", first+1, item+1, fault.Clip(c.Cell(item, 0)))}
			}
			c.Places[keys[0]] = int32(item)
		}
		if pieces {
			r.Keys = slices.Clip(r.Keys)
			c.Pieces = append(c.Pieces, new(r.Batch))
			values = c.values.Another()
			r = new(request.Records) // the piece keeps their memory
		}
	}
	return nil
}

// With returns a copy of what ListCatalog has read, with more items that have only an id.
func (c *Catalog) With(ids []string) (*Catalog, error) {
	more := *c
	for _, id := range ids {
		more.Append(id)
		for range c.Columns[1:] {
			more.Append("")
		}
	}
	more.Trim()
	return &more, more.encode(false)
}

// WithPoint is Cell, but gives a number with a decimal comma a point. An id stays as it is.
func (c *Catalog) WithPoint(item, column int) string {
	cell := c.Cell(item, column)
	if c.data.Decimal == "," && column > 0 {
		if number, ok := DecimalPoint(cell); ok {
			return number
		}
	}
	return cell
}

// Add adds a cell to a column of v.
func (c *Catalog) Add(v *request.Values, to, item, column int) error {
	if err := v.AddCellOf(&c.data, to, c.Cell(item, column)); err != nil {
		return &InputError{Msg: fmt.Sprintf("item %s: %v", fault.Clip(c.Cell(item, 0)), err)}
	}
	return nil
}

var plainDecimal = regexp.MustCompile(`^-?\d+\.\d+$`)

// Find returns the place of a column, or an error that names the others.
func (c *Catalog) Find(name string) (int, error) {
	column, err := schema.FindColumn(c.Columns, name)
	if err != nil {
		return 0, &InputError{Msg: "the catalog: " + err.Error()}
	}
	return column, nil
}

// Key is the same for all spellings of a value of a column, and 0 for a missing one.
func (c *Catalog) Key(column int, value string) uint64 {
	if value = strings.TrimSpace(value); column > 0 && strings.HasSuffix(value, "0") && plainDecimal.MatchString(value) {
		value = strings.TrimSuffix(strings.TrimRight(value, "0"), ".") // JSON sends the price 9.90 as 9.9
	}
	return c.ids.Key(value)
}

// Keys returns a function that appends those of an item's cell in a column: its own, and those of the values in its list.
func (c *Catalog) Keys(column int) func(to []uint64, item int) []uint64 {
	separator := c.values.Separator(c.Columns[column])
	return func(to []uint64, item int) []uint64 {
		cell := c.Cell(item, column)
		if to = append(to, c.Key(column, cell)); separator == "" && !strings.HasPrefix(cell, "[") {
			return to
		}
		values, _ := encode.SplitEvents(cell, separator) // a broken list has only its own text
		for _, value := range values {
			if key := c.Key(column, value); !slices.Contains(to, key) {
				to = append(to, key)
			}
		}
		return to
	}
}

// Amount reads a cell or a bound as a number, and a date as its seconds since 1970.
func (c *Catalog) Amount(text string) (x float64, ok bool) {
	if text = strings.TrimSpace(text); c.data.Decimal == "," && strings.Contains(text, ",") {
		text, _ = DecimalPoint(text) // what is no number stays none
	}
	if x, err := decimal.Parse(text, 64); err == nil {
		return x, !math.IsNaN(x)
	}
	at, ok := ParseTime(text, "", c.data.DateOrder)
	return float64(at.UnixMicro()) / 1e6, ok
}
