package intake

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fathom-train/fathom/cmd/internal/correction"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

const (
	// Settling takes one settleShare-th of a processor's time, after settleAtOnce of work. It is tried again every settlePause.
	settleShare  = 10
	settleAtOnce = 2 * time.Second
	settlePause  = 100 * time.Millisecond
	// The log tells the gain at pauses that double from reportPause to reportPauseMax, and when the server stops.
	reportPause, reportPauseMax = time.Second, 5 * time.Minute
	// withheldMax is the withheld shift of the logit above which the log warns.
	withheldMax = 0.2
)

// settle settles the corrections if there is time for that. The caller holds learning.
func (f *Feedback) settle() {
	for _, v := range f.versions {
		began := time.Now()
		if learner := v.learner.Load(); !learner.Settled() && began.After(f.settleFrom) {
			learner.Settle()
			if full := began.Add(-settleShare * settleAtOnce); f.settleFrom.Before(full) {
				f.settleFrom = full
			}
			f.settleFrom = f.settleFrom.Add(settleShare * time.Since(began))
		}
	}
}

// settleAndReport works until ctx ends.
func (f *Feedback) settleAndReport(ctx context.Context) {
	tick := time.Tick(settlePause)
	var reported correction.Summary
	var next time.Time
	for pause := reportPause; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-tick:
		}
		f.learning.Lock()
		f.settle()
		f.learning.Unlock()
		if time.Now().Before(next) && ctx.Err() == nil {
			continue
		}
		if all := f.summaries(); len(all) > 0 && all[0].Fitted > 0 && all[0].Summary != reported {
			f.report(all[0])
			reported, pause = all[0].Summary, min(2*pause, reportPauseMax)
		}
		next = time.Now().Add(pause)
	}
}

type summary struct {
	version string
	correction.Summary
}

// summaries returns those of the loaded versions, the current one first.
func (f *Feedback) summaries() (all []summary) {
	f.learning.Lock()
	defer f.learning.Unlock()
	_ = f.models(func(models []*engine.Model) error { // it fails only when the server stops
		for _, m := range models {
			if v := f.versions[m]; v != nil {
				all = append(all, summary{m.Version, v.learner.Load().Summary()})
			}
		}
		return nil
	})
	return all
}

func (f *Feedback) report(s summary) {
	log := f.log.With("model", f.name, "version", s.version, "labels", s.Labels)
	rounded := func(x float64) float64 { return math.Round(x*1e4) / 1e4 }
	if s.Damaged > 0 {
		log.Warn("some feedback is not learned, because its labels are inverted or lack a class: check the client that sends it", "damaged", s.Damaged)
	}
	if !s.Learns() {
		log.Info("feedback corrects no score, because it lacks positives or negatives so far", "positives", s.Positives, "negatives", s.Fitted-s.Positives)
		return
	}
	log.Info("feedback corrects the scores", "newest", s.Fitted, "frozen_log_loss", rounded(s.Frozen), "corrected_log_loss", rounded(s.Corrected))
	if math.Abs(s.Withheld) > withheldMax {
		log.Warn("the feedback's label rate is not the predicted one, but it may be a biased sample of the scored records, so the mean prediction stays: send all labels",
			"withheld_odds_ratio", rounded(kernel.Exp64(s.Withheld)))
	}
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("fathom_serve_feedback_"+name, help, append([]string{"model", "version"}, labels...), nil)
}

var (
	labelsMetric   = describe("labels", "Labelled records that correct the version's scores.")
	damagedMetric  = describe("damaged_labels", "Labelled records that are not learned, because their labels are inverted or lack a class.")
	lossMetric     = describe("log_loss", "Log loss on the newest labelled records, of the frozen and of the corrected scores.", "scores")
	withheldMetric = describe("withheld_odds_ratio", "The change of the odds that the newest labels ask for, but that a biased sample could explain. 1 is none.")
)

// gains collects those metrics, so that a version's series end when it is unloaded.
type gains struct{ *Feedback }

func (gains) Describe(to chan<- *prometheus.Desc) {
	to <- labelsMetric
	to <- damagedMetric
	to <- lossMetric
	to <- withheldMetric
}

func (g gains) Collect(to chan<- prometheus.Metric) {
	seen := map[string]bool{} // outside a store, two versions may have the same step for a moment
	for _, s := range g.summaries() {
		send := func(d *prometheus.Desc, value float64, labels ...string) {
			m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, value, append([]string{g.name, s.version}, labels...)...)
			if err != nil {
				m = prometheus.NewInvalidMetric(d, err)
			}
			to <- m
		}
		if seen[s.version] {
			continue
		}
		seen[s.version] = true
		send(labelsMetric, float64(s.Labels))
		send(damagedMetric, float64(s.Damaged))
		if s.Fitted > 0 {
			send(lossMetric, s.Frozen, "frozen")
			send(lossMetric, s.Corrected, "corrected")
			send(withheldMetric, kernel.Exp64(s.Withheld))
		}
	}
}
