package dataset

import (
	"context"
	"fmt"
	"sort"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// LocateRow returns the file and the line of a row, or what the format has in place of lines. Rows count in the order of the
// files. The file is read again, so this is for messages only.
func (p *Split) LocateRow(ctx context.Context, row int64) (string, error) {
	if err := p.check(row, row+1); err != nil {
		return "", err
	}
	i := sort.Search(len(p.units), func(i int) bool { return p.start[i+1] > row })
	u, next := p.units[i], p.start[i]
	var where fault.InputError
	_, err := p.set.load(ctx, u, func(e *encode.Encoder, _ []fault.Record, r *cells.Records) {
		for i, bad := range e.Bad {
			if bad { // such a record is no row
				continue
			}
			if next == row {
				where = r.At(i, -1)
			}
			next++
		}
	})
	if err != nil {
		return "", err
	}
	if next <= row {
		return "", fmt.Errorf("%s: %w", u.Src.Name(), ErrChanged)
	}
	if where.Line > 0 {
		return fmt.Sprintf("%s:%d", where.File, where.Line), nil
	}
	return where.File, nil
}
