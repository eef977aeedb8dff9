package budget

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/artifact"
)

// probed is a model whose tables have been measured.
type probed struct {
	*full
	tables  []*table
	logLoss float64
	// choices has those so far, by their price.
	choices map[float64]choice
}

// manifestGrowth bounds what the numbers in a manifest add when its tables get rows: once, and for each table and task.
const manifestGrowth, manifestGrowthEach = 400, 50

// predictionError is the share of a ceiling that is left free if the size is only predicted.
const predictionError = 0.01

// compact chooses the rows and bits of a point, and fills in its scores, which are those of m. It stores the artifact of the
// exported model, which is m itself or m after its final stage. If the point is only predicted, it stores how to encode that.
func (c *candidates) compact(ctx context.Context, p *frontier.Point, m, exported *probed) error {
	j := c.judge
	header, err := exported.header(p.Candidate)
	if err != nil {
		return err
	}
	r := report.Budget{Size: p.Budget, Full: report.SizesOf(exported.Artifact.Manifest), BeforeFinalStage: exported != m}
	p.Predicted = m.large != nil
	if r.Limit, err = exported.limit(ctx, p, header, r, j); err != nil {
		return err
	}
	limit := r.Limit
	if p.Predicted {
		limit -= int64(float64(limit) * min(1, predictionError+p.Slack))
	}
	all, err := exported.fitCandidate(ctx, p.Candidate, limit)
	if err != nil {
		return err
	}
	if p.Encoded {
		if _, err := exported.pack(p, header, r, all, j, j.test.full); err != nil {
			return err
		}
		p.Predicted, p.PredictedBytes = false, p.Bytes
		if all, err = exported.encode(ctx, c.store, p.Candidate, all); err != nil {
			return err
		}
	}
	judged := all
	if exported != m {
		if judged, err = m.fitCandidate(ctx, p.Candidate, limit); err != nil {
			return err
		}
	}
	tested, err := m.score(ctx, p, j, judged)
	if err != nil {
		return err
	}
	file, err := exported.pack(p, header, r, all, j, tested)
	if err != nil {
		return err
	}
	if p.Predicted {
		return keep(ctx, c.store, p.Candidate, ordersFile, exported.orders(all))
	}
	return c.store.Put(ctx, p.Candidate, frontier.ArtifactFile, file)
}

// limit returns the bytes that the budget of a point leaves for the tables.
func (m *probed) limit(ctx context.Context, p *frontier.Point, header export.CompactModel, r report.Budget, j *judge) (int64, error) {
	ceiling, sized := job.ParseBytes(p.Budget, uint64(r.Full.TableBytes))
	r.Limit = int64(ceiling)
	if !sized || strings.HasSuffix(p.Budget, "%") {
		return r.Limit, nil
	}
	empty, err := m.fit(ctx, math.MaxInt64, math.MaxFloat32)
	if err == nil {
		_, err = m.pack(p, header, r, empty, j, j.test.full)
	}
	return r.Limit - (p.Bytes - p.TableBytes) - int64(manifestGrowth+manifestGrowthEach*(len(empty)+len(m.Job.Spec.Data.Tasks))), err
}

// score is judge.judge for the model with some tables.
func (m *probed) score(ctx context.Context, p *frontier.Point, j *judge, all []stored) (*probe.Score, error) {
	if err := m.listJudged(ctx); err != nil {
		return nil, err
	}
	tables, err := eachTable(len(all), func(i int) (*export.CompactTable, error) { return m.standIn(ctx, i, all[i]) })
	if err != nil {
		return nil, err
	}
	header, err := m.header(p.Candidate)
	if err != nil {
		return nil, err
	}
	tested, err := j.judge(ctx, p, servedJob(m.Job, p.Budget), replaced{tables: tables}, header.Dense)
	if err != nil {
		return nil, fault.Input(fmt.Errorf("with the budget %s: %w", p.Budget, err))
	}
	return tested, nil
}

// header returns the artifact of a candidate without its rows and scores.
func (m *probed) header(of frontier.Candidate) (c export.CompactModel, err error) {
	c = export.CompactModel{Manifest: *m.Artifact.Manifest, Dense: m.Dense, Int8: of.Method != frontier.TablesOnly}
	served, to := servedJob(m.Job, of.Budget).WithoutUnused(), &c.Manifest
	served.Spec.Data.Learned = nil // no job continues from it
	to.Job, to.Precision, to.Tables = served.JSON(), "", nil
	to.Scores, to.MeasuredScores = []checkpoint.Score{}, nil
	to.Fields = slices.DeleteFunc(slices.Clone(to.Fields), func(f checkpoint.Field) bool {
		return !slices.ContainsFunc(served.Spec.Data.ResolvedFields(), func(kept job.Field) bool { return kept.Name == f.Name })
	})
	for id := range m.tables {
		to.Tables = append(to.Tables, m.table(id))
	}
	if to.Tensors, err = artifact.TensorsOf(served); c.Int8 && err == nil {
		c.Dense = export.RoundDense(to.Tensors, m.Dense)
	}
	return c, err
}

// pack completes an artifact and the report in it, and describes it in its point.
func (m *probed) pack(p *frontier.Point, c export.CompactModel, r report.Budget, all []stored, j *judge, tested *probe.Score) ([]byte, error) {
	for i, s := range all {
		c.Tables, r.Tables = append(c.Tables, s.CompactTable), append(r.Tables, s.describe(m.table(i), m.tables[i].leftOut))
	}
	// predict would also compare the AUC within groups, which is not measured here.
	if t := j.test; t.split != "train" && t.N == t.Total && m.Job.Spec.Data.Group == "" {
		scores := []checkpoint.Score{{Split: t.split, Samples: uint64(t.N), AUC: tested.AUC, LogLoss: tested.LogLoss, Values: tested.Result.Values}}
		if r.BeforeFinalStage {
			c.Manifest.MeasuredScores = scores
		} else {
			c.Manifest.Scores = scores
		}
	}
	if p.Score.Metric != eval.AUC {
		r.Score = p.Score
	}
	var file bytes.Buffer
	err := artifact.InScratch(func(dir string) error {
		written, err := writeSized(c, dir+"-sizes", all)
		if err != nil {
			return err
		}
		r.Compact = report.SizesOf(written)
		r.Full.Quality, r.Compact.Quality, r.Difference = qualityOf(j.test.full), qualityOf(tested), differenceOf(tested, j.test.full, j.test.split)
		if c.Manifest.Budget, err = json.Marshal(r); err != nil {
			return err
		}
		if written, err = writeSized(c, dir, all); err != nil {
			return err
		}
		w := zip.NewWriter(&file)
		w.RegisterCompressor(zip.Deflate, func(to io.Writer) (io.WriteCloser, error) { return flate.NewWriter(to, flate.BestSpeed) })
		p.Fields = nil
		return errors.Join(m.describe(p, written), w.AddFS(os.DirFS(dir)), w.Close())
	})
	return file.Bytes(), err
}

// writeSized writes an artifact, and returns its manifest with the sizes of the whole tables.
func writeSized(c export.CompactModel, dir string, all []stored) (*export.Manifest, error) {
	written, err := c.Write(dir)
	for i := 0; i < len(all) && err == nil; i++ {
		t := &written.Tables[i]
		t.Rows, t.Parameters = all[i].rows, all[i].rows*int64(t.Schema.Width())
		t.Bytes, t.File.Bytes = all[i].bytes, all[i].bytes
	}
	return written, err
}

// servedJob returns the job of a compact model. It takes rows as they are decoded, and the fallback stands in for missing ones.
func servedJob(j *job.Job, size string) *job.Job {
	exact := func(h *embedding.Head) *embedding.Head {
		if h == nil {
			return nil
		}
		return &embedding.Head{MinCount: h.MinCount, Width: h.Width}
	}
	served := *j
	served.Spec.Budget.Serving = size
	e := &served.Spec.Embedding
	e.Precision, e.Scales, e.Head, e.Fields = embedding.F32, nil, exact(e.Head), slices.Clone(e.Fields)
	for i := range e.Fields {
		f := &e.Fields[i]
		f.Precision, f.Scales, f.Head, f.OOV = "", nil, exact(f.Head), false
	}
	return &served
}

func (s stored) describe(of export.Table, leftOut string) report.BudgetTable {
	t := report.BudgetTable{Name: of.Schema.Name, Rows: of.Rows, Kept: s.rows, Bytes: s.bytes, LeftOut: leftOut,
		Bits: float32(s.codeBits) / float32(max(1, s.rows)), FalseMatches: float32(math.Ldexp(float64(s.rows), -s.KeyBits))}
	for _, form := range s.Forms {
		t.Width = max(t.Width, len(form))
	}
	return t
}

func qualityOf(s *probe.Score) report.Quality {
	q := report.Quality{AUC: report.Measure(s.AUC), LogLoss: s.LogLoss, Samples: uint64(len(s.Losses)), Tasks: report.Measured(s.Result).Tasks}
	if s.OneLabel() {
		q.AUC = report.Undefined
	}
	return q
}

// differenceOf compares two scores of the same records.
func differenceOf(a, b *probe.Score, split string) report.Difference {
	return report.Difference{Split: split, AUC: qualityOf(a).AUC - qualityOf(b).AUC, AUCMargin: report.Measure(sigmas * a.AUCError(b)),
		LogLoss: a.LogLoss - b.LogLoss, LogLossMargin: report.Measure(sigmas * a.LogLossError(b))}
}
