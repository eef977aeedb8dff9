package gate

import (
	"math"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/report"
)

// The check of the number of records. Files may bring a whole day, several days, or a day piece by piece.

const daySeconds = 24 * 60 * 60

// amount is a number of records with the sum of their weights.
type amount struct{ records, weight float64 }

func amountOf(f report.FileStats) amount { return amount{float64(f.Records), weight(f)} }

func (a amount) plus(b amount) amount { return amount{a.records + b.records, a.weight + b.weight} }

func (a amount) per(n float64) amount { return amount{a.records / n, a.weight / n} }

func spanOf(f report.FileStats) timespan.Span { return timespan.Span{Oldest: f.Oldest, Newest: f.Time} }

// bounds returns the least and the most of some amounts, of which there is one at least.
func bounds(all []amount) (least, most amount) {
	least, most = all[0], all[0]
	for _, a := range all {
		least = amount{min(least.records, a.records), min(least.weight, a.weight)}
		most = amount{max(most.records, a.records), max(most.weight, a.weight)}
	}
	return least, most
}

// usual reports whether an amount is near the range of some others. It is false without any.
func (c checks) usual(a amount, recent []amount) bool {
	if len(recent) == 0 {
		return false
	}
	least, most := bounds(recent)
	// Sampling and merging change the number of records and keep their weight. Scaling the weights does the opposite.
	if a.weight*c.RecordsRatio >= least.weight && a.weight <= most.weight*c.RecordsRatio {
		return true
	}
	n, lo, hi := a.records, least.records, most.records
	few := n*c.RecordsRatio < lo && lo-n > sigmas*math.Sqrt(lo+n)
	many := n > hi*c.RecordsRatio && n-hi > sigmas*math.Sqrt(hi+n)
	return !few && !many
}

// usualAmounts is the reference for a period.
type usualAmounts struct {
	// periods are as they came, days has the pieces of each earlier day together, and files the smallest and the largest files.
	periods, days, files []amount
	// earlier is what has come of the period's own day.
	earlier amount
	// piecewise says that days come in pieces, and undated that some periods have no times.
	piecewise, undated bool
}

func (h history) amounts(own timespan.Span) (all usualAmounts) {
	pieces := 0
	var last timespan.Span
	for _, f := range h.files {
		continues := last.SameDay(spanOf(f))
		last = spanOf(f)
		if continues {
			pieces++
		}
		switch {
		case own.SameDay(last):
			all.earlier = all.earlier.plus(amountOf(f))
		case f.First || f.Records == 0:
		case continues && len(all.days) > 0:
			all.days[len(all.days)-1] = all.days[len(all.days)-1].plus(amountOf(f))
		default:
			all.days = append(all.days, amountOf(f))
		}
	}
	all.piecewise = pieces >= piecesLeast
	for _, f := range h.files {
		if f.First || f.Records == 0 || f.Rest && !all.piecewise {
			continue
		}
		all.undated = all.undated || f.Time == 0
		all.periods = append(all.periods, amountOf(f))
		if f.Files == 0 {
			all.files = append(all.files, amountOf(f))
		}
		for _, records := range f.FileRecords {
			if records > 0 {
				all.files = append(all.files, amountOf(f).per(float64(f.Records)/float64(records)))
			}
		}
	}
	return all
}

// records checks the number of records, and sets m.Rest and m.few.
func (c checks) records(m *measured, h history) {
	own, recent := amountOf(m.FileStats), h.amounts(spanOf(m.FileStats))
	if len(recent.periods) == 0 || c.usual(own, recent.periods) {
		return
	}
	days := max(1, math.Round(float64(spanOf(m.FileStats).Seconds())/daySeconds))
	least, most := bounds(recent.periods)
	if own.records > most.records && c.usual(own.per(days), recent.days) {
		return
	}
	if recent.earlier.records > 0 && !recent.piecewise && c.usual(own.plus(recent.earlier), recent.days) {
		m.Rest = true
		return
	}
	// Where a period need not be a whole day, only its files can be compared.
	if c.usual(own.per(float64(max(1, m.Files))), recent.files) && (recent.piecewise || recent.undated || m.Time == 0 || m.short != nil && m.short()) {
		return
	}
	m.few = own.records < least.records
	c.fail(report.GateFailure{Check: job.CheckRecords, File: m.Name}, "it has %s %s, and recent days had %s",
		show.Grouped(m.Records), c.unit(), span(whole(least.records), whole(most.records)))
}
