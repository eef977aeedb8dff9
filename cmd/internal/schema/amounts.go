package schema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// spread returns the median of a regression's labels, and all labels that differ from it, the nearest first. Those that
// equal it would hide the scale of an amount that is mostly 0.
func (l *label) spread() (median float64, others []float64) {
	all := slices.DeleteFunc(mapped(l.column, nil, number), math.IsNaN)
	slices.Sort(all)
	median = all[len(all)/2]
	others = slices.DeleteFunc(all, func(y float64) bool { return y == median })
	slices.SortFunc(others, func(a, b float64) int { return cmp.Compare(math.Abs(a-median), math.Abs(b-median)) })
	return median, others
}

// countOutliers returns how many of the last labels of spread make up most of the squared error, although they are only one
// in a thousand, or at most a tenth and set apart by a wide gap.
func countOutliers(median float64, others []float64) (count int) {
	n, all, tail := len(others), 0.0, 0.0
	for _, y := range others {
		all += float64((y - median) * (y - median))
	}
	for k := 1; k <= n/10; k++ {
		off := math.Abs(others[n-k] - median)
		if tail += float64(off * off); 2*tail > all && (off > 3*math.Abs(others[n-k-1]-median) || count == 0 && k <= n/1000) {
			count = k
		}
	}
	return count
}

// bulk returns the range of the labels without outliers and the farthest hundredth, which would decide every test alone.
func (l *label) bulk() (low, high float64) {
	median, others := l.spread()
	usual := append(others[:len(others)-max(countOutliers(median, others), len(others)/100)], median)
	return slices.Min(usual), slices.Max(usual)
}

// outlierGap is how many times farther from the median than all usual labels an outlier is that no long tail explains.
const outlierGap = 30

// checkAmounts asks about labels that spoil a regression.
func (d *Draft) checkAmounts(l *label) {
	median, others := l.spread()
	if len(others) == 0 {
		return
	}
	keep := typeFlag(l.name, typeNumeric)
	if n := countOutliers(median, others); n > 0 {
		farthest, usual := others[len(others)-1], others[len(others)-n-1]
		found := fmt.Sprintf("has outliers such as %.10g in %d of %d records, which dominate the loss, while its median is %.6g", farthest, n, l.present, median)
		if others[len(others)-2] == farthest || math.Abs(farthest-median) > outlierGap*math.Abs(usual-median) {
			d.askAbout(l.name, "%s. If they are real amounts: %s. If they are placeholders or errors: empty these cells, "+
				"or give that flag and add the values to the setting data.missing", found, keep)
		} else {
			d.warn("the label %s %s; correct or cap them unless they are real amounts", quote(l.name), found)
		}
	}
	size := float32(math.Abs(median))
	step, usual := float64(math.Nextafter32(size, math.MaxFloat32)-size), math.Abs(others[len(others)/2]-median)
	if 50*step > usual {
		d.askAbout(l.name, "varies by about %.3g around %.10g, where float32 has a precision of only %.3g. Subtract that offset, or let the labels lose their last digits: %s",
			usual, median, step, keep)
	}
}
