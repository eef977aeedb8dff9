package schema

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const daySeconds = 24 * 60 * 60

// aged is a labelled record with the days since it came about.
type aged struct {
	days     float64
	positive bool
}

// ages returns those of all records in days, counted from the newest one. It is NaN for a record without a time.
func (c *column) ages() []float64 {
	format := c.timeFormat()
	days := mapped(c, nil, func(text string) float64 {
		if at, ok := dataset.ParseTime(text, format, ""); ok && dataset.IsClock(at.UnixMicro()) {
			return float64(at.Unix()) / daySeconds
		}
		return math.NaN()
	})
	sorted := slices.Sorted(slices.Values(days))
	newest := sorted[len(sorted)-1-len(sorted)/1000] // a few clocks are wrong
	for r := range days {
		days[r] = max(0, newest-days[r])
	}
	return days
}

// delayLabels applies the delay that the user has named, or proposes one. The young records then have no part in any other guess.
func (d *Draft) delayLabels(columns []*column, clock *column, given *float64) error {
	if clock == nil || !clock.isTime() {
		if given != nil && *given > 0 {
			return errors.New("--label-delay needs a column with the date or the Unix time of a record: name it with --clock COLUMN")
		}
		return nil
	}
	ages := clock.ages()
	if given == nil {
		given = new(d.proposeDelay(ages))
	}
	if *given == 0 {
		return nil
	}
	d.data.LabelDelay = &job.LabelDelay{Days: *given, Column: clock.name}
	if len(d.data.Valid) > 0 { // the newest records are in other files
		return nil
	}
	if !slices.ContainsFunc(ages, func(days float64) bool { return days > *given }) {
		return fmt.Errorf("--label-delay %v leaves no record, because all are younger: wait for more days, or lower it", *given)
	}
	keepRecords(columns, func(r int) bool { return !(ages[r] < *given) })
	return nil
}

// proposeDelay returns the days that the slowest binary label seems to need, or 0.
func (d *Draft) proposeDelay(ages []float64) (days float64) {
	for _, l := range d.labels {
		if l.task.Type != model.Binary {
			continue
		}
		var records []aged
		for r, positive := range mapped(l.column, nil, l.test()) {
			if l.has(r) && !math.IsNaN(ages[r]) {
				records = append(records, aged{ages[r], positive})
			}
		}
		slices.SortStableFunc(records, func(a, b aged) int { return cmp.Compare(a.days, b.days) })
		delay, share, sudden := findDelay(records)
		switch {
		case delay == 0:
		case sudden:
			d.warn("the rate of %s drops at once to %.0f%% of the earlier one and stays there, which is taken for a real change; "+
				"if its labels arrive late instead, add --label-delay DAYS", quote(l.name), 100*share)
		case len(d.data.Valid)+len(d.data.Test) > 0:
			d.askAbout(l.name, "falls to %.0f%% of its usual rate at the end of the training records. If its labels arrive late, hold out older records, "+
				"and give --label-delay %v. If the rate has really fallen: --label-delay 0", 100*share, delay)
		default:
			d.tell("the rate of %s falls to %.0f%% of the usual one at the end of the log, as if its labels arrive late; "+
				"the last %v days wait for later updates; --label-delay DAYS changes that, and 0 turns it off", quote(l.name), 100*share, delay)
			days = max(days, delay)
		}
	}
	return days
}

const (
	// missingLabels is the share of the positives that may still be missing after the delay.
	missingLabels = 0.02
	// The young records must have at most fallenShare of the usual rate, and fallenBelow of the lowest rate of any earlier stretch.
	fallenShare, fallenBelow = 0.7, 0.85
	// delayEvidence is the least gain of the log likelihood, which is that of about five standard errors.
	delayEvidence, oneStandardError = 12, 0.5
	// A step must fit better than a delay by stepEvidence. One to less than changedShare is that of labels which come in batches.
	stepEvidence, changedShare = 4, 0.3
)

// findDelay fits an exponential delay to records by ascending age. It returns after how many days nearly all labels are there, and
// what share of the usual rate the young records have. The days are 0 unless that is far below all earlier variation.
// sudden says that a step to a lower rate fits better than the delay.
func findDelay(records []aged) (days, share float64, sudden bool) {
	if len(records) < enough {
		return 0, 0, false
	}
	span := records[len(records)*99/100].days
	if span < logDays {
		return 0, 0, false
	}
	const periods = 256
	var sizes, ages, positives []float64
	for some := range slices.Chunk(records, len(records)/periods) {
		sizes = append(sizes, float64(len(some)))
		ages = append(ages, some[len(some)/2].days)
		positives = append(positives, rateOf(some)*float64(len(some)))
	}
	// The Poisson likelihood with the best usual rate, if a share of the positives is late by a mean number of days.
	likelihood := func(late, mean float64) (sum float64) {
		var exposure, all float64
		for i, age := range ages {
			arrived := 1 - float64(late*kernel.Exp64(-age/mean))
			sum += float64(positives[i] * kernel.Ln(arrived))
			exposure += float64(sizes[i] * arrived)
			all += positives[i]
		}
		return sum - float64(all*kernel.Ln(exposure))
	}
	best := likelihood(0, 1) + delayEvidence
	typical := 0.0
	type delay struct{ days, fit float64 }
	var tried []delay
	for mean := span / 4; mean > span/1000; mean /= 1.15 {
		for _, late := range []float64{0.99, 0.85, 0.7, 0.55} {
			one := delay{mean * kernel.Ln(late/missingLabels), likelihood(late, mean)}
			tried = append(tried, one)
			if one.fit > best {
				best, typical, days = one.fit, mean, one.days
			}
		}
	}
	for _, one := range tried { // every day of waiting makes the model staler, so the shortest of the equally good delays wins
		if one.fit > best-oneStandardError {
			days = min(days, one.days)
		}
	}
	young := slices.IndexFunc(records, func(r aged) bool { return r.days >= typical })
	days = min(days, records[len(records)/2].days) // half of the records must be left
	if young <= 0 || 4*young > len(records) {
		return 0, 0, false
	}
	rate := rateOf(records[:young])
	for from := 2 * young; from+young <= len(records); from += (young + 1) / 2 {
		if rate > fallenBelow*rateOf(records[from:from+young]) {
			return 0, 0, false
		}
	}
	if share = rate / rateOf(records[2*young:]); !(share < fallenShare) {
		return 0, 0, false
	}
	if fit, at := bestStep(sizes, positives); fit > best+stepEvidence {
		young = at * (len(records) / periods)
		share = rateOf(records[:young]) / rateOf(records[young:])
		sudden = share > changedShare
	}
	if days < 2 {
		return math.Ceil(10*days) / 10, share, sudden
	}
	return math.Round(days), share, sudden
}

// bestStep returns the Poisson likelihood of some periods with two constant rates, and the first period with the second rate.
func bestStep(sizes, positives []float64) (likelihood float64, place int) {
	fit := func(from, to int) float64 {
		var exposure, some float64
		for i := from; i < to; i++ {
			exposure += sizes[i]
			some += positives[i]
		}
		return float64(some * kernel.Ln(max(some, 1)/exposure))
	}
	var all float64
	best := math.Inf(-1)
	for at, some := range positives {
		all += some
		if at == 0 {
			continue
		}
		if both := fit(0, at) + fit(at, len(sizes)); both > best {
			best, place = both, at
		}
	}
	return best - float64(all*kernel.Ln(all)), place
}

func rateOf(records []aged) float64 {
	return float64(count(records, func(r aged) bool { return r.positive })) / float64(len(records))
}
