package coordinator

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestValidationsScoreASampleAndTheKeptModelAllRecords(t *testing.T) {
	for _, calibration := range []string{job.CalibrationNone, job.CalibrationPlatt} {
		inBubble(t, func(t *testing.T, c *cluster) {
			const all, sample = 7 * job.EvaluationBlockRows, 2 * job.EvaluationBlockRows
			c.coordinator("c0")
			ctl := c.control("c0")
			c.servers("c0")
			w := c.worker("worker-0", simWorker{digest: "d", noTest: true, validRows: all}, "c0")
			name := submit(t, ctl, spec(t, "sampled", into(t.TempDir(), func(j *job.Job) {
				j.Spec.Train.Monitor.Records = sample + 100
				j.Spec.Train.RestoreBest = true
				j.Spec.Calibration.Method = calibration
			})))
			s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
			type score struct {
				step, records uint64
				sampled       bool
			}
			var got []score
			for _, v := range s.GetScores() {
				got = append(got, score{v.GetVersion(), v.GetSamples(), v.GetSampled()})
			}
			if want := []score{{10, sample, true}, {20, sample, true}, {10, all, false}}; !slices.Equal(got, want) {
				t.Errorf("calibration %s: scores %v, want %v", calibration, got, want)
			}
			want := job.Monitor{Records: sample}.SampledBlocks(all)
			for _, order := range w.given() {
				if o := order.GetWorker(); o.GetRound() == 0 && len(o.GetBlocks()) > 0 && !slices.Equal(o.GetBlocks(), want) {
					t.Errorf("the blocks %v are ordered at step %d, want %v", o.GetBlocks(), o.GetVersion(), want)
				}
			}
		})
	}
}

// slowSort merges only once it is released.
type slowSort struct {
	findings
	begun, release chan struct{}
}

func (s slowSort) merge(head *model.Head) error {
	close(s.begun)
	<-s.release
	return s.findings.merge(head)
}

func TestTheLeaderDecidesWhileScoresAreSorted(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		service, _ := c.coordinator("c0")
		ctl := c.control("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", blocked: true}, "c0")
		name := submit(t, ctl, spec(t, "sorting", nil))
		await(t, ctl, name, inPhase(proto.Phase_PHASE_EVALUATING))

		l := service.led.Load()
		l.mu.Lock()
		e := l.run.evaluation
		slow := slowSort{e.found, make(chan struct{}), make(chan struct{})}
		defer close(slow.release)
		e.found = slow
		e.share.Done(0)
		l.mu.Unlock()
		<-slow.begun

		l.mu.Lock()
		l.run.fail(false, "a fault during the sort")
		l.mu.Unlock()
		await(t, ctl, name, inPhase(proto.Phase_PHASE_FAILED))
	})
}
