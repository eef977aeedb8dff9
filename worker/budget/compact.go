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
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// probed is a model whose tables have been measured.
type probed struct {
	*full
	tables  []*table
	logLoss float64
	// choices has those so far, by their price.
	choices perKey[float64, lazy[choice]]
}

// manifestGrowth bounds what the numbers in a manifest add when its tables get rows: once, and for each table and task.
const manifestGrowth, manifestGrowthEach = 400, 50

// predictionError is the share of a ceiling that is left free if the size is only predicted.
const predictionError = 0.01

// compact chooses the rows and bits of a point, and fills in its scores. It stores the artifact of the
// exported model, which is m itself or m after its final stage. If the point is only predicted, it stores how to encode that.
func (c *candidates) compact(ctx context.Context, j *judge, p *frontier.Point, m, exported *probed) error {
	header, err := exported.header(p.Candidate)
	if err != nil {
		return err
	}
	r := report.Budget{Size: p.Budget, Full: report.SizesOf(exported.Artifact.Manifest), BeforeFinalStage: exported != m, Chose: true}
	p.Predicted = m.large != nil
	if r.Limit, err = exported.limit(ctx, p, header, r, j); err != nil {
		return err
	}
	limit := r.Limit
	if p.Predicted {
		limit -= int64(float64(limit) * min(1, predictionError+p.Slack))
	}
	var all, judged []stored
	err = together(func() (err error) {
		all, err = exported.fitCandidate(ctx, p.Candidate, limit)
		return err
	}, func() (err error) {
		if exported != m {
			judged, err = m.fitCandidate(ctx, p.Candidate, limit)
		}
		return err
	})
	if err != nil {
		return err
	}
	if p.Encoded {
		if _, err := exported.pack(p, header, r, all, j.test, j.test.full); err != nil {
			return err
		}
		p.Predicted, p.PredictedBytes = false, p.Bytes
		if all, err = exported.encode(ctx, c.store, p.Candidate, all); err != nil {
			return err
		}
	}
	if exported == m {
		judged = all
	}
	on, tested, err := c.judgePoint(ctx, j, p, m, exported, judged, all)
	if err != nil {
		return err
	}
	r.BeforeFinalStage = exported != m && j.finalTest == nil
	r.Chose = on.split != "test" || r.BeforeFinalStage && c.judgesFinal()
	file, err := exported.pack(p, header, r, all, on, tested)
	if err != nil {
		return err
	}
	if p.Predicted {
		return keep(ctx, c.store, p.Candidate, ordersFile, exported.orders(all))
	}
	return c.store.Put(ctx, p.Candidate, frontier.ArtifactFile, file)
}

// limit returns the bytes that the budget of a point leaves for the tables.
func (m *probed) limit(ctx context.Context, p *frontier.Point, header artifact.CompactModel, r report.Budget, j *judge) (int64, error) {
	ceiling, sized := job.ParseBytes(p.Budget, uint64(r.Full.TableBytes))
	r.Limit = int64(ceiling)
	if !sized || strings.HasSuffix(p.Budget, "%") {
		return r.Limit, nil
	}
	empty, err := m.fit(ctx, math.MaxInt64, math.MaxFloat32)
	if err == nil {
		_, err = m.pack(p, header, r, empty, j.test, j.test.full)
	}
	return r.Limit - (p.Bytes - p.TableBytes) - int64(manifestGrowth+manifestGrowthEach*(len(empty)+len(m.Job.Spec.Data.Tasks))), err
}

// judgePoint fills in the scores of a point, given the tables of its measured and its exported model. It returns the score to report,
// and its records.
func (c *candidates) judgePoint(ctx context.Context, j *judge, p *frontier.Point, m, exported *probed, judged, all []stored) (on scored, tested *probe.Score, err error) {
	measured, err := m.rounded(ctx, p.Candidate, judged, false)
	if err != nil {
		return on, nil, err
	}
	unscored := func(err error) error { return fault.Input(fmt.Errorf("with the budget %s: %w", p.Budget, err)) }
	if tested, err = j.judge(ctx, p, measured.served, replaced{tables: measured.tables}, measured.dense); err != nil {
		return on, nil, unscored(err)
	}
	metrics := map[string]report.Quality{j.valid.split: report.Measured(tested.Result)}
	on, shown := j.test, measured
	if c.judgesFinal() {
		final, err := exported.rounded(ctx, p.Candidate, all, true)
		if err == nil {
			err = c.judgeFinal(ctx, j, p, measured, final)
		}
		if err != nil {
			return on, nil, err
		}
		if j.finalTest != nil {
			on, shown = *j.finalTest, final
		}
	}
	if on != j.valid {
		if tested, err = j.score(ctx, shown.served, replaced{tables: shown.tables}, shown.dense, on); err != nil {
			return on, nil, unscored(err)
		}
	}
	p.Score = j.reported(on, tested)
	metrics[on.split] = report.Measured(tested.Result)
	delete(metrics, "train")
	p.Metrics, err = json.Marshal(metrics)
	return on, tested, err
}

// rounded returns the model with some tables. final says that it has had its final stage.
func (m *probed) rounded(ctx context.Context, of frontier.Candidate, all []stored, final bool) (rounded, error) {
	judged, err := m.judgedRows(ctx, final)
	if err != nil {
		return rounded{}, err
	}
	tables, err := eachTable(len(all), func(i int) (*artifact.CompactTable, error) { return m.standIn(ctx, i, all[i], judged) })
	if err != nil {
		return rounded{}, err
	}
	header, err := m.header(of)
	return rounded{m.full, servedJob(m.Job, of.Budget), tables, header.Dense}, err
}

// header returns the artifact of a candidate without its rows and scores.
func (m *probed) header(of frontier.Candidate) (c artifact.CompactModel, err error) {
	c = artifact.CompactModel{Manifest: *m.Artifact.Manifest, Dense: m.Dense, Int8: of.Method != frontier.TablesOnly}
	served, to := servedJob(m.Job, of.Budget).WithoutUnused(), &c.Manifest
	served.Spec.Data.Learned = dataset.FewLearned(served.Spec.Data.Learned)
	to.Job = briefJob(served)
	to.Precision = ""
	to.Tables = nil
	to.Scores, to.MeasuredScores = []checkpoint.Score{}, nil
	to.Fields = slices.DeleteFunc(slices.Clone(to.Fields), func(f checkpoint.Field) bool {
		return !slices.ContainsFunc(served.Spec.Data.ResolvedFields(), func(kept job.Field) bool { return kept.Name == f.Name })
	})
	for id := range m.tables {
		to.Tables = append(to.Tables, m.table(id))
	}
	if to.Tensors, err = trained.TensorsOf(served); c.Int8 && err == nil {
		c.Dense = artifact.RoundDense(to.Tensors, m.Dense)
	}
	return c, err
}

// briefJob leaves out the settings of the optimizers and the cluster, which can be larger than a small model's network.
func briefJob(served *job.Job) []byte {
	type train struct {
		Epochs      int             `json:"epochs"`
		Seed        uint64          `json:"seed"`
		Monitor     job.Monitor     `json:"monitor"`
		RestoreBest bool            `json:"restore_best"`
		FinalStage  *job.FinalStage `json:"final_stage,omitempty"`
		Compute     string          `json:"compute"`
	}
	type spec struct {
		job.Spec
		Train      train     `json:"train"`
		Cluster    *struct{} `json:"cluster,omitempty"`
		Checkpoint *struct{} `json:"checkpoint,omitempty"`
	}
	t := served.Spec.Train
	text, err := json.Marshal(struct {
		*job.Job
		Spec spec `json:"spec"`
	}{served, spec{Spec: served.Spec, Train: train{t.Epochs, t.Seed, t.Monitor, t.RestoreBest, t.FinalStage, t.Compute}}})
	if err == nil {
		_, err = job.FromJSON(text)
	}
	if err != nil { // some other setting depends on these
		return served.JSON()
	}
	return text
}

// pack completes an artifact and the report in it, and describes it in its point.
func (m *probed) pack(p *frontier.Point, c artifact.CompactModel, r report.Budget, all []stored, t scored, tested *probe.Score) ([]byte, error) {
	for i, s := range all {
		c.Tables, r.Tables = append(c.Tables, s.CompactTable), append(r.Tables, s.describe(m.table(i), m.tables[i].leftOut))
	}
	// predict would also compare the AUC within groups, which is not measured here.
	if t.split != "train" && t.N == t.Total && m.Job.Spec.Data.Group == "" {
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
	err := trained.InScratch(func(dir string) error {
		written, err := writeSized(c, dir+"-sizes", all)
		if err != nil {
			return err
		}
		r.Compact = report.SizesOf(written)
		r.Full.Quality = qualityOf(t.full)
		r.Compact.Quality = qualityOf(tested)
		r.Difference = differenceOf(copyOf(tested), copyOf(t.full), t.split)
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
func writeSized(c artifact.CompactModel, dir string, all []stored) (*artifact.Manifest, error) {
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

func (s stored) describe(of artifact.Table, leftOut string) report.BudgetTable {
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
