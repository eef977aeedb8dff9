package serve

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// The stages of requests that take longer than slow are logged, for at most one request every logEvery.
	slow     = 100 * time.Millisecond
	logEvery = time.Second
)

// metrics are shared by all models. Those of single versions are in drift.go.
type metrics struct {
	seconds                   *prometheus.HistogramVec
	records, refused, changes *prometheus.CounterVec
	failed, logged, diverted  *prometheus.CounterVec
	step, stale, catalogStale *prometheus.GaugeVec
}

func newMetrics(to prometheus.Registerer) *metrics {
	opts := func(name, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: "fathom", Subsystem: "serve", Name: name, Help: help}
	}
	model := []string{"model"}
	with := promauto.With(to)
	return &metrics{
		seconds: with.NewHistogramVec(prometheus.HistogramOpts{Namespace: "fathom", Subsystem: "serve", Name: "request_seconds",
			Help:    "Time of answered requests, by stage: read the records, wait for a processor, score, write the answer.",
			Buckets: prometheus.ExponentialBuckets(0.00005, 2, 16)}, []string{"model", "stage"}),
		records:      with.NewCounterVec(prometheus.CounterOpts(opts("records_total", "Records scored.")), model),
		refused:      with.NewCounterVec(prometheus.CounterOpts(opts("refused_total", "Requests without scores: too many came, or their deadline passed.")), model),
		failed:       with.NewCounterVec(prometheus.CounterOpts(opts("errors_total", "Requests answered with an error, by the status of HTTP or gRPC.")), []string{"code"}),
		logged:       with.NewCounterVec(prometheus.CounterOpts(opts("logged_records_total", "Records of sampled requests: written to a file, or lost.")), []string{"outcome"}),
		diverted:     with.NewCounterVec(prometheus.CounterOpts(opts("diverted_total", "Requests that another version answered, because they lack a column that theirs needs.")), model),
		changes:      with.NewCounterVec(prometheus.CounterOpts(opts("model_changes_total", "Models loaded after the first one.")), model),
		step:         with.NewGaugeVec(prometheus.GaugeOpts(opts("model_step", "Training step of the current version.")), model),
		stale:        with.NewGaugeVec(prometheus.GaugeOpts(opts("model_stale", "1 while the model store cannot be read or a version that it asks for cannot be loaded, else 0.")), model),
		catalogStale: with.NewGaugeVec(prometheus.GaugeOpts(opts("catalog_stale", "1 while the files of --catalog cannot be loaded, else 0.")), model),
	}
}

// observer records the requests of one model in the metrics.
type observer struct {
	read, wait, score, write   prometheus.Observer
	records, refused, diverted prometheus.Counter
	model                      string
	log                        *slog.Logger
	logged                     atomic.Pointer[time.Time] // when a slow request was last logged; nil: never
}

func (m *metrics) observer(model string, log *slog.Logger) *observer {
	stage := func(name string) prometheus.Observer { return m.seconds.WithLabelValues(model, name) }
	return &observer{read: stage("read"), wait: stage("wait"), score: stage("score"), write: stage("write"),
		records: m.records.WithLabelValues(model), refused: m.refused.WithLabelValues(model), diverted: m.diverted.WithLabelValues(model), model: model, log: log}
}

// done records a finished request.
func (o *observer) done(r *engine.Request) {
	if f := r.Fault; f != nil {
		o.log.Error("a request has met a bug in fathom", "model", o.model, "error", f.Why, "stack", string(f.Stack))
	}
	if r.Stages.Scored.IsZero() {
		o.refused.Inc()
		return
	}
	s, now := &r.Stages, time.Now()
	read, wait, score, write := spans(s, now)
	o.read.Observe(read.Seconds())
	o.wait.Observe(wait.Seconds())
	o.score.Observe(score.Seconds())
	o.write.Observe(write.Seconds())
	o.records.Add(float64(r.N))
	if now.Sub(s.Begun) < slow {
		return
	}
	if last := o.logged.Load(); (last == nil || now.Sub(*last) > logEvery) && o.logged.CompareAndSwap(last, &now) {
		o.log.Warn("a request took long", "model", o.model, "records", r.N, "read", read, "wait", wait, "score", score, "write", write)
	}
}
