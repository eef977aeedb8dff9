package gate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/kernel"
	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// count opens the test files of d, and fills in what is measured on all of their records. The first pass has counted everything
// but classes and numeric labels, whose statistics depend on what is fitted and on the recent files.
func count(ctx context.Context, known dataset.Inventory, d job.Data, h history, to *report.FileStats) (*dataset.Set, error) {
	var tasks []labelCounts
	for _, t := range d.Tasks {
		tasks = append(tasks, newLabelCounts(t, h))
	}
	var visit func(*dataset.Batch)
	if slices.ContainsFunc(d.Tasks, func(t job.Task) bool { return t.Type == models.Regression || t.Type == models.Multiclass }) {
		var mu sync.Mutex
		visit = func(b *dataset.Batch) {
			mu.Lock()
			defer mu.Unlock()
			for k := range tasks {
				tasks[k].add(b, k)
			}
		}
	}
	data, c, err := known.Count(ctx, d, unlogged, visit)
	if err != nil {
		return nil, err
	}
	for k := 0; k < len(tasks) && visit == nil; k++ {
		tasks[k].labels = int64(c.Tasks[k].Labels.Records)
		tasks[k].totals.add([]sums{ofLabels: sumsOf(c.Tasks[k].Labels), ofPositives: sumsOf(c.Tasks[k].Positives)})
	}
	setCounts(to, d, c, tasks)
	return data, nil
}

func sumsOf(t dataset.Tally) sums { return sums{0: t.Weight, 3: t.Squares} }

func setCounts(to *report.FileStats, d job.Data, c *dataset.Counts, tasks []labelCounts) {
	all, positives := sumsOf(c.All), sumsOf(c.Positives)
	if len(tasks) > 0 {
		positives = tasks[0].at(ofPositives)
	}
	to.Records, to.Weight, to.Size, to.Duplicates = int64(c.All.Records), all.weight(), all.size(), c.Duplicates
	to.Digest, to.DigestVersion = fmt.Sprintf("%016x", c.Digest), digestVersion
	if to.Files > 1 {
		to.FileRecords = [2]int64{c.Smallest, c.Largest}
	}
	rate := positives.shareOf(all)
	to.LabelRate, to.LabelRateSize, to.Missing = rate.Mean, rate.Size, map[string]float64{}
	for _, f := range d.ResolvedFields() {
		to.Missing[f.Name] = 0 // a cross always has a value
	}
	for name, missing := range c.Missing {
		to.Missing[name] = sumsOf(missing).shareOf(all).Mean
	}
	for _, t := range tasks {
		to.Tasks, to.Missing[t.Name] = append(to.Tasks, t.report()), 1-t.at(ofLabels).shareOf(all).Mean
	}
}

// digestVersion is that of dataset.Counts. Digests without a version are of the records after their transforms.
const digestVersion = 2

// matchOldDigest gives the test file of d a digest without a version, if a recent file has that one. This takes a pass over
// the file, so it is tried only if the two are alike in their records and labels.
func matchOldDigest(ctx context.Context, d job.Data, recent []report.FileStats, of *report.FileStats) error {
	alike := slices.DeleteFunc(slices.Clone(recent), func(f report.FileStats) bool {
		f.Digest = of.Digest
		return f.DigestVersion != 0 || f.Records != of.Records || !sameRecords(f, *of)
	})
	if len(alike) == 0 {
		return nil
	}
	var sum atomic.Uint64
	data, err := dataset.VisitTest(ctx, d, unlogged, func(b *dataset.Batch) {
		for r := range b.N {
			if b.Weight(r) > 0 {
				sum.Add(oldHash(b, r, len(d.Tasks)))
			}
		}
	})
	if err != nil {
		return err
	}
	if old := fmt.Sprintf("%016x", sum.Load()); slices.ContainsFunc(alike, func(f report.FileStats) bool { return f.Digest == old }) {
		of.Digest, of.DigestVersion = old, 0
	}
	return data.Close()
}

func oldHash(b *dataset.Batch, r, tasks int) uint64 {
	hash := uint64(indicator(b.Labels[r] == 1))
	for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
		hash = random.Word(hash^uint64(b.Keys[i]), uint64(math.Float32bits(b.Weights[i])))
	}
	for _, x := range slices.Concat(b.Truth(r, r+1)[:tasks], b.DenseOf(r, r+1)) {
		hash = random.Word(hash, uint64(math.Float32bits(x)))
	}
	return hash
}

// labelCounts are the counts of one task's labels.
type labelCounts struct {
	job.Task
	labels      int64
	least, most float64
	// Numbers below low or above high are far outside those of the recent files.
	low, high float64
	totals
}

// The sums of a task. Those of its classes come last.
const (
	ofLabels = iota
	ofPositives
	ofZeros
	ofNegatives
	ofOutliers
	ofAbsolute
	ofLogarithms
	ofClasses
)

func newLabelCounts(t job.Task, h history) labelCounts {
	c := labelCounts{Task: t, least: math.Inf(1), most: math.Inf(-1), low: math.Inf(-1), high: math.Inf(1), totals: make(totals, ofClasses+len(t.Classes))}
	if least, most := rangeOf(h.numbers(t.Name)); least < most {
		c.low, c.high = least-(most-least), most+(most-least)
	}
	return c
}

// add counts the labels of the k-th task.
func (c *labelCounts) add(b *dataset.Batch, k int) {
	s := make([]sums, len(c.totals))
	for r := range b.N {
		label, w := b.Truth(r, r+1)[k], float64(b.Weight(r))
		if label != label || w == 0 {
			continue
		}
		c.labels++
		s[ofLabels].add(w, float64(label)-float64(c.Mean)) // centered, or the squares of large labels would lose their spread
		s[ofPositives].count(float64(w * float64(c.Binarized(label))))
		switch c.Type {
		case models.Multiclass:
			s[ofClasses+int(label)].count(w)
		case models.Regression:
			c.addNumber(s, w, float64(label))
		}
	}
	c.totals.add(s)
}

func (c *labelCounts) addNumber(s []sums, w, y float64) {
	c.least, c.most = min(c.least, y), max(c.most, y)
	if s[ofAbsolute].add(w, math.Abs(y)); y == 0 {
		s[ofZeros].count(w)
	} else {
		s[ofLogarithms].add(w, kernel.Ln(math.Abs(y)))
	}
	if y < 0 {
		s[ofNegatives].count(w)
	}
	if y < c.low || y > c.high {
		s[ofOutliers].count(w)
	}
}

func (c *labelCounts) report() report.TaskStats {
	share := func(of int) report.Estimate { return c.at(of).shareOf(c.at(ofLabels)) }
	t := report.TaskStats{Task: c.Name, Labels: c.labels, LabelRate: share(ofPositives).Mean, LabelRateSize: share(ofPositives).Size}
	switch {
	case c.labels == 0:
	case c.Type == models.Multiclass:
		t.Classes = map[string]report.Estimate{}
		for k, class := range c.Classes {
			t.Classes[class] = share(ofClasses + k)
		}
	case c.Type == models.Regression:
		t.Numbers = &report.NumberStats{Estimate: c.at(ofLabels).mean(), Min: c.least, Max: c.most, MeanAbsolute: c.at(ofAbsolute).mean().Mean,
			Logarithm: c.at(ofLogarithms).mean(), Zeros: share(ofZeros), Negatives: share(ofNegatives), Outliers: share(ofOutliers)}
		t.Numbers.Mean += float64(c.Mean)
	}
	return t
}
