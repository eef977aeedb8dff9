package intake

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	events        *prometheus.CounterVec
	held, waiting prometheus.Gauge
	up            *prometheus.GaugeVec
}

func newMetrics(to prometheus.Registerer) *metrics {
	gauge := func(name, help string) prometheus.GaugeOpts {
		return prometheus.GaugeOpts{Namespace: "fathom", Subsystem: "serve", Name: name, Help: help}
	}
	with := promauto.With(to)
	return &metrics{
		events: with.NewCounterVec(prometheus.CounterOpts(gauge("events_total",
			"Events or labelled records that were taken, refused, written to the folder, repeated, skipped as unreadable, evicted from memory, or unshared because Redis was down.")), []string{"outcome"}),
		held:    with.NewGauge(gauge("events_held", "Events in memory that a loaded model lacks.")),
		waiting: with.NewGauge(gauge("events_waiting", "Events that are taken and not yet in the folder.")),
		up:      with.NewGaugeVec(gauge("events_up", "1 if the last attempt to write the folder, to read it, or to reach Redis has worked, else 0."), []string{"part"}),
	}
}

func (m *metrics) count(outcome string, n int) { m.events.WithLabelValues(outcome).Add(float64(n)) }

// health tells when a part begins to fail, and when it works again. It is for one goroutine.
type health struct {
	*setting
	part, consequence string
	failing           bool
}

func (h *health) note(err error) {
	up := 1.0
	switch {
	case err != nil && !h.failing:
		h.log.Error(h.consequence, "part", h.part, "error", err)
	case err == nil && h.failing:
		h.log.Info("events can be exchanged again", "part", h.part)
	}
	if h.failing = err != nil; h.failing {
		up = 0
	}
	h.metrics.up.WithLabelValues(h.part).Set(up)
}
