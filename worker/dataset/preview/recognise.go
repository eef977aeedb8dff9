package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// peekRows is how many records of a file are looked at to find out how to read it.
// Of long records, about peekBytes are enough.
const peekRows, peekRowsMin, peekBytes = 200, 16, 4 << 20

// Recognise fills in how to read the training files of d: the format and, of text with
// columns, delimiter and header. What d says already is kept.
func Recognise(ctx context.Context, d job.Data) (job.Data, error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	all, err := source.Find(ctx, in, d, schema.SplitNames[0], d.Train)
	if err != nil {
		return d, err
	}
	if len(all) == 0 {
		return d, &fault.InputError{Msg: "there are no files to look at"}
	}
	files, err := source.PrepareAny(ctx, in, d, []storage.File{telling(all)})
	if err != nil {
		return d, err
	}
	if d.Format == "" {
		if d.Format, err = source.FormatOf(files[0], d); err != nil {
			return d, err
		}
	}
	if job.FormatNamed(d.Format).Delimiter == "" {
		return d, nil
	}
	lines := d
	lines.Header = new(false)
	lines.Format, lines.Delimiter, lines.Quotes = job.FormatCSV, "\x01", job.QuotesNone
	first, err := peek(ctx, files[0], lines)
	if err != nil {
		return d, err
	}
	if len(first.rows) == 0 {
		return d, files[0].Bad("there are no records in it")
	}
	text := first.rows[0][0]
	if d.Delimiter == "" {
		for _, name := range job.FormatNames(nil) {
			if line := source.Formats[name].Line; line != nil && line.MatchString(text) {
				d.Format = name
				return d, nil
			}
		}
	}
	return recogniseColumns(ctx, files[0], d, text)
}

// tellingBytes is the size from which a file has enough records to tell how it is written.
const tellingBytes = 64 << 10

// telling returns the first file that is large enough for that, or else the largest. A part may have one record, or none.
func telling(all []storage.File) storage.File {
	return slices.MaxFunc(all, func(a, b storage.File) int { return cmp.Compare(min(a.Size, tellingBytes), min(b.Size, tellingBytes)) })
}

// recogniseColumns takes the delimiter and the quotes that cut the records into most columns of which
// all have the same number.
func recogniseColumns(ctx context.Context, f source.File, d job.Data, line string) (job.Data, error) {
	candidates, quotes := source.Delimiters, []string{d.Quotes}
	if d.Delimiter != "" {
		candidates = []string{d.Delimiter}
	}
	if d.Quotes == "" {
		quotes = append(quotes, job.QuotesBackslash, job.QuotesNone)
	}
	var best job.Data
	var found peeked
	var why error // the records cannot be cut at a delimiter that they have
	for _, delimiter := range candidates {
		guessesSpaces := delimiter == " " && len(candidates) > 1
		if guessesSpaces && (found.width() > 1 || why != nil) {
			break
		}
		for _, q := range quotes {
			try := d
			try.Format, try.Delimiter, try.Quotes = job.FormatCSV, delimiter, q
			if delimiter == "\t" {
				try.Format = job.FormatTSV
			}
			titled := (d.Header == nil || *d.Header) && source.Titled(f, try)
			try.Header = &titled
			p, err := peek(ctx, f, try)
			if err != nil && !errors.As(err, new(*fault.InputError)) {
				return d, err
			}
			if err != nil || len(p.rows) == 0 || 10*p.broken > len(p.rows) {
				if why == nil && !guessesSpaces && (strings.Contains(line, delimiter) || len(candidates) == 1) {
					why = cmp.Or(err, p.first)
				}
				continue
			}
			if p.titled = titled; (q == d.Quotes || p.broken == 0) && p.better(found) { // other quotes must explain every record
				best, found = try, p
			}
			if p.broken == 0 {
				break
			}
		}
	}
	switch {
	case found.width() < 2 && why != nil:
		return d, fmt.Errorf("%w; correct the file, or say how to read it (--delimiter, --quotes)", why)
	case found.width() == 0:
		return d, f.Bad("its records have different numbers of columns, whatever separates them: say how to read it (format, delimiter)")
	case d.Delimiter == "" && strings.Count(line, "::") >= found.width():
		return d, f.Bad(`the columns are separated by "::": %s`, source.DoubleColons)
	}
	header := *best.Header || hasHeader(found.rows)
	best.Header = cmp.Or(d.Header, &header)
	return best, nil
}

// hasHeader reports whether the first record names the columns: no cell is a number or a value of its column. Names may
// be empty or repeated only if a column of numbers shows that the record is unlike the others. The first may always be
// empty, as pandas leaves the name of the index that it writes.
func hasHeader(rows [][]string) bool {
	if hasNumberedHeader(rows) {
		return true
	}
	seen, odd, unlike := map[string]bool{}, false, false
	for c, name := range rows[0] {
		name = strings.TrimSpace(name)
		numbers, empty := len(rows) > 1 && name != "", true
		for _, r := range rows[1:] {
			v := strings.TrimSpace(r[c])
			if v == name && v != "" {
				return false
			}
			numbers, empty = numbers && isNumber(v), empty && v == ""
		}
		if isNumber(name) {
			return false
		}
		if name != "" || !empty || len(rows[0]) == 1 { // else a delimiter ends every line
			odd = odd || seen[name] || name == "" && (c > 0 || len(rows[0]) == 1)
		}
		seen[name], unlike = true, unlike || numbers
	}
	return !odd || unlike
}

// hasNumberedHeader reports whether the first record names the columns although some of its cells are whole numbers. Either
// they count the columns, as pandas does, or a word stands above a column of numbers.
func hasNumberedHeader(rows [][]string) bool {
	names, twice := nameable(rows[0])
	counts, worded := len(names) > 3, false
	for c, name := range names {
		counts = counts && name == strconv.Itoa(c)
	}
	for c, name := range rows[0] {
		if isNumber(name) && strings.Trim(name, "0123456789_") != "" {
			return false
		}
		numbers := !slices.ContainsFunc(rows[1:], func(r []string) bool { return !isNumber(strings.TrimSpace(r[c])) })
		worded = worded || numbers && columnWord.MatchString(name) && !missingWord.MatchString(name)
	}
	return len(rows) > 10 && len(twice) == 0 && (counts || worded)
}

var (
	columnWord  = regexp.MustCompile(`^\s*\pL`)
	missingWord = regexp.MustCompile(`(?i)^\s*(n\W?a\W?|null|none|nil|unknown|missing|undefined)\s*$`)
)

// SideFiles returns the files that lie beside the first training file of d as LightGBM keeps them, by their suffixes.
func SideFiles(ctx context.Context, d job.Data) (map[string]string, error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	all, err := source.Find(ctx, in, d, schema.SplitNames[0], d.Train)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	names := map[string]string{}
	for _, suffix := range storage.SideSuffixes {
		side, err := in.Beside(ctx, all[0], suffix)
		if err != nil && !errors.As(err, new(*storage.Fault)) { // a role may be allowed to read only the data file
			return nil, err
		}
		if side.Plain != nil {
			names[suffix] = side.Name
		}
	}
	return names, nil
}

func isNumber(text string) bool {
	_, err := decimal.Parse(text, 64)
	return err == nil
}

// peeked are the first records of a file as text, how many of them cannot be cut into columns, and why the first of those.
type peeked struct {
	rows   [][]string
	broken int
	first  error
	titled bool // lines above a header were skipped
}

// better reports whether p cuts a file more plausibly than other. A header that lacks a delimiter of the values looks like
// a title, so a way that needs no title comes first.
func (p peeked) better(other peeked) bool {
	plain := func(p peeked) bool { return !p.titled && p.broken == 0 && p.width() > 1 }
	if p.titled && plain(other) || other.titled && plain(p) {
		return plain(p)
	}
	return p.width() > other.width() || p.width() == other.width() && p.broken == 0 && other.broken > 0
}

func (p peeked) width() int {
	if len(p.rows) == 0 {
		return 0
	}
	return len(p.rows[0])
}

// peek reads the first records of a file.
func peek(ctx context.Context, f source.File, d job.Data) (p peeked, err error) {
	names, err := source.StoredColumns(f, d)
	if err != nil {
		return p, err
	}
	names, _ = nameable(names)
	names = names[:min(len(names), columnsMax+1)] // enough to prefer this delimiter, after which the file is refused
	f.Head = true
	opened, err := source.OpenTexts(ctx, d, names, []source.File{f}, schema.Strict)
	if err != nil {
		return p, err
	}
	units, err := opened.Sources[0].Scan(ctx)
	if err != nil || len(units) == 0 {
		return p, err
	}
	rows := int(min(peekRows, max(peekRowsMin, peekBytes*int64(units[0].Records)/max(1, units[0].Hi-units[0].Lo))))
	err = cmp.Or(units[0].Excerpt(0, rows), units[0]).EachRecord(ctx, func(r *cells.Records, n int, bad bool) bool {
		if bad {
			p.broken, p.first = p.broken+1, cmp.Or(p.first, firstBroken(r))
		}
		p.rows = append(p.rows, opened.Row(r, n))
		return len(p.rows) < rows
	})
	return p, err
}

// firstBroken describes the first record of a batch that cannot be cut into columns.
func firstBroken(r *cells.Records) error { return r.Bad(r.Broken[0].Row, -1, "%s", r.Broken[0].Msg) }

// nameable returns the names that find one column each, and apart those that several columns have.
func nameable(all []string) (names, twice []string) {
	count := map[string]int{}
	for _, name := range all {
		count[name]++
	}
	for _, name := range all {
		switch {
		case name == "":
		case count[name] == 1:
			names = append(names, name)
		case !slices.Contains(twice, name):
			twice = append(twice, name)
		}
	}
	return names, twice
}

// SparseFields proposes the fields of libsvm and libffm files: all features together, or
// the field numbers of all lines in up to 16 files.
func SparseFields(ctx context.Context, d job.Data) ([]job.Field, error) {
	if fields := source.Formats[d.Format].Fields; fields != nil {
		return fields, nil
	}
	in := source.QuietFiles()
	defer in.Close() // read only
	files, err := source.SomeFiles(ctx, in, d, schema.SplitNames[0], d.Train, 16)
	if err != nil {
		return nil, err
	}
	seen := map[int]bool{}
	for _, f := range files {
		if err := source.FieldNumbers(ctx, f, seen); err != nil {
			return nil, err
		}
	}
	var fields []job.Field
	for _, n := range slices.Sorted(maps.Keys(seen)) {
		fields = append(fields, job.Field{Name: fmt.Sprintf("f%d", n), Column: strconv.Itoa(n)})
	}
	return fields, nil
}
