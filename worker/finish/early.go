package finish

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// EarlyExplanation explains the model from before a job's final stage while that stage trains, so that Model.Explain has little
// left to wait for. It only saves time: if it fails, Explain begins anew.
type EarlyExplanation struct {
	measured string
	baseline *baseline
	cancel   context.CancelFunc
	// done is closed when it has ended. found is nil after a failure, and has only the warnings of the explanation.
	done  chan struct{}
	found *report.Result
}

// ExplainEarly begins that of a job, and returns nil unless the status has all that it needs. dataRoot is as for New. The
// explanation outlasts ctx, so the caller stops it.
func ExplainEarly(ctx context.Context, s *proto.JobStatus, dataRoot string) *EarlyExplanation {
	measured := s.GetFinalStage().GetMeasured()
	if measured == "" || len(s.GetSearch()) > 0 { // the older searches add to their own report
		return nil
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	e := &EarlyExplanation{measured: measured, cancel: cancel, done: make(chan struct{})}
	m, err := New(s, dataRoot)
	if err == nil {
		e.baseline = m.baseline
	}
	go func() {
		defer close(e.done)
		if err == nil && m.explainMeasured(ctx) == nil {
			e.found = m.Result
		}
	}()
	return e
}

// explainMeasured explains a job that is not done, whose status lacks the snapshot of its files.
func (m *Model) explainMeasured(ctx context.Context) error {
	from, _, err := trained.NewestCheckpoint(ctx, m.Measured)
	if err != nil {
		return err
	}
	m.snapshot = discovery.Snapshot(from.Snapshot)
	m.Result.Warnings = nil
	if !m.Explainable() {
		return nil
	}
	return m.explain(ctx, nil)
}

// Continue has a model use the explanation that was begun for it, which may be nil.
func (m *Model) Continue(e *EarlyExplanation) {
	if e != nil && e.measured == m.Measured {
		m.early = e
		m.baseline = cmp.Or(e.baseline, m.baseline)
	}
}

// Stop ends it, and waits until its scratch files are gone.
func (e *EarlyExplanation) Stop() {
	e.cancel()
	<-e.done
}

// addTo waits for the explanation, and reports whether it has succeeded. It may be called on nil.
func (e *EarlyExplanation) addTo(ctx context.Context, m *Model) bool {
	if e == nil {
		return false
	}
	defer context.AfterFunc(ctx, e.cancel)()
	<-e.done
	if e.found == nil {
		return false
	}
	r := m.Result
	r.Importance, r.Linear, r.Compared = e.found.Importance, e.found.Linear, e.found.Compared
	r.CompareExported()
	r.LoggedOrder = e.found.LoggedOrder
	r.AddWarningsOf(e.found)
	if r.Calibration != nil && e.found.Calibration != nil {
		r.Calibration.Segments = e.found.Calibration.Segments
	}
	return true
}
