package schema

import (
	"math"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
)

const (
	// rareBands is how many bands of frequency are tested. Band b has the values with up to 2<<b records in the sample.
	rareBands = 6
	// A band needs so many pairs of records to show that its values carry no signal, and signalSigmas show that they do.
	rarePairs, signalSigmas = 5000, 3
)

// covariance sums the products of the labels' deviations, over the pairs of records that share a value.
type covariance struct{ products, variance, pairs float64 }

func (c *covariance) add(more covariance) {
	c.products += more.products
	c.variance += more.variance
	c.pairs += more.pairs
}

func (c covariance) exceeds(sigmas float64) bool { return c.products > sigmas*math.Sqrt(c.variance) }

func bandOf(records int) int { return max(0, bits.Len(uint(records-1))-1) }

// covariances returns those of a target in each band of a field's values.
func covariances(values coded, sizes []int, t *target) (bands [rareBands]covariance) {
	sums, squares := make([]float64, values.values), make([]float64, values.values)
	var totals, records [rareBands + 1]float64
	for i, code := range values.codes {
		band := min(bandOf(sizes[code]), rareBands)
		totals[band] += float64(t.y[i])
		records[band]++
	}
	for i, code := range values.codes {
		band := min(bandOf(sizes[code]), rareBands)
		deviation := float64(t.y[i]) - totals[band]/records[band] // the common row learns that rare values differ from others
		sums[code] += deviation
		squares[code] += float64(deviation * deviation)
	}
	for code, n := range sizes {
		if band := bandOf(n); band < rareBands {
			products := float64((float64(sums[code]*sums[code]) - squares[code]) / 2)
			bands[band].add(covariance{products, float64(products * products), float64(n * (n - 1) / 2)})
		}
	}
	return bands
}

// proposeMinCount spares a large table the rows of its rare values, if records that share such a value have unrelated labels.
func (d *Draft) proposeMinCount(s *sample) {
	if s.records < enoughRecords || len(s.targets) != 1 || s.clock != nil { // in a log, every new id begins as a rare one
		return
	}
	fields := slices.DeleteFunc(slices.Clone(d.fields), func(f field) bool {
		return f.left || f.of == nil || f.Type == typeNumeric || f.Statistic != ""
	})
	if slices.ContainsFunc(fields, field.several) {
		return
	}
	sizes, bands := make([][]int, len(fields)), make([][rareBands]covariance, len(fields))
	each(len(fields), func(i int) {
		values := s.categories(fields[i])
		sizes[i] = values.sizes()
		bands[i] = covariances(values, sizes[i], s.targets[0])
	})
	var pooled [rareBands]covariance
	var saved [rareBands]int
	silent := rareBands // how many bands have no signal
	for i := range fields {
		var records [rareBands]int
		for _, n := range sizes[i] {
			for band := bandOf(n); band < rareBands; band++ {
				records[band] += n
				saved[band]++
			}
		}
		for band, c := range bands[i] {
			pooled[band].add(c)
			// The test misses values that matter only in pairs, so no field may lose nearly all its rows.
			if c.exceeds(signalSigmas+1) || 10*records[band] > 9*len(s.rows) {
				silent = min(silent, band)
			}
		}
	}
	for band, c := range pooled {
		if c.pairs < rarePairs || c.exceeds(signalSigmas) {
			silent = min(silent, band)
		}
	}
	if silent > 0 {
		d.minCount = job.MinCountForSilent(s.records<<silent/int64(len(s.rows)), saved[silent-1])
	}
}
