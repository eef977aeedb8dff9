package budget

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/artifact"
)

// Options replace what the job of a checkpoint says, unless they are empty.
type Options struct {
	// Serving is spec.budget.serving, and Root is spec.data.root.
	Serving, Root string
}

// Export writes the model of the checkpoint at a location to dir: within its serving budget if it has one, and else in full.
func Export(ctx context.Context, location, dir string, o Options) (written *export.Manifest, err error) {
	from, location, err := artifact.NewestCheckpoint(ctx, location)
	if err != nil {
		return nil, err
	}
	j, err := artifact.CheckpointJob(from, nil)
	if err != nil {
		return nil, err
	}
	size := cmp.Or(o.Serving, j.Spec.Budget.Serving)
	if !(job.Budget{Serving: size}).Serves() {
		return artifact.FromCheckpoint(ctx, location, dir)
	}
	err = withFull(ctx, location, o.Root, func(m *full) error {
		written, err = m.export(ctx, dir, size)
		return err
	})
	return written, err
}

// judgedRecords is on how many records two models are compared at most.
const judgedRecords = 250_000

// manifestGrowth bounds what the report of a budget adds to a manifest: once, and for each table beside its name.
const manifestGrowth, manifestGrowthPerTable = 1500, 300

func (m *full) export(ctx context.Context, dir, size string) (*export.Manifest, error) {
	served := servedJob(m.Job, size)
	if err := served.Validate(); err != nil {
		return nil, err
	}
	from := m.Artifact.Manifest
	r := &report.Budget{Size: size, Full: report.SizesOf(from)}
	bytes, _ := job.ParseBytes(size, uint64(r.Full.TableBytes)) // it is valid
	if r.Limit = int64(bytes); !strings.HasSuffix(size, "%") {
		whole, err := from.Bytes()
		if err != nil {
			return nil, err
		}
		r.Limit -= whole - r.Full.TableBytes + manifestGrowth
		for _, t := range from.Tables {
			r.Limit -= manifestGrowthPerTable + int64(len(t.Schema.Name))
		}
	}
	tables, logLoss, err := m.probe(ctx)
	if err != nil {
		return nil, err
	}
	all, err := m.fit(ctx, tables, r.Limit, logLoss)
	if err != nil {
		return nil, err
	}
	var compact replaced
	for i, s := range all {
		compact.tables, r.Tables = append(compact.tables, s.CompactTable), append(r.Tables, s.describe(from.Tables[i], tables[i].leftOut))
		r.Compact.TableBytes += s.Bytes()
	}
	r.Compact.FileBytes = r.Compact.TableBytes + from.Dense.Bytes
	r.Compact.ServeBytes = r.Compact.FileBytes

	records, split, err := m.records(ctx, judgedRecords, "test", "valid")
	if err != nil {
		return nil, err
	}
	before, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, records.Pieces)
	if err != nil {
		return nil, err
	}
	after, err := probe.ScoreOf(ctx, served, compact, m.Dense, records.Pieces)
	if err != nil {
		return nil, fault.Input(fmt.Errorf("with the budget %s: %w", size, err))
	}
	r.Full.Quality, r.Compact.Quality, r.Difference = qualityOf(before), qualityOf(after), differenceOf(after, before, split)
	about := from.About
	about.Job, about.Precision, about.Scores = served.JSON(), "", []checkpoint.Score{}
	// predict would also compare the AUC within groups, which is not measured here.
	if split != "train" && records.N == records.Total && m.Job.Spec.Data.Group == "" {
		about.Scores = append(about.Scores, checkpoint.Score{Split: split, Samples: uint64(records.N), AUC: after.AUC, LogLoss: after.LogLoss, Values: after.Result.Values})
	}
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return export.WriteCompact(dir, m.Artifact, about, compact.tables, text)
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
	t := report.BudgetTable{Name: of.Schema.Name, Rows: of.Rows, Kept: s.Rows, Bytes: s.Bytes(), LeftOut: leftOut,
		Bits: float32(s.codeBits) / float32(max(1, s.Rows)), FalseMatches: float32(math.Ldexp(float64(s.Rows), -s.KeyBits))}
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
	const sigmas = 1.96
	return report.Difference{Split: split, AUC: qualityOf(a).AUC - qualityOf(b).AUC, AUCMargin: report.Measure(sigmas * a.AUCError(b)),
		LogLoss: a.LogLoss - b.LogLoss, LogLossMargin: report.Measure(sigmas * a.LogLossError(b))}
}
