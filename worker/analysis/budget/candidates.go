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

func (c *candidates) teach(ctx context.Context) error {
	if c.teacher != nil {
		return nil
	}
	var err error
	if c.teacher, err = c.newTeacher(ctx, c.full); err != nil || !c.judgesFinal() {
		return err
	}
	c.teacher.Final, err = c.teachFinal(ctx)
	return err
}

func (c *candidates) newTeacher(ctx context.Context, m *full) (*distill.Teacher, error) {
	recalled, err := c.full.newRecall(ctx)
	if err != nil {
		return nil, err
	}
	return m.newTeacher(ctx, m == c.final, recalled)
}

// newTeacher reads the lessons of the measured model, or those of the final one, which are the records of its final stage.
func (m *full) newTeacher(ctx context.Context, final bool, recalled *recall) (t *distill.Teacher, err error) {
	data, err := m.excerpt(ctx).Open(dataset.Proven(ctx), m.data, quiet)
	if err != nil {
		return nil, fmt.Errorf("the search of a budget reads the job's data: %w", err)
	}
	if final {
		err = data.TrainOnHeldOut(ctx, m.Job)
	}
	if err == nil {
		t, err = distill.NewTeacher(ctx, m.Model, data, distill.Lessons{Seen: final || !m.has("valid"), Change: recalled.into})
	}
	m.Rows.Forget() // the teacher has those of its lessons
	return t, errors.Join(err, data.Close())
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
	for i := 0; i < len(tables) && cuts != ""; i++ {
		whole, err := c.probe(ctx, "", c.full)
		if err != nil {
			return nil, err
		}
		tables[i].leftOut = whole.tables[m.net.Sources[i]].leftOut
	}
	c.probed[cuts] = &probed{m, tables, logLoss, map[float64]choice{}}
	return c.probed[cuts], nil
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
