package source

import (
	"errors"
	"regexp"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// format is how the files of a format are opened and recognised. What else there is to
// know about it, and so which settings it has, stands in job.Format.
type format struct {
	// open opens a file. Without a schema only its columns are read.
	open func(f File, d job.Data, s *schema.Schema) (Source, error)
	// Line matches a record of a text format that has no named columns.
	Line *regexp.Regexp
	// Fields are those that all files without named columns have; nil: they differ.
	Fields []job.Field
}

// Formats has the formats of files; what is generated has none.
var Formats = map[string]format{
	job.FormatCSV:     {open: openCSV},
	job.FormatTSV:     {open: openCSV},
	job.FormatJSONL:   {open: openJSON},
	job.FormatLibSVM:  {open: openSparse, Line: svmLine, Fields: []job.Field{{Name: "features", Column: "*", Pooling: "sum"}}},
	job.FormatLibFFM:  {open: openSparse, Line: ffmLine},
	job.FormatParquet: {open: openParquet},
	job.FormatArrow:   {open: openArrow},
}

// openFormat opens one file. Without a schema only its columns are read.
func openFormat(f File, d job.Data, s *schema.Schema) (Source, error) {
	format, ok := Formats[d.Format]
	if !ok {
		return nil, &fault.InputError{Msg: "data.format: " + fault.Unknown("format", d.Format, job.FormatNames(nil))}
	}
	src, err := format.open(f, d, s)
	if errors.As(err, new(*fault.InputError)) { // the real cause may be that the file has another format
		other, foreign := Sniff(f, headless(d))
		if foreign != nil {
			return nil, foreign
		}
		if other != "" && other != d.Format {
			return nil, otherFormat(&f, other)
		}
	}
	return src, err
}
