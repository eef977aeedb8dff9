package eventlog

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// IsServed reports whether a server has written a file.
func IsServed(file string) bool {
	if bucket.IsURL(file) {
		file, _, _ = strings.Cut(file, "?")
	}
	return strings.HasPrefix(path.Base(file), "served-")
}

// requestColumn has the id of the list that an event was an answer to.
const requestColumn = "request_id"

// eventTextMax bounds each text of an event, in bytes.
const eventTextMax = 256

// SentEvent is an event as a client has sent it. Time is in microseconds since 1970.
type SentEvent struct {
	User    string `json:"user"`
	Item    string `json:"item"`
	Action  string `json:"action,omitempty"`
	Request string `json:"request,omitempty"`
	Time    int64  `json:"time"`
}

// EventWriter writes files that a job reads as more of its event log: they have its format and the names of its columns.
type EventWriter struct {
	d       job.Data
	columns []string
	// delimiter is empty unless the format has one. quoted says that its values may stand in double quotes.
	delimiter string
	quoted    bool
}

// NewEventWriter refuses the logs whose files it cannot write.
func NewEventWriter(d job.Data) (*EventWriter, error) {
	format, e := job.FormatNamed(d.Format), d.Events
	if d.Encoding != "" || d.Header != nil && !*d.Header {
		return nil, &fault.InputError{Msg: "events are written as the model's log is, and that must be Parquet, Arrow, JSON Lines, or text in UTF-8 with a header: convert the log, and train again"}
	}
	w := &EventWriter{d: d, columns: []string{e.User, e.Item, e.Time}}
	if e.Action != "" {
		w.columns = append(w.columns, e.Action)
	}
	if !slices.Contains(w.columns, requestColumn) {
		w.columns = append(w.columns, requestColumn)
	}
	if format.Delimiter != "" {
		w.delimiter = cmp.Or(d.Delimiter, format.Delimiter)
		w.quoted = d.Quotes == job.QuotesDouble || format.Quotes == job.QuotesDouble && (d.Quotes == "" || d.Quotes == job.QuotesAuto)
	}
	return w, nil
}

// Check returns an error unless an event would be read back as it is.
func (w *EventWriter) Check(e SentEvent) error {
	if ids := dataset.IDsOf(w.d); ids.Key(e.User) == 0 || ids.Key(e.Item) == 0 {
		return errors.New("it needs a user and an item")
	}
	if encode.RoundedText(e.User) || encode.RoundedText(e.Item) { // training would refuse its file
		return errors.New(encode.RoundedID)
	}
	if e.Action != "" && w.d.Events.Action == "" {
		return errors.New("it has an action, and the model's log has none: leave it out, or train with spec.data.events.action")
	}
	if e.Action == "" && w.d.Events.Weight("") <= 0 {
		return errors.New("it needs an action, because the model's job gives the events without one no weight")
	}
	for _, text := range []string{e.User, e.Item, e.Action, e.Request} {
		switch {
		case len(text) > eventTextMax || strings.ContainsFunc(text, unicode.IsControl):
			return fmt.Errorf("%.40q must have at most %d bytes, and no control character", text, eventTextMax)
		case w.delimiter != "" && !w.quoted && strings.ContainsAny(text, w.delimiter+`"\`):
			return fmt.Errorf("%.40q cannot stand in the log, whose files have no quotes", text)
		}
	}
	return nil
}

// Write writes a whole file.
func (w *EventWriter) Write(to io.Writer, all []SentEvent) error {
	rows := func(add func([]string, ...[]string) error) (err error) {
		for i := 0; i < len(all) && err == nil; i++ {
			e := &all[i]
			row := []string{e.User, e.Item, time.UnixMicro(e.Time).UTC().Format("2006-01-02T15:04:05.000000Z")}
			if w.d.Events.Action != "" {
				row = append(row, e.Action)
			}
			err = add(append(row, e.Request)[:len(w.columns)])
		}
		return err
	}
	switch table := (&dataset.ItemTable{Columns: w.columns}); w.d.Format {
	case job.FormatParquet:
		return table.Write(to, nil, rows)
	case job.FormatArrow:
		return table.WriteFormat(func(s *arrow.Schema) dataset.RecordWriter { return ipc.NewWriter(to, ipc.WithSchema(s)) }, nil, rows)
	}
	text := bufio.NewWriter(to)
	if w.delimiter != "" {
		text.WriteString(w.line(w.columns)) // Flush tells its error
	}
	err := rows(func(row []string, _ ...[]string) error {
		if w.delimiter != "" {
			_, err := text.WriteString(w.line(row))
			return err
		}
		object := map[string]string{}
		for i, value := range row {
			object[w.columns[i]] = value
		}
		return json.NewEncoder(text).Encode(object)
	})
	return cmp.Or(err, text.Flush())
}

func (w *EventWriter) line(values []string) string {
	values = slices.Clone(values)
	for i, v := range values {
		if w.quoted && strings.ContainsAny(v, w.delimiter+`"`) {
			values[i] = `"` + strings.ReplaceAll(v, `"`, `""`) + `"`
		}
	}
	return strings.Join(values, w.delimiter) + "\n"
}

// Read returns the events of a file that such a writer has written.
func (w *EventWriter) Read(ctx context.Context, file string) (all []SentEvent, err error) {
	d := w.d.Only("the event log", file)
	d.MaxBadRecords = 0
	if err := w.checkColumns(ctx, file); err != nil {
		return nil, err
	}
	for row, err := range dataset.Texts(ctx, d, w.columns) {
		if err != nil {
			return nil, err
		}
		e := SentEvent{User: strings.Clone(row[0]), Item: strings.Clone(row[1])}
		if e.Time, err = EventTime(row[2], &d); err != nil {
			return nil, &fault.InputError{File: file, Msg: err.Error()}
		}
		rest := row[3:]
		if d.Events.Action != "" {
			e.Action = strings.Clone(rest[0])
			rest = rest[1:]
		}
		if len(rest) > 0 {
			e.Request = strings.Clone(rest[0])
		}
		all = append(all, e)
	}
	return all, nil
}

// checkColumns refuses the file of another job, which would lose columns if its events were written again.
func (w *EventWriter) checkColumns(ctx context.Context, file string) error {
	in := source.QuietFiles()
	defer in.Close() // read only
	files, err := source.Resolve(ctx, in, w.d, "train", []string{file})
	if err != nil || len(files) == 0 {
		return err
	}
	names, err := source.ColumnNames(files[0], w.d)
	if err == nil && len(names) > len(w.columns) {
		return &fault.InputError{File: file, Msg: "it has more columns than the job reads, so it is left as it is"}
	}
	return err
}
