package dataset

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/internal/change"
)

// columnUse is how models read a column of a table. A greater one allows more comparisons.
type columnUse int

const (
	unread columnUse = iota
	// otherUse is that of lists, vectors and times, whose texts tell only whether there is a value.
	otherUse
	asCategories
	asNumbers
)

func useOf(readers []job.Data, column string) (use columnUse) {
	is := func(name string) bool { return strings.EqualFold(name, column) }
	for _, d := range readers {
		for _, f := range d.ResolvedFields() {
			switch {
			case f.Unused || !slices.ContainsFunc(f.Columns(), is):
			case f.Sequence+f.Separator+f.Key+f.Weights+f.Part+f.Until != "":
				use = max(use, otherUse)
			case f.Type == "numeric":
				use = asNumbers
			default:
				use = max(use, asCategories)
			}
		}
		for _, in := range d.Dense {
			if is(cmp.Or(in.Column, in.Name)) && in.Size > 1 {
				use = max(use, otherUse)
			} else if is(cmp.Or(in.Column, in.Name)) {
				use = asNumbers
			}
		}
		if slices.ContainsFunc(d.SideTables, func(t job.SideTable) bool { return is(t.JoinedOn()) }) {
			use = max(use, asCategories)
		}
	}
	return use
}

// columnVersions has the cells of a column in two versions of a table. Cells with the same index have the same key.
type columnVersions struct {
	was, now []string
	ids      IDs
	use      columnUse
}

// fault returns the first check of the gate that the new cells fail, and how. Both are empty if they pass.
func (c columnVersions) fault(gate job.Gate) (check, how string) {
	was, now, n := c.countValues(c.was), c.countValues(c.now), len(c.was)
	share := func(count int) string { return show.Percent(float64(count) / float64(n)) }
	if fell(now.present, was.present, n, gate.PresentDrop) {
		return job.CheckMissing, fmt.Sprintf("%s of the rows have a value, and %s had one", share(now.present), share(was.present))
	}
	if c.use == otherUse || now.present == 0 || was.present == 0 {
		return "", ""
	}
	// A failed join often gives all rows one default value.
	if now.effective() < 2 && was.effective() > gate.CardinalityRatio*now.effective() && fell(n-now.mode(), n-was.mode(), n, 0) {
		return job.CheckCardinality, fmt.Sprintf("%s of the rows have one and the same value, and at most %s had", share(now.mode()), share(was.mode()))
	}
	if c.use == asNumbers {
		return c.unitFault()
	}
	// The old values that repeat tell how many new ones should be known. A constant, such as the date of an export, tells nothing.
	repeated, known, example := 0, 0, 0
	for i := range n {
		if was.counts[c.ids.Key(c.was[i])] > 1 {
			repeated++
		}
		if key := c.ids.Key(c.now[i]); was.counts[key] > 0 {
			known++
		} else if key != 0 {
			example = i
		}
	}
	if len(was.counts) > 1 && fell(known, repeated, n, gate.KnownDrop) {
		return job.CheckUnknown, fmt.Sprintf("only %s of the rows have a value that the column had, and %s has become %s", share(known), fault.Clip(c.was[example]), fault.Clip(c.now[example]))
	}
	return "", ""
}

// unitFault is fault for the size of numbers. In a small table, quartiles may jump by chance, but the numbers then move both ways.
func (c columnVersions) unitFault() (check, how string) {
	var was, now []float32
	var rises, falls float64
	for i := range c.was {
		before, after := sizeIn(c.was[i]), sizeIn(c.now[i])
		if was, now = append(was, before), append(now, after); after > before {
			rises++
		} else if after < before {
			falls++
		}
	}
	n := float64(len(was))
	before, had := change.Quartiles(was, 0)
	after, has := change.Quartiles(now, 0)
	if had && has && change.Jumped(after, before) && change.Differ(rises/n, n, falls/n, n) {
		const how = "it may have another unit, because its typical size is %.4g to %.4g, and was %.4g to %.4g"
		return job.CheckUnknown, fmt.Sprintf(how, after[0], after[1], before[0], before[1])
	}
	return "", ""
}

// sizeIn returns the absolute value of the number in a cell, or 0 if it has none.
func sizeIn(cell string) float32 {
	x, err := decimal.Parse(strings.TrimSpace(cell), 64)
	if err != nil || math.IsNaN(x) {
		return 0
	}
	return float32(min(math.Abs(x), math.MaxFloat32))
}

// valueCounts has the number of cells with any value, and with each.
type valueCounts struct {
	present int
	counts  map[uint64]int
}

func (c columnVersions) countValues(cells []string) valueCounts {
	v := valueCounts{counts: map[uint64]int{}}
	for _, cell := range cells {
		if key := c.ids.Key(cell); key != 0 && cell != "[]" && !(c.use == asNumbers && strings.EqualFold(cell, "NaN")) {
			v.present++
			v.counts[key]++
		}
	}
	return v
}

// mode is the count of the most frequent value.
func (v valueCounts) mode() int { return slices.Max(slices.Collect(maps.Values(v.counts))) }

// effective is the number of equally frequent values at which two cells would be equal as often as they are.
func (v valueCounts) effective() float64 {
	pairs := 0
	for _, count := range v.counts {
		pairs += count * count
	}
	return float64(v.present*v.present) / float64(pairs)
}
