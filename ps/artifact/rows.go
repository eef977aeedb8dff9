package artifact

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// batchBytes is about the size of a record batch: what is read for one key, and
// what is held in memory of every table while an artifact is written.
const batchBytes = 256 << 10

// keyColumn is the name of the first column of a table's file.
const keyColumn = "key"

// batchRows is how many rows a record batch of a table has, all but the last.
func batchRows(width int) int { return max(1, batchBytes/(8+4*width)) }

// arrowTypes are those of weights. All other formats are bytes: Arrow has no numbers of one byte with a
// fraction, nor of fewer bits.
var arrowTypes = map[string]arrow.DataType{embedding.F32: arrow.PrimitiveTypes.Float32, embedding.F16: arrow.FixedWidthTypes.Float16}

// arrowItems are what the weights of a column in a row are for Arrow: so many numbers of a type.
func arrowItems(c table.Column, precision string) (n int, of arrow.DataType) {
	precision = embedding.Stored(c.Name, precision)
	if of, ok := arrowTypes[precision]; ok {
		return c.Width, of
	}
	return int(embedding.RowBytes(precision, c.Width)), arrow.PrimitiveTypes.Uint8
}

// arrowSchema is that of a table's file: the key, then a list of fixed size for
// every column of the table.
func arrowSchema(s table.Schema, precision string) *arrow.Schema {
	fields := []arrow.Field{{Name: keyColumn, Type: arrow.PrimitiveTypes.Uint64}}
	for _, c := range s.Columns {
		n, of := arrowItems(c, precision)
		fields = append(fields, arrow.Field{Name: c.Name, Type: arrow.FixedSizeListOfNonNullable(int32(n), of)})
	}
	names, values := []string{"fathom.table"}, []string{s.Name}
	if embedding.Whole(precision) { // the bytes of a row do not tell its width
		names, values = append(names, "fathom.precision", "fathom.width"), append(values, precision, strconv.Itoa(s.Width()))
	}
	metadata := arrow.NewMetadata(names, values)
	return arrow.NewSchema(fields, &metadata)
}

// counted is written from start to end.
type counted struct {
	to io.Writer
	n  int64
}

func (c *counted) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.n += int64(n)
	return n, err
}

// Seek reports how much is written, which is all that the Arrow library asks.
func (c *counted) Seek(offset int64, whence int) (int64, error) {
	if offset != 0 || whence == io.SeekStart {
		return 0, errors.New("seek in what is written from start to end")
	}
	return c.n, nil
}

// summed is a file that is hashed as it is written.
type summed struct {
	counted
	file   *os.File
	stream *newfile.Stream
	sum    hash.Hash
}

func createSummed(dir, name string) (*summed, error) {
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	stream, sum := newfile.NewStream(f), sha256.New()
	return &summed{counted{to: io.MultiWriter(stream, sum)}, f, stream, sum}, nil
}

// Close closes the file.
func (s *summed) Close() error { return s.file.Close() }

// finish makes the file durable and describes it.
func (s *summed) finish() (File, error) {
	if err := s.stream.Sync(); err != nil {
		return File{}, err
	}
	f := File{Name: filepath.Base(s.file.Name()), Bytes: s.n, SHA256: hex.EncodeToString(s.sum.Sum(nil))}
	return f, s.Close()
}

// OverflowError says that a table has a weight that its precision cannot hold.
type OverflowError struct {
	// Table is the table's id.
	Table int
	name  string
	why   error
}

func (e *OverflowError) Error() string { return fmt.Sprintf("table %q: %v", e.name, e.why) }

// tableWriter writes the file of one table, whose rows come by ascending key.
type tableWriter struct {
	schema    table.Schema
	precision string
	file      *summed
	arrow     *ipc.FileWriter
	most      int
	rows      int64
	keys      []shard.Key
	last      shard.Key
	values    [][]float32 // by column
	// index is nil if the file is to have none, however large it is.
	index *indexWriter
}

// newTableWriter begins the file of a table. Its name begins with word.
func newTableWriter(dir, word string, s table.Schema, precision string) (*tableWriter, error) {
	f, err := createSummed(dir, fmt.Sprintf("%s-%04d.arrow", word, s.ID))
	if err != nil {
		return nil, err
	}
	return writeTableTo(f, s, precision)
}

func writeTableTo(f *summed, s table.Schema, precision string) (w *tableWriter, err error) {
	w = &tableWriter{schema: s, precision: precision, file: f, most: batchRows(s.Width()), values: make([][]float32, len(s.Columns)), index: &indexWriter{}}
	f.to = io.MultiWriter(f.to, w.index)
	w.arrow, err = ipc.NewFileWriter(f, ipc.WithSchema(arrowSchema(s, precision)), ipc.WithAllocator(memory.DefaultAllocator))
	return w, err
}

func (w *tableWriter) add(k shard.Key, row []float32) error {
	if w.rows > 0 && k <= w.last {
		return damaged("table %q: key %#x comes behind key %#x", w.schema.Name, uint64(k), uint64(w.last))
	}
	w.last = k
	w.rows++
	w.keys = append(w.keys, k)
	for i := range w.values {
		width := w.schema.Columns[i].Width
		w.values[i], row = append(w.values[i], row[:width]...), row[width:]
	}
	if len(w.keys) == w.most {
		return w.flush()
	}
	return nil
}

// keyArray is keys without nulls as Arrow holds them; they are not copied.
func keyArray(keys []shard.Key) arrow.Array {
	buffers := []*memory.Buffer{nil, memory.NewBufferBytes(wire.Bytes(keys))}
	return array.NewUint64Data(array.NewData(arrow.PrimitiveTypes.Uint64, len(keys), buffers, nil, 0, 0))
}

// flush writes a record batch.
func (w *tableWriter) flush() error {
	n := len(w.keys)
	if n == 0 {
		return nil
	}
	columns := []arrow.Array{keyArray(w.keys)}
	schema := arrowSchema(w.schema, w.precision)
	for i, v := range w.values {
		c := w.schema.Columns[i]
		weights, precision := arrow.Float32Traits.CastToBytes(v), embedding.Stored(c.Name, w.precision)
		if precision != embedding.F32 {
			weights = nil
			for row := range slices.Chunk(v, max(1, c.Width)) {
				if err := embedding.RoundWithin(precision, row); err != nil {
					return &OverflowError{Table: int(w.schema.ID), name: w.schema.Name, why: err}
				}
				weights = embedding.Encode(precision, weights, row)
			}
		}
		items, of := arrowItems(c, w.precision)
		numbers := array.NewData(of, n*items, []*memory.Buffer{nil, memory.NewBufferBytes(weights)}, nil, 0, 0)
		list := array.NewData(schema.Field(1+i).Type, n, []*memory.Buffer{nil}, []arrow.ArrayData{numbers}, 0, 0)
		columns = append(columns, array.NewFixedSizeListData(list))
	}
	rec := array.NewRecord(schema, columns, int64(n))
	defer rec.Release()
	err := w.arrow.Write(rec)
	if w.index != nil {
		w.index.batch(w.last, n, w.file.n)
	}
	w.keys = w.keys[:0]
	for i := range w.values {
		w.values[i] = w.values[i][:0]
	}
	return err
}

// finish writes what is left and describes the table.
func (w *tableWriter) finish() (t Table, err error) {
	if err := w.flush(); err != nil {
		return Table{}, err
	}
	var index Index
	if w.index != nil && w.file.n >= indexedBytes {
		if index, err = w.index.writeTo(&w.file.counted); err != nil {
			return Table{}, err
		}
	}
	if err := w.arrow.Close(); err != nil {
		return Table{}, err
	}
	n := w.rows * int64(w.schema.Width())
	t = Table{Schema: w.schema, Rows: w.rows, Parameters: n, Bytes: w.rows * rowBytes(w.schema, w.precision)}
	t.File, err = w.file.finish()
	t.File.Index = index
	return t, err
}
