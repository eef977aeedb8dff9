package budget

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// A model with a final stage has seen its validation records, so the search runs on the measured model, which has not. Each
// candidate is cut, probed and judged there. Its artifact is the final model in the same shape, with the same worth for a
// row of a frequency. The newest ids are frequent in the final model, and so they keep their rows.
//
// The labels show how much of a candidate's difference from the measured model is harmless. Where its artifact differs more
// from the final model, on the records of that stage, the excess counts as a loss.

// finalOf returns the final model in the shape of a measured one, with its tables. It needs the probes of that one only at its end.
func (c *candidates) finalOf(ctx context.Context, cuts string, shape *full) (*probed, error) {
	return c.finals.of(cuts).get(func() (*probed, error) {
		m := c.final
		if cuts != "" {
			n, err := c.finalShape(ctx, cuts, shape.net)
			if err != nil {
				return nil, err
			}
			m = m.shaped(n)
			defer m.forgetShape()
		}
		tables, _, err := m.newTables(ctx)
		if err != nil {
			return nil, err
		}
		measured, err := c.probe(ctx, cuts, shape)
		if err != nil {
			return nil, err
		}
		forEachTable(len(tables), func(i int) {
			tables[i].borrow(measured.tables[i].sensitivity)
			tables[i].prepare()
			tables[i].leftOut = measured.tables[i].leftOut
		})
		return &probed{full: m, tables: tables, logLoss: measured.logLoss}, nil
	})
}

// finalShape teaches a shape the outputs of the final model. That takes no labels. It is what a warm start continues in.
func (c *candidates) finalShape(ctx context.Context, cuts string, measured *distill.Net) (*distill.Net, error) {
	if stored, err := c.store.Shape(ctx, cuts); err != nil {
		return nil, err
	} else if stored != nil {
		return distill.Open(*stored)
	}
	teacher, err := c.teachFinal(ctx)
	if err != nil {
		return nil, err
	}
	n, err := teacher.Adopt(ctx, measured)
	if err != nil {
		return nil, err
	}
	return n, c.store.PutShape(ctx, cuts, n.Shape)
}

// searchStore is where the shapes of the search are kept: apart from those of the final model, if there are two.
func (c *candidates) searchStore() frontier.Store {
	return frontier.Store{Buckets: c.store.Buckets, Hash: c.full.Artifact.Manifest.StateHash}
}

func (c *candidates) teachFinal(ctx context.Context) (*distill.Teacher, error) {
	return c.finalTeacher.get(func() (*distill.Teacher, error) {
		recalled, err := c.full.newRecall(ctx)
		if err != nil {
			return nil, err
		}
		return c.final.newTeacher(ctx, true, recalled)
	})
}

// judgesFinal reports whether there is a final model with predictions for single records.
func (c *candidates) judgesFinal() bool { return c.final != nil && c.final.Job.Head().Retrieval == nil }

// examineFinal gives a judge what judgeFinal compares with.
func (c *candidates) examineFinal(ctx context.Context, j *judge) (err error) {
	if !c.judgesFinal() {
		return nil
	}
	if j.examiner, err = distill.NewExaminer(ctx, c.full.Model, j.valid.Records); err != nil {
		return err
	}
	if c.final.Job.TestsAtEnd() {
		j.finalTest = new(j.test)
		j.finalTest.full, err = j.reference(ctx, c.final, j.test)
	}
	return err
}

// rounded is a shape with compact tables, as it would be served.
type rounded struct {
	*full
	served *job.Job
	tables []*artifact.CompactTable
	dense  [][]float32
}

// Pull implements network.Weights. Compact counts have no folds, so a value that is kept reads its exact counts.
// Those are the same in every shape, and only the uncut model may lack a compact table of embeddings.
func (r rounded) Pull(ctx context.Context, version uint64, wanted []client.Rows, _ [][]float32) error {
	for _, w := range wanted {
		t := r.tables[w.Table]
		if t != nil && int(w.Table) < len(r.Plan.Tables) {
			t.Gather(w.Values, w.Keys)
			continue
		}
		source := w
		source.Table = uint16(r.net.Sources[w.Table])
		if err := r.trained.Rows.Pull(ctx, version, []client.Rows{source}, nil); err != nil {
			return err
		}
		for at, k := range w.Keys {
			if t != nil && !t.Has(k) {
				clear(w.Values[at*w.Width:][:w.Width])
			}
		}
	}
	return nil
}

// missed is distill.Teacher.Missed for the model.
func (r rounded) missed(ctx context.Context, t *distill.Teacher) (float64, error) {
	plan, err := r.served.Embedding()
	if err != nil {
		return 0, err
	}
	return t.Missed(ctx, &probe.Model{Job: r.served, Plan: plan, Rows: probe.NewRows(r, len(r.tables)), Dense: r.dense}, r.net)
}

// missed returns how much a change misses of the measured model and of the final one, in tolerances.
func (c *candidates) missed(ctx context.Context, measured, final rounded) (before, after float64, err error) {
	teacher, err := c.teachFinal(ctx)
	if err != nil {
		return 0, 0, err
	}
	j, err := c.judgeOf(ctx)
	if err != nil {
		return 0, 0, err
	}
	err = together(func() (err error) {
		before, err = measured.missed(ctx, j.examiner)
		return err
	}, func() (err error) {
		after, err = final.missed(ctx, teacher)
		return err
	})
	return before / recalledShare, after / recalledShare, err
}

// readmit gives those tables their rows back that were left out, but that matter in the final model.
func (c *candidates) readmit(ctx context.Context, tables []*table) error {
	for i, t := range tables {
		if t.leftOut == "" {
			continue
		}
		empty, err := c.full.store(ctx, i, emptyPlan(t.absent))
		if err != nil {
			return err
		}
		without := make([]*artifact.CompactTable, len(tables))
		without[i] = empty.CompactTable
		before, after, err := c.missed(ctx, rounded{c.full, c.full.Job, without, c.full.Dense}, rounded{c.final, c.final.Job, without, c.final.Dense})
		if err != nil {
			return err
		}
		if after-before > readmitted {
			t.leftOut = ""
		}
	}
	return nil
}

// readmitted is the part of the tolerance that leaving out one table may use.
const readmitted = 0.25

// judgeFinal adds what the exported model of a point loses.
func (c *candidates) judgeFinal(ctx context.Context, j *judge, p *frontier.Point, measured, final rounded) error {
	before, after, err := c.missed(ctx, measured, final)
	if err != nil {
		return err
	}
	excess := max(0, after-before)
	p.Shortfall = max(p.Shortfall+excess, excess)
	if len(final.net.Folds) > 0 { // folding removes no noise, so the labels cannot excuse what it misses
		p.Shortfall = max(p.Shortfall, before, after)
	}
	p.Refuted = p.Refuted || excess > refutingExcess && j.valid.N >= fewChoices
	return nil
}

// refutingExcess is from how many tolerances on a shape that is kept from day to day misses something new.
const refutingExcess = 3
