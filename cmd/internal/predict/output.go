package predict

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"slices"
	"strconv"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"
)

// output is what a thread has prepared of a piece of records, until it is their turn to be written.
type output struct {
	text []byte
	// ends has where the line of each vector ends in text.
	ends []int
	// ids and vectors are for an Arrow or Parquet file.
	ids     []string
	vectors [][]float32
}

// reset empties it, and keeps its memory.
func (o *output) reset() {
	*o = output{text: o.text[:0], ends: o.ends[:0], ids: o.ids[:0], vectors: o.vectors[:0]}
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
	table      *vectorTable // nil for text
}

// begin writes what comes before the vectors.
func (w *vectorFile) begin(width int) (err error) {
	switch w.format {
	case "arrow", "parquet":
		w.table, err = newVectorTable(w.to, w.format, arrow.Field{Name: w.id, Type: arrow.BinaryTypes.String}, width)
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
	case "arrow", "parquet":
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
	o.ends = append(o.ends, len(o.text))
	return nil
}

// write writes the output of the next piece.
func (w *vectorFile) write(o *output) error {
	for i := range o.ends {
		if err := w.writeOne(o, i); err != nil {
			return err
		}
	}
	return nil
}

// writeOne writes the i-th vector of an output.
func (w *vectorFile) writeOne(o *output, i int) error {
	if w.table != nil {
		return w.table.Add(o.ids[i], o.vectors[i])
	}
	begin := 0
	if i > 0 {
		begin = o.ends[i-1]
	}
	_, err := w.to.Write(o.text[begin:o.ends[i]])
	return err
}

func (w *vectorFile) close() (err error) {
	if w.table != nil {
		err = w.table.Close()
	}
	return cmp.Or(err, w.to.Flush())
}
