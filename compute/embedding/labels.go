package embedding

import (
	"fmt"

	"github.com/fathom-train/fathom/shard"
)

// Labels describes labels other than 0 and 1, for target statistics. A counter has only negatives and positives. So a number
// counts as partly positive, which makes the rate of a value its mean label, and classes have several counters.
type Labels struct {
	// Mean and Deviation are those of a number.
	Mean, Deviation float32
	// Classes each get a counter, unless they are more than Counters. Each of these then counts a random half of them.
	Classes  []string
	Counters int
}

// labelRange is how many standard deviations from the mean a number counts as wholly positive or negative.
const labelRange = 3

// outcome turns a label into the share of a record that is positive. The zero value is for the labels 0 and 1.
type outcome struct {
	// suffix ends the name of the counter. It follows from the names of the classes, so that a warm start may reorder them.
	suffix          string
	mean, deviation float32
	byClass         []float32
}

// outcomes has one for each counter of a statistic.
func (l *Labels) outcomes(kind string) (all []outcome) {
	switch {
	case l == nil:
		return []outcome{{}}
	case len(l.Classes) == 0:
		return []outcome{{mean: l.Mean, deviation: l.Deviation}}
	case kind == Count:
		return []outcome{{byClass: make([]float32, len(l.Classes))}}
	}
	for i := range min(len(l.Classes), l.Counters) {
		o := outcome{suffix: fmt.Sprint(".half", i), byClass: make([]float32, len(l.Classes))}
		if len(l.Classes) <= l.Counters {
			o.suffix, o.byClass[i] = fmt.Sprintf(".%08x", uint32(shard.NewHasher(l.Classes[i]))), 1
		} else {
			for c, name := range l.Classes {
				o.byClass[c] = float32(shard.NewHasher(name) >> i & 1)
			}
		}
		all = append(all, o)
	}
	return all
}

func (o *outcome) positive(label float32) float32 {
	switch {
	case o.byClass != nil:
		return o.byClass[int(label)]
	case o.deviation != 0:
		return min(max(0.5+(label-o.mean)/(2*labelRange*o.deviation), 0), 1)
	}
	return label
}
