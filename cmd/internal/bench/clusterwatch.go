package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// pushedLanes counts the lanes a worker has handed over: the exact measure of
	// what was trained until a moment.
	pushedLanes = `fathom_trainer_stage_seconds_count{stage="push"}`
	// clusterWarm is the share of the steps before the first repeat, in which
	// rows are created and caches filled, clusterMeasured that of the repeats.
	clusterWarm, clusterMeasured = 0.15, 0.8
)

// ErrMeasured ends the watching of a job that has been measured.
var ErrMeasured = errors.New("measured")

// clusterWatch measures a job from what the coordinator tells, which says when
// to look, and from the metrics of the processes, which say how far they are.
type clusterWatch struct {
	job       *job.Job
	reps      int
	steps     uint64 // of the whole job
	endpoints profile.Endpoints
	died      atomic.Pointer[string] // the newest process that did

	// first is the first look, for a job that is over before its repeats are.
	first *edge
	edges []edge
	// repeats lie between neighbouring edges.
	repeats []repeat
}

// training makes it watch; a measurement that is worth nothing is an error.
func (m *clusterWatch) training() Training {
	return Training{
		Started:   func(e profile.Endpoints) { m.endpoints = e },
		Restarted: func(process string) { m.died.Store(&process) },
		Status: func(ctx context.Context, s *proto.JobStatus) error {
			err := m.see(ctx, s)
			if err == ErrMeasured {
				err = cmp.Or(m.check(), err)
			}
			return err
		},
	}
}

// see is told every status of the job. It returns ErrMeasured when the
// repeats are complete.
func (m *clusterWatch) see(ctx context.Context, s *proto.JobStatus) error {
	switch {
	case control.Ended(s.GetPhase()):
		return m.tooSoon(ctx)
	case m.first == nil:
		e, err := m.look(ctx)
		m.first = &e
		return err
	case s.GetPhase() != proto.Phase_PHASE_TRAINING || s.GetStep() < m.due(len(m.edges)):
		return nil
	}
	e, err := m.look(ctx)
	if err != nil {
		return err
	}
	if n := len(m.edges); n > 0 {
		// Workers may finish between a status and the look that it caused: what is told later is no progress.
		if e.samples == m.edges[n-1].samples {
			return nil
		}
		m.repeats = append(m.repeats, e.since(m.edges[n-1]))
	}
	m.edges = append(m.edges, e)
	if len(m.repeats) == m.reps {
		return ErrMeasured
	}
	return nil
}

// due is the step at which an edge is taken.
func (m *clusterWatch) due(edge int) uint64 {
	return uint64(float64(m.steps) * (clusterWarm + clusterMeasured*float64(edge)/float64(m.reps)))
}

// tooSoon ends a job whose repeats were not seen all. Without any, the time
// from the first look to the end is one, a little longer than the training.
func (m *clusterWatch) tooSoon(ctx context.Context) error {
	if len(m.repeats) == 0 && m.first != nil {
		e, err := m.look(ctx)
		if err != nil {
			return err
		}
		m.repeats = []repeat{e.since(*m.first)}
		m.edges = []edge{*m.first, e}
	}
	return ErrMeasured
}

// check reports whether the repeats are worth anything.
func (m *clusterWatch) check() error {
	if p := m.died.Load(); p != nil {
		return fmt.Errorf("%s died and was started again while it was measured", *p)
	}
	if len(m.repeats) == 0 {
		return errors.New("the training was over before it could be measured: more --epoch-batches make it longer")
	}
	for _, r := range m.repeats {
		if r.work <= 0 {
			return fmt.Errorf("no samples were trained for %.1f s: the workers' metric %s does not move", r.wall, pushedLanes)
		}
	}
	return nil
}

// measuredSteps is how many steps the repeats took.
func (m *clusterWatch) measuredSteps() float64 {
	return (m.edges[len(m.edges)-1].samples - m.edges[0].samples) / float64(m.job.Spec.Train.BatchSize)
}

// cpuByRole is the CPU time of the repeats.
func (m *clusterWatch) cpuByRole() map[string]float64 {
	used := map[string]float64{}
	for role, s := range m.edges[len(m.edges)-1].cpu {
		used[role] = s - m.edges[0].cpu[role]
	}
	return used
}

// edge is a moment of the training.
type edge struct {
	clock   clock
	samples float64
	cpu     map[string]float64 // seconds used so far, by role
}

// since returns the repeat between two moments; its work is counted in samples.
func (e edge) since(before edge) repeat {
	r := repeat{work: e.samples - before.samples, wall: e.clock.wall.Sub(before.clock.wall).Seconds()}
	for role, s := range e.cpu {
		r.cpu += s - before.cpu[role]
	}
	r.others = othersUsed(e.clock.busy-before.clock.busy, r)
	return r
}

// look reads what all processes have done until now. This process is one of
// them.
func (m *clusterWatch) look(ctx context.Context) (edge, error) {
	e := edge{cpu: map[string]float64{}}
	all, missing := m.endpoints.Scrape(ctx)
	e.clock = readClock()
	if len(missing) > 0 {
		return e, fmt.Errorf("read metrics: %s did not answer", strings.Join(missing, ", "))
	}
	lane := float64(m.job.Spec.Train.BatchSize) / float64(m.job.Spec.Train.Lanes)
	for _, s := range all {
		e.cpu[s.Role()] += s.Series[profile.CPUSeconds]
		e.samples += lane * s.Series[pushedLanes]
	}
	e.cpu["bench"] = e.clock.cpu
	return e, nil
}
