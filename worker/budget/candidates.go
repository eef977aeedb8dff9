package budget

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// candidates computes those of one trained model, several at a time. Each is a pure function of the model, its data and the
// candidate, so all that is kept here and in the store only saves time.
type candidates struct {
	// attached has the files that the exported model gets beside its weights.
	attached artifact.About
	store    frontier.Store
	open     func(context.Context) (measured, final *full, err error)
	crew     *crew

	// opened sets the next three. full is the model that is searched, and final the one that is exported, or nil if that is the same.
	opened      lazy[struct{}]
	full, final *full
	from        *job.From // of a warm start, with the location that the job of an artifact lacks

	teacher, finalTeacher lazy[*distill.Teacher]
	judge                 lazy[*judge]
	// These are by cuts. The locks keep two candidates from computing the same shape, which the second one finds in the store.
	probed, finals perKey[string, lazy[*probed]]
	shaping        perKey[string, sync.Mutex]
	// pointBytes estimates the memory of a point while it is computed. It is 0 until the judge has read its records.
	pointBytes atomic.Int64
}

// candidatesOf returns the candidates of the models that a function opens, without their store.
func candidatesOf(open func(context.Context) (measured, final *full, err error)) *candidates {
	c := &candidates{open: open}
	c.crew = newCrew(c.score, c.pointsAtOnce)
	return c
}

func (c *candidates) close() error {
	c.crew.stop()
	return errors.Join(c.full.close(), c.final.close())
}

// Up to pointsMax points are computed at a time, as long as they fit into pointsBytes. A search seldom has use for more.
const pointsMax, pointsBytes = 5, 384 << 20

func (c *candidates) pointsAtOnce() int {
	return int(min(max(1, pointsBytes/cmp.Or(c.pointBytes.Load(), pointsBytes)), pointsMax))
}

// pointBytes estimates the memory of a point: the rows that some records read, and those of the pieces that are under way.
func (m *full) pointBytes(records *probe.Records) int64 {
	const piecesUnderWay = 4 * measuringThreads // each thread has rows and columns, and the gradients of both
	widest, keys := 1, 0
	for _, t := range m.Plan.Tables {
		widest = max(widest, t.Width)
	}
	for _, b := range records.Pieces {
		keys += len(b.Keys)
	}
	rows := min(int64(rowsIn(m.Artifact)), int64(keys)) + int64(piecesUnderWay*keys/len(records.Pieces))
	return 4 * int64(widest) * rows
}

// openModels sets full and final.
func (c *candidates) openModels(ctx context.Context) error {
	_, err := c.opened.get(func() (none struct{}, err error) {
		measured, final, err := c.open(ctx)
		if err != nil {
			return none, err
		}
		c.full, c.final = measured, final
		for _, m := range []*full{c.full, c.final} {
			if m != nil && m.large == nil && rowsIn(cmp.Or(c.final, c.full).Artifact) > sampledAbove {
				m.large = wholeRange{m}
			}
		}
		return none, nil
	})
	return err
}

// score adds the files of a candidate to the store, unless its point is there, as that of a guess may be.
func (c *candidates) score(ctx context.Context, one frontier.Candidate) error {
	if point, err := c.store.Get(ctx, one, frontier.PointFile); point != nil || err != nil {
		return err
	}
	return c.compute(ctx, one)
}

// compute adds the files of a candidate to the store.
func (c *candidates) compute(ctx context.Context, one frontier.Candidate) error {
	if err := c.openModels(ctx); err != nil {
		return err
	}
	p, err := c.point(ctx, one)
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
	return err
}

// rowsIn counts those of all tables.
func rowsIn(a *artifact.Artifact) (n uint64) {
	for _, t := range a.Manifest.Tables {
		n += uint64(t.Rows)
	}
	return n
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
		if err := c.keepScales(ctx); err != nil {
			return p, err
		}
		choice, err := c.earlier(ctx)
		p.Earlier = choice.Candidate
		return p, err
	}
	if one.Method == "" {
		teacher, err := c.teach(ctx)
		if err != nil {
			return p, err
		}
		if p.ShapeLoss = teacher.Loss(m.net); p.ShapeLoss-p.ShapeLoss != 0 {
			return p, errNoShape
		}
		return p, nil
	}
	j, err := c.judgeOf(ctx)
	if err != nil {
		return p, err
	}
	if one.Method == frontier.Full {
		shown := cmp.Or(j.finalTest, &j.test)
		p.Score = j.reported(*shown, copyOf(shown.full))
		return p, m.describe(&p, cmp.Or(c.final, m).Artifact.Manifest)
	}
	tables, exported, err := c.tablesOf(ctx, one.Cuts, m)
	if err != nil {
		return p, err
	}
	if err := c.storeTrainable(ctx, one); err != nil {
		return p, err
	}
	p.Candidate = one
	err = c.compact(ctx, j, &p, tables, exported)
	return p, err
}

// judgeOf returns the judge of all points.
func (c *candidates) judgeOf(ctx context.Context) (*judge, error) {
	return c.judge.get(func() (*judge, error) {
		j, err := newJudge(ctx, c.full, cmp.Or(c.final, c.full).Job)
		if err != nil {
			return nil, err
		}
		if j.lists == nil { // else each point loads the counts of all events, and there is room for only one
			c.pointBytes.Store(c.full.pointBytes(j.valid.Records))
		}
		return j, c.examineFinal(ctx, j)
	})
}

// tablesOf returns a shape with its tables: as they are measured, and as they are exported. Without a final stage, these are the same.
func (c *candidates) tablesOf(ctx context.Context, cuts string, m *full) (measured, exported *probed, err error) {
	if c.final == nil {
		measured, err = c.probe(ctx, cuts, m)
		return measured, measured, err
	}
	err = together(func() (err error) {
		measured, err = c.probe(ctx, cuts, m)
		return err
	}, func() (err error) {
		exported, err = c.finalOf(ctx, cuts, m)
		return err
	})
	return measured, exported, err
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
	return c.probed.of(cuts).get(func() (*probed, error) {
		defer m.forgetShape()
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
		return &probed{full: m, tables: tables, logLoss: logLoss}, err
	})
}

// forgetShape frees the rows and buffers with which a shape has computed the records. Otherwise the memory would grow with every shape.
func (m *full) forgetShape() {
	if m.trained != m {
		m.Rows.Forget()
		m.net.FreeCopies()
	}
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
func (m *full) describe(p *frontier.Point, written *artifact.Manifest) (err error) {
	for i, f := range m.Job.Spec.Data.ResolvedFields() {
		kept := frontier.Field{Name: f.Name, Dimension: len(m.Plan.Dimensions(i))}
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
