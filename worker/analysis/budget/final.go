package budget

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/worker/analysis/internal/distill"
)

// A model with a final stage has seen its validation records, so the search runs on the measured model, which has not. Each
// candidate is cut, probed and judged there. Its artifact is the final model in the same shape, with the same worth for a
// row of a frequency. The newest ids are frequent in the final model, and so they keep their rows.

// finalOf returns the final model in the shape of a measured one, with its tables.
func (c *candidates) finalOf(ctx context.Context, cuts string, measured *probed) (*probed, error) {
	if p := c.finals[cuts]; p != nil {
		return p, nil
	}
	m := c.final
	if cuts != "" {
		n, err := c.finalShape(ctx, cuts, measured.net)
		if err != nil {
			return nil, err
		}
		m = m.shaped(n)
	}
	tables, _, _, err := m.newTables(ctx)
	if err != nil {
		return nil, err
	}
	for i, t := range tables {
		t.borrow(measured.tables[i].sensitivity)
		t.prepare()
		t.leftOut = measured.tables[i].leftOut
	}
	c.finals[cuts] = &probed{m, tables, measured.logLoss, map[float64]choice{}}
	return c.finals[cuts], nil
}

// finalShape teaches a shape the outputs of the final model. That takes no labels. It is what a warm start continues in.
func (c *candidates) finalShape(ctx context.Context, cuts string, measured *distill.Net) (*distill.Net, error) {
	if stored, err := c.store.Shape(ctx, cuts); err != nil {
		return nil, err
	} else if stored != nil {
		return distill.Open(*stored)
	}
	if c.finalTeacher == nil {
		var err error
		if c.finalTeacher, err = c.newTeacher(ctx, c.final); err != nil {
			return nil, err
		}
	}
	n, err := c.finalTeacher.Adopt(ctx, measured)
	if err != nil {
		return nil, err
	}
	return n, c.store.PutShape(ctx, cuts, n.Shape)
}

// searchStore is where the shapes of the search are kept: apart from those of the final model, if there are two.
func (c *candidates) searchStore() frontier.Store {
	return frontier.Store{Buckets: c.store.Buckets, Hash: c.full.Artifact.Manifest.StateHash}
}
