package serve

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("fathom_serve_"+name, help, append([]string{"model"}, labels...), nil)
}

// The metrics that show a stale model, drift, and skew between training and serving.
var (
	ageMetric     = describe("model_age_seconds", "Time since the current version was published.")
	infoMetric    = describe("model_info", "1 for each loaded version.", "version", "state_hash", "current")
	scoreMetric   = describe("score", "Distribution of the predictions.", "version")
	outputMetric  = describe("output_sum", "Sum of the predictions of a task or class. Its change over that of score_count is their mean.", "version", "output")
	missingMetric = describe("field_missing_total", "Scored records without a value for the field. Estimated from a sample in large requests.", "version", "field")
	recordsMetric = describe("field_records_total", "Scored records: the denominator of field_missing_total.", "version", "field")
	unknownMetric = describe("field_unknown_total", "Scored values of the field that have no embedding. Estimated from a sample in large requests.", "version", "field")
	valuesMetric  = describe("field_values_total", "Scored values of the field: the denominator of field_unknown_total.", "version", "field")
	driftedMetric = describe("field_drifted", "1 if the recent numbers of a numeric field or a dense input are missing or have other sizes than in training, else 0.", "version", "field")

	trainingMissingMetric = describe("field_training_missing_ratio", "Share of the training records without a value for the field.", "version", "field")
	trainingUnknownMetric = describe("field_training_unknown_ratio", "Share of the field's held-out values that the training files lacked.", "version", "field")
)

// drift collects those metrics from the loaded versions, so that a version's series end when it is unloaded.
type drift map[string]*followed

func (drift) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{ageMetric, stuckMetric, newestDayMetric, infoMetric, scoreMetric, outputMetric, missingMetric, recordsMetric, unknownMetric, valuesMetric, driftedMetric, trainingMissingMetric, trainingUnknownMetric} {
		to <- d
	}
}

func (d drift) Collect(to chan<- prometheus.Metric) {
	for model, f := range d {
		is, seen := f.standing.Load(), map[string]bool{}
		send(to, ageMetric, prometheus.GaugeValue, max(0, time.Since(is.current.published).Seconds()), model)
		f.collectFollower(to, model)
		for _, v := range is.all() {
			if id := v.id(); !seen[id] { // Outside a store, two versions may have the same step for a moment.
				seen[id] = true
				send(to, infoMetric, prometheus.GaugeValue, 1, model, id, v.model.Hash, strconv.FormatBool(v == is.current))
				collect(to, model, v)
			}
		}
	}
}

func collect(to chan<- prometheus.Metric, model string, v *version) {
	c := v.model.Census()
	if m, err := prometheus.NewConstHistogram(scoreMetric, c.Scores, c.ScoreSum, c.ScoresUpTo, model, v.id()); err == nil {
		to <- m
	} else {
		to <- prometheus.NewInvalidMetric(scoreMetric, err)
	}
	if head := v.model.Head; !head.Plain {
		for k, name := range head.Columns() {
			send(to, outputMetric, prometheus.GaugeValue, c.Sums[k], model, v.id(), name)
		}
	}
	for name, how := range c.Misfits {
		send(to, driftedMetric, prometheus.GaugeValue, float64(min(len(how), 1)), model, v.id(), name)
	}
	for _, f := range c.Fields {
		labels := []string{model, v.id(), f.Name}
		send(to, missingMetric, prometheus.CounterValue, float64(f.Missing), labels...)
		send(to, recordsMetric, prometheus.CounterValue, float64(f.Records), labels...)
		if f.Tells {
			send(to, unknownMetric, prometheus.CounterValue, float64(f.Unknown), labels...)
			send(to, valuesMetric, prometheus.CounterValue, float64(f.Values), labels...)
		}
		if f.TrainingMissing != nil {
			send(to, trainingMissingMetric, prometheus.GaugeValue, *f.TrainingMissing, labels...)
		}
		if f.TrainingUnknown != nil {
			send(to, trainingUnknownMetric, prometheus.GaugeValue, *f.TrainingUnknown, labels...)
		}
	}
}

// send reports a label that is not UTF-8 as an error of the scrape.
func send(to chan<- prometheus.Metric, d *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
	m, err := prometheus.NewConstMetric(d, kind, value, labels...)
	if err != nil {
		m = prometheus.NewInvalidMetric(d, err)
	}
	to <- m
}
