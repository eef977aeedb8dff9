package history

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/worker/report"
)

const (
	// What is usual is told by the last published days: at least usualMin, at most usualMax.
	usualMin, usualMax = 3, 28
	// A figure stands out if it is so many times as far from the median as the usual day is.
	wide = 5
)

// reference returns the days that a day is compared with, or nil if there are too few.
func reference(d report.Day, before []report.Day) (days []report.Day) {
	for _, b := range slices.Backward(before) {
		if len(days) == usualMax {
			break
		}
		if b.Outcome == report.DayPublished && b.Quality != nil && b.Split == d.Split && b.AUC.Defined() {
			days = append(days, b)
		}
	}
	if len(days) < usualMin {
		return nil
	}
	return days
}

// usualAUC returns the median, and the lowest AUC of a day that neither the variation of the days nor chance explains.
func usualAUC(d report.Day, days []report.Day) (middle, floor float64) {
	var values []float64
	for _, b := range days {
		values = append(values, float64(b.AUC))
	}
	middle = eval.Median(values)
	for i, v := range values {
		values[i] = math.Abs(v - middle)
	}
	var chance float64
	if rate := d.MeanLabel; rate != nil && d.Samples > 0 && *rate > 0 && *rate < 1 {
		chance = 1 / math.Sqrt(12*float64(d.Samples)*(*rate)*(1-*rate))
	}
	return middle, middle - max(0.01, wide*eval.Median(values), 3*chance)
}

// unusual remarks on a drop of the AUC that is too small for the gate, which judges all else.
func unusual(d report.Day, before []report.Day) (all []string) {
	if d.Quality == nil {
		return nil
	}
	if !d.Informative() {
		all = append(all, "all labels are equal")
	}
	days := reference(d, before)
	if metric, _ := d.Headline(); days == nil || metric != eval.AUC {
		return all
	}
	if auc, floor := usualAUC(d, days); float64(d.AUC) < floor {
		all = append(all, fmt.Sprintf("AUC usually %.4f", auc))
	}
	return all
}

// gauges describes the day that the served model was scored on last. Old records say nothing about today, and a day that was
// left out needs nobody's attention.
func gauges(days []report.Day) map[string]float64 {
	at := -1
	for i, d := range days {
		if d.Served() && !d.Late && d.Outcome != report.DayLeftOut && (at < 0 || d.ScoredIn >= days[at].ScoredIn) {
			at = i
		}
	}
	if at < 0 {
		return nil
	}
	d := days[at]
	all := map[string]float64{follower.GaugeRecords: float64(d.Records)}
	if d.LabelRate != nil {
		all[follower.GaugeLabelRate] = *d.LabelRate
	}
	if d.Calibration > 0 {
		all[follower.GaugeLevel] = d.Calibration
	}
	if metric, value := d.Headline(); metric != eval.AUC || !value.Defined() {
		return all
	}
	all[follower.GaugeAUC] = float64(d.AUC)
	if before := reference(d, days[:at]); before != nil {
		_, all[follower.GaugeAUCFloor] = usualAUC(d, before)
	}
	return all
}
