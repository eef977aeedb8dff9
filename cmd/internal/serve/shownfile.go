package serve

import (
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// shownGroupBytes is about how large the values of a row group are.
const shownGroupBytes = 16 << 20

// shownFile has one row for each item of a list.
type shownFile struct {
	layout
	// members is how many the server had met when the file began.
	members int
	fields  []arrow.Field
	// columns add the value of one item of a list to each field.
	columns        []func(to array.Builder, s *shown, item int)
	to             dataset.RecordWriter
	rows           *array.RecordBuilder
	pending, total int64
}

func newShownFile(w io.WriteSeeker, l layout, met members) *shownFile {
	const own = request.AnsweredPrefix
	f := &shownFile{layout: l, members: len(met)}
	f.addText(own+"request", func(s *shown, _ int) string { return s.request })
	f.addText(own+"version", func(s *shown, _ int) string { return s.version })
	f.addText(own+"model", func(s *shown, _ int) string { return s.model })
	f.addText(own+"ranker", func(s *shown, _ int) string { return s.ranker })
	f.addText(own+"context", func(s *shown, _ int) string { return s.context })
	f.addText(l.userColumn, func(s *shown, _ int) string { return s.user })
	f.addText(l.catalog[0], func(s *shown, i int) string { return s.items[i].cells[0] })
	f.addList(job.HistoryItems, func(s *shown) []string { return s.history })
	f.add(arrow.Field{Name: own + "position", Type: arrow.PrimitiveTypes.Int32}, func(to array.Builder, s *shown, i int) {
		to.(*array.Int32Builder).Append(int32(s.offset + i + 1))
	})
	f.add(arrow.Field{Name: own + "score", Type: arrow.PrimitiveTypes.Float32}, func(to array.Builder, s *shown, i int) {
		to.(*array.Float32Builder).Append(s.items[i].score)
	})
	f.add(arrow.Field{Name: own + "time", Type: &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}}, func(to array.Builder, s *shown, _ int) {
		to.(*array.TimestampBuilder).Append(arrow.Timestamp(s.time.UnixMicro()))
	})
	f.addText(own+"arm", func(s *shown, _ int) string { return s.arm })
	f.addList(job.HistoryActions, func(s *shown) []string { return s.actions })
	for k, name := range l.findings {
		f.addFinding(name, k)
	}
	for k, name := range l.catalog {
		if f.isFree(name) {
			f.addText(name, func(s *shown, i int) string { return s.items[i].cells[k] })
		}
	}
	for _, name := range slices.Concat(l.read, met) {
		if f.isFree(name) {
			f.addText(name, func(s *shown, _ int) string { return s.members[name] })
		}
	}
	schema := arrow.NewSchema(f.fields, nil)
	f.to = dataset.NewParquetFile(w, schema)
	f.rows = array.NewRecordBuilder(memory.DefaultAllocator, schema)
	return f
}

// isFree reports whether a column of the catalog or the context can have its name. SQL ignores the case.
func (f *shownFile) isFree(name string) bool {
	return !reserved(name) && !slices.ContainsFunc(f.fields, func(other arrow.Field) bool { return strings.EqualFold(other.Name, name) })
}

func (f *shownFile) add(field arrow.Field, column func(to array.Builder, s *shown, item int)) {
	f.fields = append(f.fields, field)
	f.columns = append(f.columns, column)
}

func (f *shownFile) addText(name string, value func(s *shown, item int) string) {
	f.add(arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true}, func(to array.Builder, s *shown, i int) {
		if text := value(s, i); text == "" {
			to.AppendNull()
		} else {
			to.(*array.StringBuilder).Append(strings.ToValidUTF8(text, "\ufffd"))
		}
	})
}

func (f *shownFile) addList(name string, values func(*shown) []string) {
	f.add(arrow.Field{Name: name, Type: arrow.ListOf(arrow.BinaryTypes.String), Nullable: true}, func(to array.Builder, s *shown, _ int) {
		list := to.(*array.ListBuilder)
		list.Append(true)
		list.ValueBuilder().(*array.StringBuilder).AppendValues(values(s), nil)
	})
}

func (f *shownFile) addFinding(name string, k int) {
	f.add(arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Float32, Nullable: true}, func(to array.Builder, s *shown, i int) {
		if found := s.items[i].findings; k < len(found) {
			to.(*array.Float32Builder).Append(found[k])
		} else {
			to.AppendNull()
		}
	})
}

func (f *shownFile) fits(a *logged) bool {
	return a.shown != nil && a.shown.layout.equal(f.layout) && a.members == f.members
}

func (f *shownFile) write(a *logged) error {
	for k, column := range f.columns {
		for i := range a.shown.items {
			column(f.rows.Field(k), a.shown, i)
		}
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
