// Package progress measures a job's speed and training loss from the reports of its nodes.
package progress

import (
	"maps"
	"math"
	"time"

	"github.com/fathom-train/fathom/proto"
)

const (
	rateWindow = 10 * time.Second
	lossWindow = 5 * time.Second
	// pointsMax bounds a window however fast reports come.
	pointsMax = 1024
)

// Meter keeps the last seconds of the reports about one job. The zero value is ready. It is not safe for concurrent use.
type Meter struct {
	done  []point // samples consumed by all shards, at every change
	loss  []lossPoint
	lanes map[laneKey]laneTotal
	// last is the newest mean loss.
	last float64
	// fields are the newest measures of the fields; nil before the first.
	fields *proto.FieldMeasures
}

// NoteFields takes in the norms and gradients of the fields' embeddings that a worker reports.
func (m *Meter) NoteFields(reported *proto.FieldMeasures) {
	if reported.GetStep() > m.fields.GetStep() {
		m.fields = reported
	}
}

// AddTo writes the newest norms and gradients into a status's fields.
func (m *Meter) AddTo(fields []*proto.FieldStatus) {
	newest := m.fields
	if len(newest.GetNorms()) != len(fields) || len(newest.GetGradients()) != len(fields) {
		return
	}
	for i, f := range fields {
		f.Step, f.Norm, f.Gradient = newest.GetStep(), newest.GetNorms()[i], newest.GetGradients()[i]
	}
}

type point struct {
	at      time.Time
	samples uint64
}

type lossPoint struct {
	at      time.Time
	sum     float64
	samples uint64
}

type laneKey struct {
	node string
	lane uint32
}

// laneTotal is what a worker last reported of a lane.
type laneTotal struct {
	sum     float64
	samples uint64
}

// Loss is the mean training loss over the window. It stays when nothing new is reported.
func (m *Meter) Loss() float64 { return m.last }

// Restart begins the measuring of speed again, at the start of a phase.
func (m *Meter) Restart() { m.done = nil }

// NoteSamples takes in how many samples all shards have applied.
func (m *Meter) NoteSamples(now time.Time, samples uint64) {
	if n := len(m.done); n == 0 || m.done[n-1].samples != samples {
		m.done = append(m.done, point{now, samples})
	}
	// Two points stay, so that steps longer than the window have a speed.
	for len(m.done) > 2 && (len(m.done) > pointsMax || now.Sub(m.done[1].at) > rateWindow) {
		m.done = m.done[1:]
	}
}

// Rate is the speed in samples per second over the window.
func (m *Meter) Rate(now time.Time) float64 {
	if len(m.done) < 2 {
		return 0
	}
	first, last := m.done[0], m.done[len(m.done)-1]
	elapsed := now.Sub(first.at).Seconds()
	if elapsed <= 0 || last.samples < first.samples {
		return 0
	}
	return float64(last.samples-first.samples) / elapsed
}

// NoteLanes takes in a worker's running sums: the differences to its previous
// report belong to the time between. known reports whether this process has
// reported on this job before; if not, its sums are only remembered, because it
// is not known when they were made. It returns the lane whose loss is no
// number, if there is one.
func (m *Meter) NoteLanes(now time.Time, node string, w *proto.WorkerReport, known bool, lanesMax int) (bad *proto.LaneReport) {
	if m.lanes == nil {
		m.lanes = make(map[laneKey]laneTotal)
	}
	if !known {
		maps.DeleteFunc(m.lanes, func(k laneKey, _ laneTotal) bool { return k.node == node })
	}
	at := lossPoint{at: now}
	for _, r := range w.GetLanes() {
		if int(r.GetLane()) >= lanesMax {
			continue
		}
		if math.IsNaN(r.GetLossSum()) || math.IsInf(r.GetLossSum(), 0) {
			bad = r
			continue
		}
		key := laneKey{node, r.GetLane()}
		before := m.lanes[key] // zero when not seen before
		if known && r.GetSamples() >= before.samples {
			at.sum += r.GetLossSum() - before.sum
			at.samples += r.GetSamples() - before.samples
		}
		m.lanes[key] = laneTotal{r.GetLossSum(), r.GetSamples()}
	}
	if at.samples == 0 {
		return bad
	}
	m.loss = append(m.loss, at)
	for len(m.loss) > 1 && (len(m.loss) > pointsMax || now.Sub(m.loss[0].at) > lossWindow) {
		m.loss = m.loss[1:]
	}
	var sum float64
	var samples uint64
	for _, l := range m.loss {
		sum, samples = sum+l.sum, samples+l.samples
	}
	m.last = sum / float64(samples)
	return bad
}
