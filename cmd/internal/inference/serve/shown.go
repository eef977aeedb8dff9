package serve

import (
	"io"
	"slices"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// shownSuffix ends the name of the folder with a model's lists.
	shownSuffix = ".shown"
	// shownHistory is how many of the user's newest items a row has.
	shownHistory = 50
	// shownGroupBytes is about how large the values of a row group are.
	shownGroupBytes = 16 << 20
)

// shown is an answered list, for the request log.
type shown struct {
	// columns name those of the user and the item.
	columns [2]string
	time    time.Time
	// request is the id that the caller has given, or the server.
	request      string
	version, arm string
	// model and ranker are hashes.
	model, ranker string
	context, user string
	history       []string
	items         []engine.Item
	offset        int
}

// texts returns the first columns of each of its rows.
func (s *shown) texts() []string {
	return []string{s.request, s.version, s.model, s.ranker, s.context, s.user}
}

// bytes is about the size of its rows.
func (s *shown) bytes() (n int64) {
	for _, text := range slices.Concat(s.texts(), s.history) {
		n += int64(len(text)) + 8
	}
	return (n + 64) * int64(len(s.items))
}

// shownFile has one row for each item of a list.
type shownFile struct {
	columns        [2]string
	to             dataset.RecordWriter
	rows           *array.RecordBuilder
	pending, total int64
}

func newShownFile(w io.WriteSeeker, first *shown) *shownFile {
	const own = dataset.AnsweredPrefix
	var fields []arrow.Field
	for _, name := range []string{own + "request", own + "version", own + "model", own + "ranker", own + "context", first.columns[0], first.columns[1]} {
		fields = append(fields, arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true})
	}
	schema := arrow.NewSchema(append(fields,
		arrow.Field{Name: job.HistoryItems, Type: arrow.ListOf(arrow.BinaryTypes.String), Nullable: true},
		arrow.Field{Name: own + "position", Type: arrow.PrimitiveTypes.Int32},
		arrow.Field{Name: own + "score", Type: arrow.PrimitiveTypes.Float32},
		arrow.Field{Name: own + "time", Type: &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}},
		arrow.Field{Name: own + "arm", Type: arrow.BinaryTypes.String, Nullable: true}), nil)
	return &shownFile{columns: first.columns, to: dataset.NewParquetFile(w, schema), rows: array.NewRecordBuilder(memory.DefaultAllocator, schema)}
}

func (f *shownFile) fits(a *logged) bool { return a.shown != nil && a.shown.columns == f.columns }

func (f *shownFile) write(a *logged) error {
	s := a.shown
	texts := s.texts()
	for i, item := range s.items {
		for column, text := range append(texts, item.Item) {
			if to := f.rows.Field(column).(*array.StringBuilder); text == "" {
				to.AppendNull()
			} else {
				to.Append(text)
			}
		}
		rest := f.rows.Fields()[len(texts)+1:]
		history := rest[0].(*array.ListBuilder)
		history.Append(true)
		history.ValueBuilder().(*array.StringBuilder).AppendValues(s.history, nil)
		rest[1].(*array.Int32Builder).Append(int32(s.offset + i + 1))
		rest[2].(*array.Float32Builder).Append(item.Score)
		rest[3].(*array.TimestampBuilder).Append(arrow.Timestamp(s.time.UnixMicro()))
		rest[4].(*array.StringBuilder).AppendValues([]string{s.arm}, []bool{s.arm != ""})
	}
	f.total += a.bytes
	if f.pending += a.bytes; f.pending < shownGroupBytes {
		return nil
	}
	return f.flush()
}

func (f *shownFile) flush() error {
	rows := f.rows.NewRecord()
	defer rows.Release()
	f.pending = 0
	return f.to.Write(rows)
}

func (f *shownFile) Bytes() int64 { return f.total }

func (f *shownFile) Close() error {
	if f.pending > 0 {
		if err := f.flush(); err != nil {
			return err
		}
	}
	return f.to.Close()
}
