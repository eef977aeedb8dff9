package budget

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/trained"
)

// earlierChoice is the small model of the job that a warm start continues.
type earlierChoice struct {
	// Candidate repeats it for today's model. It is nil if there is nothing to repeat.
	Candidate *frontier.Candidate
	// Shape is that of its trainable cuts, and Folded the same with its statistics folded. Either is empty without such cuts.
	Shape, Folded frontier.Shape
}

// earlierFile has an earlierChoice, which thus outlasts the earlier checkpoint.
const earlierFile = "earlier"

var errNotSearched = errors.New("the checkpoint lacks the scores of a search")

// earlier returns the choice of the earlier model, as long as its checkpoint has it.
func (c *candidates) earlier(ctx context.Context) (earlierChoice, error) {
	if c.from == nil || c.from.Model == "" {
		return earlierChoice{}, nil
	}
	return kept(ctx, c.store, frontier.Candidate{}, earlierFile, func() (choice earlierChoice, err error) {
		inStore, err := trained.CheckpointOf(ctx, c.from.Model, c.from.StateHash)
		if err != nil {
			return choice, err
		}
		err = checkpoint.With(ctx, cmp.Or(inStore, c.from.Model), func(b checkpoint.Bucket) error {
			choice, err = c.readChoice(ctx, b)
			return err
		})
		if errors.Is(err, errNotSearched) {
			return earlierChoice{}, ctx.Err()
		}
		return choice, err
	})
}

// readChoice repeats the search in the earlier checkpoint from its stored scores.
func (c *candidates) readChoice(ctx context.Context, b checkpoint.Bucket) (none earlierChoice, _ error) {
	_, err := checkpoint.ReadManifest(ctx, b, "")
	if err != nil && !bucket.Passing(err, false) { // an artifact, or a checkpoint that has been deleted
		return none, errNotSearched
	}
	source, err := checkpoint.ReadSource(ctx, b)
	if err != nil {
		return none, err
	}
	before, err := job.FromJSON(source.Spec)
	if err != nil || !before.Spec.Budget.Serves() {
		return none, err
	}
	searched := frontier.Store{Buckets: []checkpoint.Bucket{b}, Hash: c.from.StateHash}
	f, err := frontier.Search(before.Spec.Budget, searched.Scorer(ctx, func([]frontier.Candidate) error { return errNotSearched }))
	if err != nil || f.Chosen <= 1 { // the first point is the full model
		return none, err
	}
	p := f.Points[f.Chosen-1]
	again := &frontier.Candidate{Method: p.Method, Budget: p.Budget, TableLoss: p.TableLoss, TablesBefore: p.TableBytes}
	if c.full.inFoundShape() {
		if p.Cuts != p.Trainable() { // the statistics have their tables again
			again.TablesBefore = 0
		}
		return earlierChoice{Candidate: again}, nil
	}
	if same, err := sameLayout(before.WithoutScales(), c.full.Job); err != nil || !same {
		return none, err
	}
	choice := earlierChoice{Candidate: again}
	if p.Trainable() != "" {
		shape, err := searched.Shape(ctx, p.Trainable())
		if shape == nil {
			return none, err
		}
		choice.Shape = *shape
		again.Cuts = string(frontier.Inherited)
	}
	if p.Cuts != p.Trainable() {
		shape, err := searched.Shape(ctx, p.Cuts)
		if shape == nil {
			return none, err
		}
		choice.Folded = *shape
		again.Cuts += string(frontier.Folded)
	}
	if before.Spec.Model.FieldScales {
		return choice, unscale(ctx, searched, &choice.Shape, &choice.Folded)
	}
	return choice, nil
}

// sameLayout reports whether two jobs have the same tables and tensors, so that a shape of one can read the rows of the other.
func sameLayout(before, now *job.Job) (bool, error) {
	tablesBefore, err1 := before.StoredTables()
	tables, err2 := now.StoredTables()
	tensorsBefore, err3 := before.Dense()
	tensors, err4 := now.Dense()
	moves, err5 := now.Moves(before)
	sameColumn := func(a, b job.Column) bool { return a.Name == b.Name && a.Width == b.Width }
	sameTable := func(a, b job.Table) bool {
		return a.Name == b.Name && slices.EqualFunc(a.Columns, b.Columns, sameColumn)
	}
	sameTensor := func(a, b job.Dense) bool { return a.Name == b.Name && a.Size == b.Size }
	same := len(moves) == 0 && slices.EqualFunc(tablesBefore, tables, sameTable) && slices.EqualFunc(tensorsBefore, tensors, sameTensor)
	return same, errors.Join(err1, err2, err3, err4, err5)
}

// shapeOf returns the earlier shape that some cuts stand for today. Its Spec is nil if they stand for none.
func (e earlierChoice) shapeOf(cuts string) frontier.Shape {
	switch {
	case cuts == string(frontier.Inherited):
		return e.Shape
	case e.Candidate != nil && cuts == e.Candidate.Cuts:
		return e.Folded
	}
	return frontier.Shape{}
}

// inherit teaches an earlier shape the outputs of today's model. Unlike a cut, that works with any number of records.
func (c *candidates) inherit(ctx context.Context, teacher *distill.Teacher, shape frontier.Shape) (*distill.Net, error) {
	shaped, err := job.FromJSON(shape.Spec)
	if err != nil {
		return nil, err
	}
	today := c.full.Job.InShape(shaped)
	today.Spec.Budget = c.full.Job.Spec.Budget
	shape.Spec = today.JSON()
	n, err := distill.Open(shape)
	if err != nil {
		return nil, err
	}
	return teacher.Adopt(ctx, n)
}

// From one model to the next, the tables of a kept choice change their size by a factor between these two.
const dailyShrink, dailyGrowth = 0.9, 1.25

// fitCandidate returns the tables that a candidate asks for. limit is what its budget leaves for them.
func (m *probed) fitCandidate(ctx context.Context, of frontier.Candidate, limit int64) ([]stored, error) {
	switch {
	case of.TableLoss == 0:
		return m.fit(ctx, limit, negligibleLoss)
	case of.TablesBefore == 0:
		return m.fit(ctx, math.MaxInt64, of.TableLoss)
	}
	all, err := m.fit(ctx, int64(dailyGrowth*float64(of.TablesBefore)), of.TableLoss)
	if least := int64(dailyShrink * float64(of.TablesBefore)); err == nil && bytesOf(all) < least {
		return m.fit(ctx, least, min(of.TableLoss, negligibleLoss))
	}
	return all, err
}
