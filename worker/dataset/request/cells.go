package request

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// AddCellOf is AddCell for the files of d, whose numbers may have decimal commas.
func (v *Values) AddCellOf(d *job.Data, column int, cell string) error {
	if d.Decimal == "," && job.FormatNamed(d.Format).Delimiter != "" && v.e.Schema.ReadsNumbers(v.names[column]) {
		number, err := source.WithPoint(nil, []byte(cell))
		if err != nil {
			return fmt.Errorf("column %q: %w", v.names[column], err)
		}
		cell = string(number)
	}
	return v.AddCell(column, cell, d.Format)
}

// AddCell adds a cell that dataset.Texts has read from a file of the given format.
func (v *Values) AddCell(column int, cell, format string) error {
	x := Text(cells.UnsafeBytes(cell))
	if !strings.HasPrefix(cell, "[") || job.FormatNamed(format).Delimiter != "" || !json.Valid(x.text) {
		return v.Add(column, x)
	}
	var list []json.RawMessage
	if err := json.Unmarshal(x.text, &list); err != nil {
		return err
	}
	items := make([]Value, len(list))
	for i, item := range list {
		var text string // stays empty for null
		if item[0] == '{' || item[0] == '[' {
			return fmt.Errorf("column %q: only plain lists can be read here, without weights", v.names[column])
		} else if strings.IndexByte(`"n`, item[0]) >= 0 && json.Unmarshal(item, &text) == nil {
			item = []byte(text)
		}
		items[i] = Text(item)
	}
	return v.AddList(column, items, nil)
}

// Separator returns what stands between the values of a list in a column's cells, or is empty.
func (v *Values) Separator(column string) string {
	_, separator := v.e.Schema.Reads(column)
	return separator
}
