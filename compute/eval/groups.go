package eval

import (
	"iter"

	"github.com/fathom-train/fathom/compute/kernel"
)

const (
	// NDCGDepth is how many of the best samples of a group its NDCG looks at.
	NDCGDepth = 10
	// GradeMax is the highest label that the NDCG takes for a grade, whose gain is 2^grade - 1.
	GradeMax = 30
	// noGrade stands for any other label.
	noGrade = GradeMax + 1
)

// gradeOf returns the grade that a label is, or noGrade.
func gradeOf(label float32) uint8 {
	if label >= 0 && label <= GradeMax && label == float32(int(label)) {
		return uint8(label)
	}
	return noGrade
}

func gainOf(grade int) float64 { return float64(int64(1)<<grade - 1) }

// discounts has, for each n, the sum of the discounts of the first n places.
var discounts = func() (sums [NDCGDepth + 1]float64) {
	for place := range NDCGDepth {
		sums[place+1] = sums[place] + kernel.Ln(2)/kernel.Ln(float64(place+2))
	}
	return sums
}()

// discounted returns the gain of n samples that follow so many others, if each has the mean gain.
func discounted(gain float64, before, n int) float64 {
	return float64(gain * (discounts[min(before+n, NDCGDepth)] - discounts[min(before, NDCGDepth)]))
}

// list measures one group, whose members come by ascending score.
type list struct {
	area
	size   int
	grades [noGrade + 1]int
	// ties is a ring with the latest runs of equal scores, of which there were so many in all.
	ties [NDCGDepth]tie
	runs int
}

// tie is the members of a group that have one score. They share their gains, as in a random order.
type tie struct {
	size int
	gain float64
}

func (l *list) add(m member) {
	if l.size == 0 || m.pair.scoreBits() != l.score {
		l.runs++
		l.ties[l.runs%NDCGDepth] = tie{}
	}
	latest := &l.ties[l.runs%NDCGDepth]
	latest.size++
	latest.gain += gainOf(int(m.grade))
	l.size++
	l.grades[m.grade]++
	l.area.add(m.pair)
}

func (l *list) weight() float64 { return l.positives + l.negatives }

// hasAUC reports whether the group has both labels.
func (l *list) hasAUC() bool { return l.positives > 0 && l.negatives > 0 }

// ndcg returns the NDCG of the group, and its weight in a mean: that of its average member, or 0 if all have the same grade.
func (l *list) ndcg() (ndcg, weight float64) {
	var best, got float64
	for grade, before := GradeMax, 0; grade >= 0; grade-- {
		if l.grades[grade] == l.size {
			return 0, 0
		}
		best += discounted(gainOf(grade), before, l.grades[grade])
		before += l.grades[grade]
	}
	if best == 0 {
		return 0, 0
	}
	for run, before := l.runs, 0; run > 0 && before < NDCGDepth; run-- {
		t := l.ties[run%NDCGDepth]
		got += discounted(t.gain/float64(t.size), before, t.size)
		before += t.size
	}
	return got / best, l.weight() / float64(l.size)
}

// measureGroups fills in the metrics within groups, from sorted members. The sums are made in the order of the groups.
func (r *Result) measureGroups(all iter.Seq[member]) {
	var (
		aucs, aucWeight, ndcgs, ndcgWeight float64
		ungraded                           bool
		group                              uint64
		l                                  list
	)
	endGroup := func() {
		if l.hasAUC() {
			aucs += float64(l.weight() * l.auc())
			aucWeight += l.weight()
			r.GroupedSamples += uint64(l.size)
		}
		ndcg, weight := l.ndcg()
		ndcgs += float64(weight * ndcg)
		ndcgWeight += weight
		ungraded = ungraded || l.grades[noGrade] > 0
		l = list{}
	}
	for m := range all {
		if m.group != group {
			endGroup()
		}
		group = m.group
		l.add(m)
	}
	endGroup()
	if aucWeight > 0 {
		r.GAUC = aucs / aucWeight
	}
	if ndcgWeight > 0 && !ungraded {
		r.Values = map[string]float64{NDCG: ndcgs / ndcgWeight}
	}
}
