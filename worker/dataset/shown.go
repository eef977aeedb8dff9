package dataset

import (
	"context"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// Texts yields the values that every row has in the columns of job.Data.Shown, in the order of Read. A missing one is empty.
func (p *Split) Texts(ctx context.Context) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		shown := p.set.schema.Shown
		for _, u := range p.units {
			var texts []string
			var normal []byte
			_, err := p.set.load(ctx, u, func(e *encode.Encoder, _ []fault.Record, r *cells.Records) {
				for row, bad := range e.Bad {
					for i := 0; i < len(shown) && !bad; i++ {
						text := cells.Shown(r.Rec.Column(1+shown[i].Col), row)
						texts = append(texts, string(p.set.schema.Normal.Value(&normal, []byte(text))))
					}
				}
			})
			if err == nil && len(texts) != u.rows*len(shown) {
				err = ErrChanged
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for row := range u.rows {
				if !yield(texts[row*len(shown):][:len(shown)], nil) {
					return
				}
			}
		}
	}
}

// CheckColumns refuses a column that the files of a split lack. Opening them would not, if it is that of the groups, or in JSON Lines.
func CheckColumns(ctx context.Context, d job.Data, split string, columns []string) error {
	if len(columns) == 0 {
		return nil
	}
	if files := map[string][]string{"valid": d.Valid, "test": d.Test}[split]; len(files) > 0 {
		d.Test = files
	} else {
		d.Test = d.Train
	}
	for _, err := range Texts(ctx, d, slices.Compact(slices.Sorted(slices.Values(columns)))) {
		return err // the first record tells
	}
	return nil
}
