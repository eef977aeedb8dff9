package ps

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/fathom-train/fathom/ps/wire"
)

// metrics counts what one server does.
type metrics struct {
	pulls, pullRows, pullBytes    prometheus.Counter
	pushes, pushBytes, duplicates prometheus.Counter
	relayed                       prometheus.Counter
	pullSeconds, pushSeconds      prometheus.Histogram
	refusals                      *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer, s *Server) *metrics {
	opts := func(name, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: "fathom", Subsystem: "ps", Name: name, Help: help}
	}
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(reg).NewCounter(prometheus.CounterOpts(opts(name, help)))
	}
	gauge := func(name, help string, f func() float64) {
		promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts(opts(name, help)), f)
	}
	seconds := func(name, help string) prometheus.Histogram {
		return promauto.With(reg).NewHistogram(prometheus.HistogramOpts{
			Namespace: "fathom", Subsystem: "ps", Name: name, Help: help,
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		})
	}
	groups := func() float64 { return float64(len(s.all())) }
	rows := func() float64 { return float64(s.totals().Rows) }
	gauge("groups", "Groups hosted.", groups)
	gauge("groups_count", "The same as fathom_ps_groups.", groups)
	gauge("rows", "Rows held by all groups.", rows)
	gauge("rows_count", "The same as fathom_ps_rows.", rows)
	gauge("waiting_values", "Values that have not occurred often enough for a row.", func() float64 { return float64(s.totals().Waiting) })
	gauge("expired_rows", "Rows that have left the groups held, whose values were not seen any more.",
		func() float64 { return float64(s.totals().Expired) })
	gauge("state_bytes", "Memory of rows, indexes and dense tensors.",
		func() float64 { return float64(s.totals().MemoryBytes) })
	gauge("disk_free_bytes", "Room on the disk of the logs and snapshots; 0 where it is not known.",
		func() float64 { left, _ := s.disk.look(); return float64(left) })
	promauto.With(reg).NewCounterFunc(prometheus.CounterOpts(opts("cpu_seconds_total", "Processor time used.")), s.cpuSeconds)
	return &metrics{
		pulls:       counter("pulls_total", "Pulls answered."),
		pullRows:    counter("pull_rows_total", "Rows read by pulls."),
		pullBytes:   counter("pull_bytes_total", "Bytes of the answers to pulls, and of the dense tensors that workers took from relays."),
		pushes:      counter("pushes_total", "Pushes acknowledged."),
		pushBytes:   counter("push_bytes_total", "Bytes of the pushes acknowledged, and of the dense tensors that workers offered to relays."),
		relayed:     counter("relay_calls_total", "Calls answered that offered a slice of the dense tensors or took one."),
		duplicates:  counter("push_duplicates_total", "Pushes that had been applied before."),
		pullSeconds: seconds("pull_seconds", "Time to answer a pull, waiting for its version included."),
		pushSeconds: seconds("push_seconds", "Time to commit and apply a push, waiting for those it is added to included."),
		refusals: promauto.With(reg).NewCounterVec(prometheus.CounterOpts(
			opts("refusals_total", "Requests refused, by reason.")), []string{"reason"}),
	}
}

func (m *metrics) pulled(req *wire.PullRequest, bytes int, took time.Duration) {
	rows := 0
	for _, t := range req.Tables {
		rows += len(t.Keys)
	}
	m.pulls.Inc()
	m.pullRows.Add(float64(rows))
	m.pullBytes.Add(float64(bytes))
	m.pullSeconds.Observe(took.Seconds())
}

func (m *metrics) pushed(bytes int, duplicate bool, took time.Duration) {
	m.pushes.Inc()
	m.pushBytes.Add(float64(bytes))
	if duplicate {
		m.duplicates.Inc()
	}
	m.pushSeconds.Observe(took.Seconds())
}
