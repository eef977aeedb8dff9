package gate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// checkTables compares the side tables or the catalog of the new model with those of the current one. Call it before the days
// are checked, so that they are not blamed for a table.
func (e *examination) checkTables(ctx context.Context) error {
	faults, err := trained.CompareTables(ctx, trained.Member{Artifact: e.current.Artifact, Job: e.current.Job}, cmp.Or(e.log.job, e.Job))
	if err == nil && len(faults) == 0 {
		faults, err = e.scoreTables(ctx)
	}
	c := e.checks
	c.live = false // no server has written a table
	for _, f := range faults {
		c.fail(report.GateFailure{Check: f.Check, Table: f.Table}, "%s", f.Reason)
		e.Skip = append(slices.Clip(e.Skip), job.CheckMissing, job.CheckUnknown, job.CheckCardinality)
	}
	return err
}

// scoreTables lets the current model score the new records by their keys alone, with its own side tables and with the new ones.
// That finds values in the wrong rows, which the records' own values would hide.
func (e *examination) scoreTables(ctx context.Context) (dataset.TableFaults, error) {
	d, own := asTest(e.Job.Spec.Data, e.Job.Spec.Data.Train...), e.current.Job.Spec.Data
	changed := d.TablesOtherThan(own)
	if len(changed) == 0 || len(own.SideTables) == 0 || len(e.shared) == 0 || e.Skips(job.CheckModelAUC) {
		return nil, nil
	}
	var both []*scored
	for _, model := range []job.Data{own, withTables(e.current, d).Job.Spec.Data} {
		byKeys, err := dataset.AsServed(ctx, d, model, true)
		if err != nil {
			return nil, err
		}
		sample, err := e.readRequiring(ctx, byKeys, d, "test")
		if sample == nil {
			return nil, err
		}
		s, err := e.score(ctx, e.current, sample)
		if err != nil {
			return nil, err
		}
		both = append(both, s)
	}
	was, now := both[0], both[1]
	// Inverted labels are a fault of the day, so the distance from guessing counts.
	gain, least := math.Abs(now.AUC-0.5)-math.Abs(was.AUC-0.5), max(leastAUCDrop, sigmas*was.AUCError(now.Score))
	if e.staleTables = gain > least; e.staleTables {
		e.note("the current model has an AUC of %.4f with its own side tables, and of %.4f with the new ones: serve it with --catalog, unless those contain the labels", was.AUC, now.AUC)
	}
	if !(-gain > least) {
		return nil, nil
	}
	const reason = "the side table %s may have its values in the wrong rows: with it, the current model's AUC falls from %.4f to %.4f"
	return dataset.TableFaults{{Table: Name(changed[0]), Check: job.CheckModelAUC, Reason: fmt.Sprintf(reason, strings.Join(changed, " or "), was.AUC, now.AUC)}}, nil
}

// hasOtherTables reports whether a model carries a side table that some data do not have.
func hasOtherTables(m *probe.Model, d job.Data) bool {
	own := m.Job.Spec.Data
	return own.Copies != job.Copies{} && len(own.TablesOtherThan(d)) > 0
}

// withTables returns a model that has the side tables of some data in place of its own.
func withTables(m *probe.Model, d job.Data) *probe.Model {
	other, j := *m, *m.Job
	j.Spec.Data.SideTables, j.Spec.Data.Copies, other.Job = d.SideTables, d.Copies, &j
	return &other
}
