package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// inFoundShape reports whether the model was trained in the shape of an earlier search.
func (m *full) inFoundShape() bool {
	j := m.Job.Spec
	return j.From != nil && j.Budget.KeepShape && j.Model.NarrowInputs
}

var errNoShape = errors.New("the model cannot be cut in this way")

// shape returns the model that some cuts lead to. Without any, that is the supernet.
func (c *candidates) shape(ctx context.Context, cuts string) (n *distill.Net, err error) {
	// A warm start in a found shape would lose a little more every day. The winners of the older strategies have their own ways to read rows.
	if c.full.inFoundShape() || c.full.Job.Spec.Embedding.Selector != nil ||
		slices.ContainsFunc(c.full.Plan.Tables, func(t embedding.Table) bool { return t.OOV || t.Head }) {
		return nil, errNoShape
	}
	if c.full.large != nil && strings.ContainsRune(cuts, frontier.Folded) { // an id and its counts are in different ranges of keys
		return nil, errNoShape
	}
	c.shaping.of(cuts).Lock()
	defer c.shaping.of(cuts).Unlock()
	if stored, err := c.searchStore().Shape(ctx, cuts); err != nil {
		return nil, err
	} else if stored != nil {
		return distill.Open(*stored)
	}
	teacher, err := c.teach(ctx)
	if err != nil {
		return nil, err
	}
	earlier, err := c.earlier(ctx)
	if err != nil {
		return nil, err
	}
	if last := len(cuts) - 1; last < 0 {
		n, err = teacher.Supernet()
	} else if inherited := earlier.shapeOf(cuts); inherited.Spec != nil {
		n, err = c.inherit(ctx, teacher, inherited)
	} else if n, err = c.shape(ctx, cuts[:last]); err == nil {
		n, err = teacher.Cut(ctx, n, cuts[last], uint64(len(cuts)))
	}
	if err != nil || n == nil {
		return nil, cmp.Or(err, errNoShape)
	}
	return n, c.searchStore().PutShape(ctx, cuts, n.Shape)
}

// teach returns the teacher of the cuts. The final one reads the same data, so they are opened once.
func (c *candidates) teach(ctx context.Context) (*distill.Teacher, error) {
	return c.teacher.get(func() (teacher *distill.Teacher, _ error) {
		recalled, err := c.full.newRecall(ctx)
		if err != nil {
			return nil, err
		}
		err = c.full.withData(ctx, func(data *dataset.Set) (err error) {
			if teacher, err = c.full.teacherOn(ctx, data, false, recalled); err != nil || !c.judgesFinal() {
				return err
			}
			teacher.Final, err = c.finalTeacher.get(func() (*distill.Teacher, error) { return c.final.teacherOn(ctx, data, true, recalled) })
			return err
		})
		return teacher, err
	})
}

// withData opens the data that the model was trained on.
func (m *full) withData(ctx context.Context, do func(*dataset.Set) error) error {
	data, err := m.excerpt(ctx).Open(dataset.Proven(ctx), m.data, quiet)
	if err != nil {
		return fmt.Errorf("the search of a budget reads the job's data: %w", err)
	}
	return errors.Join(do(data), data.Close())
}

// newTeacher is teacherOn for the model's data.
func (m *full) newTeacher(ctx context.Context, final bool, recalled *recall) (t *distill.Teacher, err error) {
	err = m.withData(ctx, func(data *dataset.Set) (err error) {
		t, err = m.teacherOn(ctx, data, final, recalled)
		return err
	})
	return t, err
}

// teacherOn reads the lessons of the measured model, or those of the final one. These are the records of its final stage, which
// then remain the training split of the data.
func (m *full) teacherOn(ctx context.Context, data *dataset.Set, final bool, recalled *recall) (*distill.Teacher, error) {
	if final {
		if err := data.TrainOnHeldOut(ctx, m.Job); err != nil {
			return nil, err
		}
	}
	own := *m.Model
	own.Rows = probe.NewRows(m.weights, len(m.net.Sources))
	defer own.Rows.Forget() // the teacher has those of its lessons
	return distill.NewTeacher(ctx, &own, data, distill.Lessons{Seen: final || !m.has("valid"), Change: recalled.into})
}
