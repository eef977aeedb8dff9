package predict

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"slices"
	"strconv"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// output is what a thread has prepared of a piece of records, until it is their turn to be written.
type output struct {
	text []byte
	// ids and vectors are for an Arrow file.
	ids     []string
	vectors [][]float32
}

// reset empties it, and keeps its memory.
func (o *output) reset() {
	*o = output{text: o.text[:0], ids: o.ids[:0], vectors: o.vectors[:0]}
}

func (o *output) writeText(to *bufio.Writer) error {
	_, err := to.Write(o.text)
	return err
}

// csvLine is a writer of CSV into memory. Its buffer is too large to be made for every line.
type csvLine struct {
	text   bytes.Buffer
	writer *csv.Writer
}

var csvLines = sync.Pool{New: func() any {
	l := new(csvLine)
	l.writer = csv.NewWriter(&l.text)
	return l
}}

// appendCSV appends a record without its line break.
func appendCSV(dst []byte, values []string) []byte {
	l := csvLines.Get().(*csvLine)
	defer csvLines.Put(l)
	l.text.Reset()
	l.writer.Write(values) // into memory
	l.writer.Flush()
	return append(dst, bytes.TrimSuffix(l.text.Bytes(), []byte("\n"))...)
}

// vectorFile has an id with its vector in each row. CSV has a column for every dimension, and JSON an object on every line.
type vectorFile struct {
	to *bufio.Writer
	// id names the first column.
	format, id string
	formulas   Formulas
	arrow      vectorWriter // nil for text
}

// vectorWriter writes an id with its vector.
type vectorWriter interface {
	Add(id string, vector []float32) error
	Close() error
}

// begin writes what comes before the vectors.
func (w *vectorFile) begin(width int) (err error) {
	switch w.format {
	case "arrow":
		w.arrow, err = artifact.NewVectors(w.to, arrow.Field{Name: w.id, Type: arrow.BinaryTypes.String}, width)
		return err
	case "json":
		return nil
	}
	header := []string{w.formulas.cell(w.id)}
	for i := range width {
		header = append(header, "v"+strconv.Itoa(i))
	}
	_, err = w.to.Write(append(appendCSV(nil, header), '\n'))
	return err
}

// add adds a vector to the output of a piece. Several goroutines may call it.
func (w *vectorFile) add(o *output, id string, vector []float32) error {
	switch w.format {
	case "arrow":
		o.ids, o.vectors = append(o.ids, id), append(o.vectors, slices.Clone(vector))
	case "json":
		line, err := json.Marshal(map[string]any{w.id: id, "vector": vector})
		if err != nil {
			return err
		}
		o.text = append(append(o.text, line...), '\n')
	default:
		o.text = appendCSV(o.text, []string{w.formulas.cell(id)})
		for _, x := range vector {
			o.text = appendNumber(append(o.text, ','), x)
		}
		o.text = append(o.text, '\n')
	}
	return nil
}

// write writes the output of the next piece.
func (w *vectorFile) write(o *output) error {
	if w.arrow == nil {
		return o.writeText(w.to)
	}
	for i, id := range o.ids {
		if err := w.arrow.Add(id, o.vectors[i]); err != nil {
			return err
		}
	}
	return nil
}

func (w *vectorFile) close() (err error) {
	if w.arrow != nil {
		err = w.arrow.Close()
	}
	return cmp.Or(err, w.to.Flush())
}

// keptVectors is an Arrow file with a vector for every record. It takes the ids from the data, so that they keep their type.
type keptVectors struct {
	file *artifact.Vectors
	ids  *dataset.Copier
}

func newKeptVectors(ctx context.Context, to *bufio.Writer, d job.Data, id string, width int) (w keptVectors, err error) {
	if w.ids, err = dataset.NewCopier(ctx, d, []string{id}); err != nil {
		return w, err
	}
	if w.file, err = artifact.NewVectors(to, w.ids.Fields[0], width); err != nil {
		w.ids.Close()
	}
	return w, err
}

func (w keptVectors) Add(_ string, vector []float32) error {
	if _, err := w.ids.Next(w.file.IDs()); err != nil {
		return err
	}
	return w.file.AddVector(vector)
}

func (w keptVectors) Close() error {
	w.ids.Close()
	return w.file.Close()
}
