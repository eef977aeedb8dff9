package cli

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fathom-train/fathom/coordinator/job"
)

// reading says how files are read that differ from those of the training; what is empty
// is as there, or as the files themselves tell.
type reading struct {
	format, delimiter, quotes, encoding, decimal string
	noHeader                                     bool
}

// apply changes how d reads its files.
func (r *reading) apply(d *job.Data) {
	if r.format != "" && r.format != d.Format {
		d.Format, d.Delimiter, d.Quotes, d.Decimal, d.Header = r.format, "", "", "", nil
	}
	if r.noHeader {
		d.Header = new(false)
	}
	d.Delimiter, d.Quotes, d.Encoding = cmp.Or(r.delimiter, d.Delimiter), cmp.Or(r.quotes, d.Quotes), cmp.Or(r.encoding, d.Encoding)
	d.Decimal = cmp.Or(r.decimal, d.Decimal)
}

func (r *reading) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.format, "format", "", "format of the files: "+strings.Join(job.FormatNames(job.Format.Files), ", ")+" (default: detected)")
	cmd.Flags().StringVar(&r.delimiter, "delimiter", "", "delimiter of csv files (default: detected)")
	cmd.Flags().StringVar(&r.quotes, "quotes", "", "quotes of csv and tsv files: double, backslash, none or auto")
	cmd.Flags().StringVar(&r.decimal, "decimal", "", "decimal separator of csv and tsv files: . or ,")
	cmd.Flags().StringVar(&r.encoding, "encoding", "", "encoding of text files, such as windows-1252")
	cmd.Flags().BoolVar(&r.noHeader, "no-header", false, "csv and tsv files begin with a record, not with the names of the columns")
}
