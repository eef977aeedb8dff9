package live

import (
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestAResumedRunContinuesItsCurves(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), jobtest.Start
	train := func(steps ...uint64) *Recorder {
		r := NewRecorder(NewBoard(func() time.Time { return now }), dir)
		created := now // as after --from-checkpoint
		for _, step := range steps {
			now = now.Add(curvesEvery / 2)
			s := jobtest.Training(step)
			s.CreatedUnixNano = created.UnixNano()
			r.Status(s)
		}
		return r
	}
	train(10, 20, 30) // it is killed before it has written the last step
	train(40).Close()
	train().Close() // it is interrupted before it has heard of its job
	r := train(15, 50)
	var steps []uint64
	for _, m := range r.Run(&report.Result{Job: "small"}).Moments {
		steps = append(steps, m.Step)
	}
	if !slices.Equal(steps, []uint64{10, 20, 40, 50}) || r.Err() != nil {
		t.Errorf("the curve has the steps %v; %v", steps, r.Err())
	}
}
