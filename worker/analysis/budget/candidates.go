package budget

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/internal/distill"
	"github.com/fathom-train/fathom/worker/dataset"
)

// candidates computes those of one trained model. Each is a pure function of the model, its data and the candidate, so
// all that is kept here and in the store only saves time.
type candidates struct {
	// attached has the files that the exported model gets beside its weights.
	attached export.About
	store    frontier.Store
	open     func(context.Context) (measured, final *full, err error)

	// The rest is filled in when it is first needed. full is the model that is searched, and final the one that is exported,
	// or nil if that is the same.
	full, final           *full
	from                  *job.From // of a warm start, with the location that the job of an artifact lacks
	teacher, finalTeacher *distill.Teacher
	examiner              *distill.Teacher // has the validation records
	finalTest             *scored          // nil without test files
	judge                 *judge
	probed, finals        map[string]*probed // by cuts
}

func (c *candidates) close() error {
	if c.full == nil {
		return nil
	}
	if c.final != nil {
		return errors.Join(c.full.close(), c.final.close())
	}
	return c.full.close()
}

// score adds the files of some candidates to the store.
func (c *candidates) score(ctx context.Context, all []frontier.Candidate) (err error) {
	if c.full == nil {
		if c.full, c.final, err = c.open(ctx); err != nil {
			return err
		}
		for _, m := range []*full{c.full, c.final} {
			if m != nil && m.large == nil && cmp.Or(c.final, c.full).rows() > sampledAbove {
				m.large = wholeRange{m}
			}
		}
		c.probed, c.finals = map[string]*probed{}, map[string]*probed{}
	}
	for _, one := range all {
		p, err := c.point(ctx, one)
		c.forgetShapes()
		if err = cmp.Or(ctx.Err(), err); errors.Is(err, errTooSmall) || errors.Is(err, errNoShape) {
			p = frontier.Point{Refused: err.Error()}
		} else if err != nil {
			return err
		}
		p.Candidate = one
		text, err := json.Marshal(p)
		if err == nil {
			err = c.store.Put(ctx, one, frontier.PointFile, text)
		}
		if err == nil && one.Encoded {
			err = forgetEncoded(ctx, c.store, one, cmp.Or(c.final, c.full).large)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// forgetShapes frees the rows that each shape has computed for the records. Otherwise the memory would grow with every shape.
func (c *candidates) forgetShapes() {
	for _, shapes := range []map[string]*probed{c.probed, c.finals} {
		for cuts, p := range shapes {
			if cuts != "" {
				p.full.Rows.Forget()
			}
		}
	}
}

// rows counts those of all tables.
func (m *full) rows() (n uint64) {
	for _, t := range m.Artifact.Manifest.Tables {
		n += uint64(t.Rows)
	}
	return n
}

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
	if stored, err := c.searchStore().Shape(ctx, cuts); err != nil {
		return nil, err
	} else if stored != nil {
		return distill.Open(*stored)
	}
	if err := c.teach(ctx); err != nil {
		return nil, err
	}
	earlier, err := c.earlier(ctx)
	if err != nil {
		return nil, err
	}
	if last := len(cuts) - 1; last < 0 {
		n, err = c.teacher.Supernet()
	} else if inherited := earlier.shapeOf(cuts); inherited.Spec != nil {
		n, err = c.inherit(ctx, inherited)
	} else if n, err = c.shape(ctx, cuts[:last]); err == nil {
		n, err = c.teacher.Cut(ctx, n, cuts[last], uint64(len(cuts)))
	}
	if err != nil || n == nil {
		return nil, cmp.Or(err, errNoShape)
	}
	return n, c.searchStore().PutShape(ctx, cuts, n.Shape)
}

// teach prepares the teacher of the cuts. The final one reads the same data, so they are opened once.
func (c *candidates) teach(ctx context.Context) error {
	if c.teacher != nil {
		return nil
	}
	recalled, err := c.full.newRecall(ctx)
	if err != nil {
		return err
	}
	return c.full.withData(ctx, func(data *dataset.Set) error {
		teacher, err := c.full.teacherOn(ctx, data, false, recalled)
		if err != nil {
			return err
		}
		if c.judgesFinal() {
			if c.finalTeacher == nil {
				if c.finalTeacher, err = c.final.teacherOn(ctx, data, true, recalled); err != nil {
					return err
				}
			}
			teacher.Final = c.finalTeacher
		}
		c.teacher = teacher // only now, because a task may be given up at any time
		return nil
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
	defer m.Rows.Forget() // the teacher has those of its lessons
	return distill.NewTeacher(ctx, m.Model, data, distill.Lessons{Seen: final || !m.has("valid"), Change: recalled.into})
}

func (c *candidates) point(ctx context.Context, one frontier.Candidate) (p frontier.Point, err error) {
	m := c.full
	if one.Cuts != "" {
		n, err := c.shape(ctx, one.Cuts)
		if err != nil {
			return p, err
		}
		m = m.shaped(n)
	}
	if p, err = m.estimate(); err != nil {
		return p, err
	}
	if one == (frontier.Candidate{}) {
		choice, err := c.earlier(ctx)
		p.Earlier = choice.Candidate
		return p, err
	}
	if one.Method == "" {
		if err := c.teach(ctx); err != nil {
			return p, err
		}
		if p.ShapeLoss = c.teacher.Loss(m.net); p.ShapeLoss-p.ShapeLoss != 0 {
			return p, errNoShape
		}
		return p, nil
	}
	if c.judge == nil {
		if c.judge, err = newJudge(ctx, c.full, cmp.Or(c.final, c.full).Job); err != nil {
			return p, err
		}
		if err := c.examineFinal(ctx); err != nil {
			c.judge = nil
			return p, err
		}
	}
	if one.Method == frontier.Full {
		shown := cmp.Or(c.finalTest, &c.judge.test)
		p.Score = c.judge.reported(*shown, shown.full)
		return p, m.describe(&p, cmp.Or(c.final, m).Artifact.Manifest)
	}
	tables, err := c.probe(ctx, one.Cuts, m)
	if err != nil {
		return p, err
	}
	p.Candidate = one
	exported := tables
	if c.final != nil {
		if exported, err = c.finalOf(ctx, one.Cuts, tables); err != nil {
			return p, err
		}
	}
	if err := c.storeTrainable(ctx, one); err != nil {
		return p, err
	}
	err = c.compact(ctx, &p, tables, exported)
	return p, err
}

// storeTrainable makes sure that a folded point has its shape without the folds too, which the next warm start reads.
func (c *candidates) storeTrainable(ctx context.Context, one frontier.Candidate) error {
	cuts := one.Trainable()
	if cuts == "" || cuts == one.Cuts {
		return nil
	}
	n, err := c.shape(ctx, cuts)
	if err == nil && c.final != nil {
		_, err = c.finalShape(ctx, cuts, n)
	}
	return err
}

// probe measures the tables of a shape. Those that do the full model no good get no rows here either.
func (c *candidates) probe(ctx context.Context, cuts string, m *full) (*probed, error) {
	if p := c.probed[cuts]; p != nil {
		return p, nil
	}
	tables, logLoss, err := m.probe(ctx)
	if err != nil {
		return nil, err
	}
	if cuts == "" && c.judgesFinal() {
		if err := c.readmit(ctx, tables); err != nil {
			return nil, err
		}
	}
	if cuts == "" {
		err = keep(ctx, c.store, frontier.Candidate{}, leftOutFile, leftOutOf(tables))
	} else {
		err = c.leaveOutAsInFull(ctx, m, tables)
	}
	if err != nil {
		return nil, err
	}
	c.probed[cuts] = &probed{m, tables, logLoss, map[float64]choice{}}
	return c.probed[cuts], nil
}

// leftOutFile has table.leftOut of the full model's tables, so that only one worker probes those.
const leftOutFile = "left-out"

func leftOutOf(tables []*table) (reasons []string) {
	for _, t := range tables {
		reasons = append(reasons, t.leftOut)
	}
	return reasons
}

func (c *candidates) leaveOutAsInFull(ctx context.Context, m *full, tables []*table) error {
	reasons, err := kept(ctx, c.store, frontier.Candidate{}, leftOutFile, func() ([]string, error) {
		whole, err := c.probe(ctx, "", c.full)
		if err != nil {
			return nil, err
		}
		return leftOutOf(whole.tables), nil
	})
	for i := 0; i < len(tables) && err == nil; i++ {
		tables[i].leftOut = reasons[m.net.Sources[i]]
	}
	return err
}

// An artifact takes about so many bytes beside its weights: once, and for each table.
const manifestBytes, tableBytes = 3500, 450

// estimate returns the sizes and the cost of the model's shape.
func (m *full) estimate() (p frontier.Point, err error) {
	var rows []int64
	for id := range m.net.Sources {
		rows = append(rows, m.table(id).Rows)
	}
	p.Hidden, p.Bytes = m.Job.Spec.Model.Hidden, int64(manifestBytes+tableBytes*len(rows))
	for _, tensor := range m.Dense {
		p.Bytes += int64(len(tensor))
	}
	alone := *m.Job
	alone.Spec.Cluster.Shards, alone.Spec.Cluster.Replicas, alone.Spec.Budget.Training = 1, 1, ""
	memory, err := alone.MemoryOfServers(rows, 1, 1)
	if err != nil {
		return p, err
	}
	p.ServerBytes = max(1, memory.Rows+memory.Dense)
	p.Foldable = m.large == nil && len(m.net.Foldable()) > 0
	p.Cost, err = m.Job.PredictionCost()
	return p, err
}

// describe adds what the model's artifact has to its point.
func (m *full) describe(p *frontier.Point, written *export.Manifest) (err error) {
	for i, f := range m.Job.Spec.Data.ResolvedFields() {
		kept := frontier.Field{Name: f.Name}
		for _, part := range m.Plan.Fields[i] {
			kept.Dimension = max(kept.Dimension, m.Plan.Tables[part.Table].EmbeddingWidth())
		}
		tables, _ := m.Plan.Holders(i)
		for _, t := range tables {
			kept.Rows, kept.Bytes = max(kept.Rows, written.Tables[t].Rows), kept.Bytes+written.Tables[t].File.Bytes
		}
		if !f.Unused {
			p.Fields = append(p.Fields, kept)
		}
	}
	p.FieldCount, p.TableBytes = len(p.Fields), report.SizesOf(written).TableBytes
	p.Bytes, err = written.Bytes()
	return err
}
