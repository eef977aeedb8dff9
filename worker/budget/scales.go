package budget

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
)

// The search moves a model's field_scales into the maps of its shapes, and a warm start moves them into the rows. A shape that the
// warm start inherits would thus apply them twice.

// scalesFile has the row factors of the searched model, by table.
const scalesFile = "scales"

// keepScales stores the row factors of a model with field_scales, for the searches of its updates.
func (c *candidates) keepScales(ctx context.Context) error {
	m := cmp.Or(c.final, c.full)
	if !m.Job.Spec.Model.FieldScales {
		return nil
	}
	dense, err := m.Job.Dense()
	if err != nil {
		return err
	}
	tensors := map[string][]float32{}
	for _, d := range dense {
		tensors[d.Name] = m.Dense[d.ID]
	}
	factors, err := m.Job.RowFactors(tensors)
	if err != nil {
		return err
	}
	return keep(ctx, c.store, frontier.Candidate{}, scalesFile, factors)
}

// unscale divides the maps of an earlier search's shapes by the row factors of its model. It returns errNotSearched if a shape has
// scales of its own, which an update cannot inherit.
func unscale(ctx context.Context, searched frontier.Store, shapes ...*frontier.Shape) error {
	factors, err := kept(ctx, searched, frontier.Candidate{}, scalesFile, func() ([][]float32, error) { return nil, errNotSearched })
	if err != nil {
		return err
	}
	for _, shape := range shapes {
		if shape.Spec == nil {
			continue
		}
		shaped, err := job.FromJSON(shape.Spec)
		if err != nil {
			return err
		}
		if shaped.Spec.Model.FieldScales {
			return errNotSearched
		}
		for table, matrix := range shape.Maps {
			if len(matrix) > 0 {
				divideRows(matrix, factors[shape.Sources[table]])
			}
		}
	}
	return nil
}

// divideRows divides each row of a matrix by its factor. A factor of zero has left nothing for its row to multiply.
func divideRows(matrix, factors []float32) {
	width := len(matrix) / len(factors)
	for i := range matrix {
		if factor := factors[i/width]; factor != 0 {
			matrix[i] /= factor
		}
	}
}
