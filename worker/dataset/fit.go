package dataset

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/place"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// delimiters are those that files are tried with.
var delimiters = []string{",", "\t", ";", "|"}

// Fit returns how to read the test files of d, which may have another format or
// delimiter than d says. What it cannot tell it leaves as it is, so that reading the
// files says what is wrong.
func Fit(ctx context.Context, d job.Data) (job.Data, error) {
	if !job.FormatNamed(d.Format).Columns {
		return d, nil
	}
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	files, err := someFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return d, err
	}
	first := files[0]
	format, err := formatOf(first, d)
	if err != nil {
		return d, err
	}
	if format != d.Format {
		d.Format, d.Delimiter, d.Quotes, d.Decimal, d.Header = format, "", "", "", nil
	}
	if job.FormatNamed(format).Delimiter == "" || d.Header != nil && !*d.Header {
		return d, nil
	}
	best, most := d, 0
	for _, delimiter := range append([]string{d.Delimiter}, delimiters...) {
		try := d
		if delimiter != "" && delimiter != d.Delimiter {
			try.Format, try.Delimiter, try.Quotes, try.Decimal = job.FormatCSV, delimiter, "", ""
			if delimiter == "\t" {
				try.Format = job.FormatTSV
			}
		}
		if names, err := source.ColumnNames(first, try); err == nil && countFields(names, d.Fields) > most {
			best, most = try, countFields(names, d.Fields)
		}
	}
	return best, nil
}

// someFiles makes up to n files of a split readable, evenly spread over all.
func someFiles(ctx context.Context, in *place.Files, d job.Data, split string, patterns []string, n int) ([]source.File, error) {
	all, err := source.Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	some := make([]place.File, min(n, len(all)))
	for i := range some {
		some[i] = all[i*len(all)/len(some)]
	}
	return prepareFiles(ctx, in, d, some)
}

// prepareFiles makes files readable as plain text or columns.
func prepareFiles(ctx context.Context, in *place.Files, d job.Data, some []place.File) ([]source.File, error) {
	contents, err := in.Prepare(ctx, some, place.Text{Encoding: d.Encoding})
	if err != nil {
		return nil, source.FaultOf(err, "")
	}
	files := make([]source.File, len(some))
	for i, c := range contents {
		files[i] = source.File{Path: some[i].Name, Size: c.Size, Found: some[i], Plain: c}
	}
	return files, nil
}

// formatOf tells the format of a file with named columns by its first bytes. If they do not, it is CSV or what d says.
func formatOf(f source.File, d job.Data) (string, error) {
	format, err := source.Sniff(f, d.Delimiter == "|")
	if format == "" && job.FormatNamed(d.Format).Delimiter != "" {
		format = d.Format
	}
	return cmp.Or(format, job.FormatCSV), err
}

// countFields counts the fields whose columns are there.
func countFields(names []string, fields []job.Field) (n int) {
	for _, f := range fields {
		if _, err := schema.FindColumn(names, cmp.Or(f.Column, f.Name)); err == nil {
			n++
		}
	}
	return n
}
