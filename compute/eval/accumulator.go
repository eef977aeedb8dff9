// Package eval measures the quality of a model's scores: the exact AUC, that
// within groups of samples, and the mean log loss of any number of samples,
// evaluated in blocks by any number of workers.
//
// An Accumulator holds one block: the multiset of (score, label, weight), 8 bytes
// each, and the sum of their log losses. Blocks travel as bytes (Append, Parse)
// and are combined by Merge in block order, so the result has the same bits
// whoever evaluated which block. A block delivered twice must be dropped by the
// caller before Merge. A Collector does both, in bounded memory.
//
// Every metric is a weighted mean, so the scale of the weights does not matter.
// The losses are float64 sums in sample order, and the AUC in the order of the scores.
package eval

import (
	"cmp"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// clamp keeps log loss finite: probabilities are moved into [clamp, 1-clamp].
const clamp = 1e-7

// one is the bit pattern of float32(1); the patterns of [0, 1] are 0..one in
// the order of the values.
const one = 0x3f800000

// Accumulator collects the scores of one block. The zero value is empty and
// ready; it is used by one goroutine at a time.
type Accumulator struct {
	// pairs are in any order until sort is called; those of samples with a group are in grouped instead.
	pairs   []pair
	grouped []member
	sorted  bool
	invalid uint64
	lossSum float64
	parts   []*Accumulator
	sums    []float64
}

// pair has the bits of a score, a label and a weight, in the order in which they are sorted.
type pair uint64

func (p pair) scoreBits() uint32 { return uint32(p >> 33) }
func (p pair) score() float64    { return float64(math.Float32frombits(p.scoreBits())) }
func (p pair) label() int        { return int(p >> 32 & 1) }
func (p pair) weighted() bool    { return uint32(p) != one }
func (p pair) weight() float64   { return float64(math.Float32frombits(uint32(p))) }

// member is the pair of a sample that belongs to a group.
type member struct {
	group uint64
	pair  pair
	grade uint8
}

// before orders members by group, then as pairs.
func (m member) before(o member) int {
	return cmp.Or(cmp.Compare(m.group, o.group), cmp.Compare(m.pair, o.pair), cmp.Compare(m.grade, o.grade))
}

// Add takes the probabilities, the labels (1 is positive, 0 negative) and the
// groups of more samples; groups is empty when they have none. A score outside
// [0, 1] or not a number is counted as invalid and taken as 1/2.
func (a *Accumulator) Add(scores, labels []float32, groups []uint64) {
	if len(scores) != len(labels) || len(groups) != 0 && len(groups) != len(scores) {
		panic(fmt.Sprintf("compute/eval: BUG: %d scores, %d labels and %d groups", len(scores), len(labels), len(groups)))
	}
	for i, s := range scores {
		a.AddWeighted(s, labels[i], 1, groups[min(i, len(groups)):])
	}
}

// AddWeighted is Add for one sample with a finite weight. Its group is the first of groups, if there is any. A sample of
// weight 0 is left out.
func (a *Accumulator) AddWeighted(score, label, weight float32, groups []uint64) {
	var grade float32
	if label > 0.5 {
		grade = 1
	}
	a.AddGraded(score, label, grade, weight, groups)
}

// AddGraded is AddWeighted with the label that the NDCG takes. There is no NDCG unless all of these are whole numbers from 0 to
// GradeMax.
func (a *Accumulator) AddGraded(score, label, grade, weight float32, groups []uint64) {
	if weight == 0 {
		return
	}
	if a.sorted = false; !(score >= 0 && score <= 1) {
		a.invalid++
		score = 0.5
	}
	p, ofLabel := pair(math.Float32bits(score))<<33|pair(math.Float32bits(weight)), 1-float64(score) // the shift drops the sign of -0
	if label > 0.5 {
		p, ofLabel = p|1<<32, float64(score)
	}
	if len(groups) > 0 {
		a.grouped = append(a.grouped, member{groups[0], p, gradeOf(grade)})
	} else {
		a.pairs = append(a.pairs, p)
	}
	a.lossSum -= float64(float64(weight) * kernel.Ln(min(max(ofLabel, clamp), 1-clamp)))
}

// Samples returns the number of samples added, to the largest part if there are parts.
func (a *Accumulator) Samples() int {
	n := len(a.pairs) + len(a.grouped)
	for _, part := range a.parts {
		n = max(n, part.Samples())
	}
	return n
}

// Reset makes the accumulator empty and keeps its memory.
func (a *Accumulator) Reset() {
	*a = Accumulator{pairs: a.pairs[:0], grouped: a.grouped[:0]}
}

// sort orders the pairs by score, negatives before positives of the same score;
// of samples with groups by these first.
func (a *Accumulator) sort() {
	if !a.sorted {
		sortPairs(a.pairs)
		sortMembers(a.grouped)
		a.sorted = true
	}
}
