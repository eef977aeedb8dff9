package source

import (
	"bytes"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// rowNamesSeen is how many records show that the first column has no name, and rowNamesMin how many must if their names are not quoted.
const rowNamesSeen, rowNamesMin = 60, 3

// namesOf returns a name for each column of the records, from the values of the header. w stands behind the header.
func (c *csvDialect) namesOf(header []string, w *walker) []string {
	if !c.titles {
		return header
	}
	names := header
	if c.syn.delim == ' ' {
		names = slices.DeleteFunc(slices.Clone(header), func(name string) bool { return name == "" })
	}
	if len(names) > 0 && c.hasRowNames(w, names, header[0] == "" && c.syn.delim == ' ') {
		names = slices.Insert(names, 0, "")
	}
	c.fitted = len(names) != len(header) && !slices.ContainsFunc(names, isNumber)
	return names
}

func isNumber(text string) bool {
	_, err := decimal.Parse(strings.TrimSpace(text), 64)
	return err == nil
}

// hasRowNames reports whether each record begins with a name that the header lacks, as R's write.table has it.
// A delimiter at the end of each line, or one in the values of a column, makes the records longer too, and must not shift the columns.
func (c *csvDialect) hasRowNames(w *walker, header []string, indented bool) bool {
	names, quoted, ends := map[string]bool{}, true, false
	for len(names) < rowNamesSeen {
		record, _ := w.nextRecord() // Scan reports the error of a later line
		if record == nil {
			break
		}
		record = c.syn.trim(record)
		values, _ := c.split(record) // none if its quotes are wrong
		if c.syn.delim == ' ' && len(values) != len(header)+1 {
			values, _ = c.split(c.unpadded(nil, record))
		}
		if len(values) != len(header)+1 || values[0] == "" || names[values[0]] {
			return false
		}
		names[values[0]] = true
		quoted = quoted && record[0] == '"'
		ends = ends || strings.TrimSpace(values[len(header)]) != ""
	}
	namesItself := slices.Contains([]string{"", "id", "index"}, strings.ToLower(header[0]))
	return ends && (indented || quoted && c.syn.quotes || len(names) >= rowNamesMin && !namesItself)
}

// padded reports whether a record has too many values at single spaces. In one that has not, two spaces stand around a missing value.
func (c *csvDialect) padded(record []byte) bool {
	if bytes.Count(record, []byte{' '}) < len(c.names) {
		return false
	}
	if bytes.IndexByte(record, '"') < 0 {
		return true
	}
	values, _ := c.split(record) // none if its quotes are wrong
	return len(values) > len(c.names)
}

// unpadded appends a record whose columns are aligned with spaces, and leaves one space between its values.
func (c *csvDialect) unpadded(dst, record []byte) []byte {
	for rest := bytes.Trim(record, " "); len(rest) > 0; {
		end := 0
		if text := c.syn.opening(rest, 0); text > 0 && c.syn.quotes {
			end = max(0, c.syn.closing(rest, text))
		}
		space := bytes.IndexByte(rest[end:], ' ')
		if space < 0 {
			return append(dst, rest...)
		}
		dst = append(dst, rest[:end+space+1]...)
		rest = bytes.TrimLeft(rest[end+space:], " ")
	}
	return dst
}
