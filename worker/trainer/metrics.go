package trainer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The stages of a lane's way through the pipeline.
const (
	stageLoad    = "load"
	stagePull    = "pull"
	stageCompute = "compute"
	stagePush    = "push"
)

var stages = [...]string{stageLoad, stagePull, stageCompute, stagePush}

// Metrics are the trainer's Prometheus metrics. A nil *Metrics records nothing.
type Metrics struct {
	stage *prometheus.HistogramVec
	spent [len(stages)]atomic.Int64 // nanoseconds

	// mu guards what follows.
	mu       sync.Mutex
	working  int       // lanes that are being loaded or computed
	changed  time.Time // when that number last changed
	busy     time.Duration
	computed uint64
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{stage: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "fathom_trainer_stage_seconds",
		Help:    "Time one lane of one step spent in a stage, waiting included.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
	}, []string{"stage"})}
	reg.MustRegister(m.stage)
	return m
}

// done records a stage of a lane that began at start.
func (t *Trainer) done(s *slot, stage string, start time.Time) {
	t.cfg.Metrics.observe(stage, start)
	t.cfg.Tracer.Part(t.cfg.Run, s.Step, stage, "lane", s.Lane, start)
}

func (m *Metrics) observe(stage string, start time.Time) {
	if m != nil {
		took := time.Since(start)
		m.stage.WithLabelValues(stage).Observe(took.Seconds())
		m.spent[slices.Index(stages[:], stage)].Add(int64(took))
	}
}

// Spent are the seconds that all lanes so far have spent in each stage, in their order.
func (m *Metrics) Spent() (seconds []float64) {
	if m == nil {
		return nil
	}
	for i := range m.spent {
		seconds = append(seconds, time.Duration(m.spent[i].Load()).Seconds())
	}
	return seconds
}

// work notes that a lane enters the stage of loading or of computing.
func (m *Metrics) work(stage string) (end func()) {
	m.count(1, false)
	return func() { m.count(-1, stage == stageCompute) }
}

func (m *Metrics) count(more int, computed bool) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if m.working > 0 {
		m.busy += now.Sub(m.changed)
	}
	m.changed = now
	m.working += more
	if computed {
		m.computed++
	}
}

// Busy returns for how long any lane was being loaded or computed, and how many were computed. Their ratio shows the speed
// of the machine with all its threads and its storage, without the waits for others.
func (m *Metrics) Busy() (seconds float64, lanes uint64) {
	if m == nil {
		return 0, 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.busy.Seconds(), m.computed
}
