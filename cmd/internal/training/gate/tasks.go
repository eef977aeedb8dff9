package gate

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// In a job with tasks, the checks of the labels and of the models run once for each task. A mean over the tasks could hide that
// one of them is broken.

// numberCounts counts what the records of a file have of labels and dense inputs.
type numberCounts struct {
	data                       job.Data
	labelled, positives, zeros []int64
}

func newNumberCounts(d job.Data) numberCounts {
	return numberCounts{d, make([]int64, len(d.Tasks)), make([]int64, len(d.Tasks)), make([]int64, len(d.Dense))}
}

// add counts a record, and returns its hash with its numbers mixed in.
func (c *numberCounts) add(b *dataset.Batch, r int, hash uint64) uint64 {
	for k, y := range b.Truth(r, r+1)[:len(c.labelled)] {
		if hash = random.Word(hash, uint64(math.Float32bits(y))); y == y {
			c.labelled[k]++
			c.positives[k] += int64(c.data.Tasks[k].Binarized(y))
		}
	}
	dense := b.DenseOf(r, r+1)
	for _, x := range dense {
		hash = random.Word(hash, uint64(math.Float32bits(x)))
	}
	for k, in := range c.data.Dense {
		if !slices.ContainsFunc(dense[:in.Size], func(x float32) bool { return x != 0 }) { // as a missing one is
			c.zeros[k]++
		}
		dense = dense[in.Size:]
	}
	return hash
}

func (c *numberCounts) report(to *report.FileStats) {
	for k, t := range c.data.Tasks {
		to.Tasks = append(to.Tasks, report.TaskStats{Task: t.Name, Labels: c.labelled[k], LabelRate: float64(c.positives[k]) / float64(max(c.labelled[k], 1))})
		to.Missing[t.Name] = 1 - float64(c.labelled[k])/float64(to.Records)
	}
	for k, in := range c.data.Dense {
		to.Missing[in.Name] = float64(c.zeros[k]) / float64(to.Records)
	}
}

// setQuality notes how a model has done on so many records of the file.
func (m *measured) setQuality(q report.Quality, records int64) {
	m.setAUC(float64(q.AUC), records)
	for k := range m.Tasks {
		if t, of := &m.Tasks[k], q.Of(m.Tasks[k].Task); of.Task != "" && of.AUC.Defined() {
			t.AUC, t.Scored = new(float64(of.AUC)), int64(of.Samples)
		}
	}
}

func (m *measured) forgetAUC() {
	m.AUC, m.Tasks = nil, slices.Clone(m.Tasks)
	for k := range m.Tasks {
		m.Tasks[k].AUC = nil
	}
}

// only returns a file as a job with that one label would have measured it.
func only(task string, f report.FileStats) *measured {
	m := &measured{FileStats: report.FileStats{Name: f.Name, Failed: f.Failed}}
	for _, t := range f.Tasks {
		if t.Task != task {
			continue
		}
		if m.Records, m.LabelRate = t.Labels, t.LabelRate; t.AUC != nil {
			m.setAUC(*t.AUC, t.Scored)
		}
	}
	return m
}

// eachLabel runs a check on the label of a file, or on that of each task.
func (c checks) eachLabel(check func(checks, *measured, history), m *measured, h history) {
	if len(m.Tasks) == 0 {
		check(c, m, h)
	}
	for _, t := range m.Tasks {
		var own history
		for _, f := range h.files {
			own.add(only(t.Task, f).FileStats)
		}
		if c.task = t.Task; t.Labels > 0 {
			check(c, only(t.Task, m.FileStats), own)
		}
	}
}
