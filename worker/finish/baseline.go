package finish

import (
	"context"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/report"
)

// baseline trains a job's linear baseline once, for whichever asks first: the publishing gate or the explanation.
type baseline struct {
	job *job.Job

	mu      sync.Mutex
	trained bool
	linear  *report.Linear
}

// linear returns the linear baseline, or nil if the job gets none.
func (m *Model) linear(ctx context.Context) (_ *report.Linear, err error) {
	b := m.baseline
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.trained {
		b.linear, err = explain.Baseline(m.snapshot.Pin(ctx), m.Result, b.job)
		b.trained = err == nil
	}
	return b.linear, err
}
