package dataset

import "github.com/fathom-train/fathom/proto/job"

// rareSample is of how many values of a field the occurrences are counted. The default of min_count and the sizes of sketches follow from them, so
// the sample is the same whether or not workers share the first pass.
const rareSample = 1 << 10

// classes estimates how many values there are of each job.CountClass.
func (c *keyCounts) classes() []int64 {
	values := make([]int64, job.CountClasses)
	for _, times := range c.times {
		if times > 0 {
			values[job.CountClass(times)] += 1 << c.level
		}
	}
	return values
}
