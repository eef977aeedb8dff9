package gate

import (
	"cmp"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// A model may be left guessing by a lost column, by new ids, or by a day on which other causes are at work. That looks like scrambled
// labels. The records themselves tell the two apart: scrambled labels depend on no field.

// withInputsOf leaves out the files in which the model had a field that it mostly lacks in m. The checks of missing and unknown
// values judge that change.
func (c checks) withInputsOf(m *measured, h history) history {
	usual, _ := h.usualAUC()
	h.modelAUC = cmp.Or(h.modelAUC, usual)
	h.files = slices.DeleteFunc(slices.Clone(h.files), func(f report.FileStats) bool {
		return mostlyMore(m.Missing, f.Missing) || c.Accepts() && mostlyMore(m.Unknown, f.Unknown)
	})
	return h
}

// mostlyMore reports whether the share of some field has risen by over half of the records.
func mostlyMore(now, was map[string]float64) bool {
	for field, share := range was {
		if now[field] > share+0.5 {
			return true
		}
	}
	return false
}

// setDependent tests each task's labels against each field.
func (m *measured) setDependent(raw []*dataset.Batch, d job.Data) {
	m.dependent = map[string]bool{}
	fields := slices.DeleteFunc(slices.Clone(d.ResolvedFields()), job.Field.Crossed)
	bound := math.Sqrt(dependentSigmas*dependentSigmas + float64(2*kernel.Ln(float64(len(fields)))))
	tasks := d.Tasks
	if len(tasks) == 0 {
		tasks = []job.Task{{}}
	}
	for k, task := range tasks {
		var labels []float32
		for _, b := range raw {
			for all := range slices.Chunk(b.Truth(0, b.N), len(tasks)) {
				labels = append(labels, all[k])
			}
		}
		for f := 0; f < len(fields) && !m.dependent[task.Name]; f++ {
			m.dependent[task.Name] = dependence(groupsOf(raw, f), labels) > bound
		}
	}
}

// numberGroups is how many groups of equal size the numbers of a field are put into.
const numberGroups = 4

// groupsOf numbers the records of a sample by their first value of a field. No number exceeds that of the records.
func groupsOf(raw []*dataset.Batch, field int) (groups []int) {
	var keys []uint64
	var numbers []float32
	for _, b := range raw {
		for r := range b.N {
			at := b.Offsets[r*b.Fields+field]
			keys = append(keys, uint64(b.Keys[at]))
			numbers = append(numbers, b.Weights[at])
		}
	}
	sorted := slices.Sorted(slices.Values(numbers))
	known := map[[2]uint64]int{}
	for r, key := range keys {
		rank, _ := slices.BinarySearch(sorted, numbers[r])
		value := [2]uint64{key, uint64(rank * numberGroups / len(sorted))}
		if _, found := known[value]; !found {
			known[value] = len(known)
		}
		groups = append(groups, known[value])
	}
	return groups
}

// dependence returns by how many standard errors the records of a group have more similar labels than chance gives. It is Pearson's
// chi-squared test without the term that each record adds by itself, so it holds for rare ids too. A label of NaN is missing.
func dependence(groups []int, labels []float32) float64 {
	var n, sum float64
	for _, y := range labels {
		if y == y {
			n++
			sum += float64(y)
		}
	}
	tallies := make([]struct{ records, high float64 }, len(groups))
	var high float64
	for r, y := range labels {
		if y == y {
			above := float64(indicator(float64(y) > sum/n))
			tallies[groups[r]].records++
			tallies[groups[r]].high += above
			high += above
		}
	}
	rate := high / n
	variance := float64(rate * (1 - rate))
	// Two rare labels in one small group would outweigh all others, so a group counts as if it expected at least one.
	var excess, freedom float64
	for _, t := range tallies {
		off := t.high - float64(rate*t.records)
		own := float64(t.high*(1-rate)*(1-rate)) + float64((t.records-t.high)*rate*rate)
		scale := max(1, t.records*variance)
		excess += (float64(off*off) - own) / scale
		freedom += t.records * (t.records - 1) * variance * variance / (scale * scale)
	}
	if !(freedom >= 1) {
		return 0
	}
	// Wilson and Hilferty's approximation turns the skewed distribution into a normal one.
	spread := 2 / (9 * freedom)
	return (kernel.Exp64(kernel.Ln(max(1e-9, 1+excess/freedom))/3) - 1 + spread) / math.Sqrt(spread)
}
