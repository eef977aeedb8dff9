package dataset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Copier is Texts for Parquet and Arrow output: columns keep their types. Those of text files are text.
type Copier struct {
	// Fields describe the columns.
	Fields []arrow.Field

	next  func() ([]arrow.Array, error, bool)
	stop  func()
	batch []arrow.Array
	row   int
}

// NewCopier opens the test files of d. There must be at least one column.
func NewCopier(ctx context.Context, d job.Data, columns []string) (*Copier, error) {
	c := &Copier{}
	c.next, c.stop = iter.Pull2(Inventory{}.columnBatches(ctx, d, columns, func(opened *source.Texts) {
		for i, name := range columns {
			c.Fields = append(c.Fields, arrow.Field{Name: name, Type: source.CopyType(opened.Sources, 1+opened.Schema.Fields[i].Col), Nullable: true})
		}
	}))
	var err error
	if c.batch, err, _ = c.next(); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// Next appends the next record to builders of the Fields, and returns about how many bytes it takes. Without builders, it
// skips the record.
func (c *Copier) Next(to ...array.Builder) (size int, err error) {
	for ; c.batch == nil || c.row == c.batch[0].Len(); c.row = 0 {
		if c.batch, err, _ = c.next(); c.batch == nil {
			return 0, cmp.Or(err, errors.New("the columns to keep have fewer records than the data"))
		}
	}
	for i, column := range to {
		n, err := cells.Copy(column, c.batch[i], c.row)
		if err != nil {
			return 0, &InputError{Msg: fmt.Sprintf("column %q: %v", c.Fields[i].Name, err)}
		}
		size += n
	}
	c.row++
	return size, nil
}

// Close closes the files.
func (c *Copier) Close() { c.stop() }
