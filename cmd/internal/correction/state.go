package correction

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

const (
	// The weights are fitted to the newest fitLabels labels, or to as many as have classEnough of each class, up to fitLabelsMax.
	fitLabels, fitLabelsMax = 20_000, 200_000
	classEnough             = 200
	// Nothing is corrected unless classMin of these labels are positive, and as many negative.
	classMin = 20
	// shiftMax bounds the shift of a logit.
	shiftMax = 10
)

// fitPoint returns how many of n labels the fit knows. It grows in steps of 3 to 6 %, and of at most 1,024.
func fitPoint(n int) int {
	step := min(max(1<<bits.Len(uint(n))/32, 16), 1024)
	return n - n%step
}

// Summary describes the correction on the newest labels.
type Summary struct {
	// Labels is how many are in use. Fitted is how many of them the other numbers are of, and Positives how many of those are 1.
	Labels, Fitted, Positives int
	// Damaged is how many more labels there are, from which the correction does not learn.
	Damaged int
	// The log losses. A corrected score has the effects that were known at its time, and the present weights.
	Frozen, Corrected float64
	// Withheld is the shift of the logit that the newest labels ask for, but that missing labels could explain.
	Withheld float64
}

// Learns reports whether there are enough labels of both classes.
func (s Summary) Learns() bool { return min(s.Positives, s.Fitted-s.Positives) >= classMin }

// state is all that a score needs.
type state struct {
	filter
	Summary
	screen screen
	// weights has those of the parts of each key's effect. It is nil if nothing is corrected.
	weights []float32
}

// build returns the state of labels with different ids, which are in the order of compare.
func build(all []*Label) *state {
	s := new(state)
	s.reserve()
	labels := s.screen.sound(all)
	s.Damaged = len(all) - len(labels)
	known := labels[:fitPoint(len(labels))]
	if len(known) > 0 {
		s.fit(known)
	}
	for _, l := range labels[len(known):] {
		s.add(l)
	}
	return s
}

// add takes in a label after the fit.
func (s *state) add(l *Label) {
	s.learn(l, s.Withheld)
	s.Labels++
}

// fit runs the filter over the labels, and fits the weights to the newest of them.
func (s *state) fit(labels []*Label) {
	offsets := offsetsOf(labels)
	newest := s.choose(labels)
	s.Labels, s.Withheld = len(labels), offsets[len(labels)-1]
	var r regression
	for range parts * len(labels[0].Keys) {
		r.columns = append(r.columns, make([]float32, len(newest)))
	}
	var frozen []float32
	learned := 0
	for row, i := range newest {
		l := labels[i]
		for ; labels[learned].known() < l.At; learned++ { // a record must see only the labels that its request could see
			s.learn(labels[learned], offsets[learned])
		}
		for k, key := range l.Keys {
			e := s.find(key)
			for p, left := range fading(l.At/1e6 - e.at) {
				r.columns[k*parts+p][row] = e.mean[p] * left
			}
		}
		frozen = append(frozen, float32(logit(l.probability())))
		r.logits = append(r.logits, frozen[row]+float32(offsets[i]))
		r.truths = append(r.truths, float32(l.truth()))
	}
	for ; learned < len(labels); learned++ {
		s.learn(labels[learned], offsets[learned])
	}
	s.Frozen = logLoss(frozen, r.truths) / float64(s.Fitted)
	s.Corrected = s.Frozen
	if s.Learns() {
		s.weights = r.fit()
		s.Corrected = logLoss(r.shifted(frozen, s.weights), r.truths) / float64(s.Fitted)
	}
}

// choose returns the places of the labels for the fit, in the order in which their records were scored.
func (s *state) choose(labels []*Label) (places []int) {
	for i, l := range slices.Backward(labels) {
		if s.Fitted == fitLabelsMax || s.Fitted >= fitLabels && min(s.Positives, s.Fitted-s.Positives) >= classEnough {
			break
		}
		places = append(places, i)
		s.Fitted++
		s.Positives += int(l.truth())
	}
	slices.Reverse(places)
	slices.SortFunc(places, func(a, b int) int { return cmp.Or(cmp.Compare(labels[a].At, labels[b].At), a-b) })
	return places
}

// shifts sets those of some records, which are 0 so far.
func (s *state) shifts(dst []float32, keys []shard.Key, times []int64) {
	width := len(s.weights) / parts
	var found [128]*effect
	for k := range width {
		weights := (*[parts]float32)(s.weights[k*parts:])
		for first := 0; first < len(times); first += len(found) {
			some := times[first:min(first+len(found), len(times))]
			for r := range some { // a loop of its own lets the processor wait for many effects at once
				found[r] = s.find(keys[(first+r)*width+k])
			}
			for r, at := range some {
				dst[first+r] += found[r].weighed(weights, at/1e6)
			}
		}
	}
	for r, shift := range dst {
		dst[r] = min(max(shift, -shiftMax), shiftMax)
	}
}
