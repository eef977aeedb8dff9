package trained

import (
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/table"
)

// VectorIn is where the embedding stands in the rows of a table; of width 0: they have none.
func VectorIn(s table.Schema) (at, width int) {
	for _, c := range s.Columns {
		if c.Name == model.Embedding {
			return at, c.Width
		}
		at += c.Width
	}
	return at, 0
}
