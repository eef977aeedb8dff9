package dataset

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// numberFacts are what the first pass finds of labels, dense inputs and weights.
type numberFacts struct {
	// Moments are those of the training split: of each task, then of the first number of each dense input, and last of each
	// task in the records that negative_rate samples.
	Moments []derive.Moments
	// Classes has the weight of each class, by task.
	Classes []derive.Sums
	// Labels has those of all splits, for each task that is a regression.
	Labels []derive.Histogram
	// Weights has those of the training records by their block.Block.Labels, or is empty.
	Weights derive.Sums
	// Lightest is the least of them.
	Lightest float32
}

type numberSummary struct {
	schema *schema.Schema
	mu     sync.Mutex
	numberFacts
}

func newNumberSummary(s *schema.Schema) *numberSummary {
	return &numberSummary{schema: s, Moments: make([]derive.Moments, 2*len(s.Tasks)+len(s.Dense)),
		Classes: make([]derive.Sums, len(s.Tasks)), Labels: slices.Repeat([]derive.Histogram{{Limit: histogramMin}}, len(s.Tasks))}
}

// present returns a column of a block's matrix, with NaN for the rows that do not count.
func present(b *block.Block, matrix []float32, column int, onlyNegatives bool) []float32 {
	numbers, width := make([]float32, b.Rows), len(matrix)/max(1, b.Rows)
	for r := range numbers {
		if numbers[r] = matrix[r*width+column]; onlyNegatives && b.Labels[r] != block.LabelNegative {
			numbers[r] = float32(math.NaN())
		}
	}
	return numbers
}

func (s *numberSummary) add(split string, b *block.Block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, t := range s.schema.Tasks {
		if !t.Binary && t.Numeric {
			s.Labels[k].AddBlock(present(b, b.Targets, k, false), nil)
		}
	}
	if split != schema.SplitNames[0] {
		return
	}
	for k, t := range s.schema.Tasks {
		labels := present(b, b.Targets, k, false)
		if s.Moments[k].AddBlock(labels, b.Samples); s.schema.Negatives < 1 {
			s.sampled()[k].AddBlock(present(b, b.Targets, k, true), b.Samples)
		}
		if classes, of := make([]float64, len(t.Classes)), (Batch{Samples: b.Samples}); len(classes) > 0 {
			for r, y := range labels {
				if y == y {
					classes[int(y)] += float64(of.Weight(r))
				}
			}
			s.Classes[k].Add(classes...)
		}
	}
	for k, in := range s.schema.Dense {
		s.Moments[len(s.schema.Tasks)+k].AddBlock(present(b, b.Dense, in.At, false), b.Samples)
	}
	if len(b.Samples) > 0 {
		var weights [block.LabelNone + 1]float64
		for r, w := range b.Samples {
			weights[b.Labels[r]] += float64(w)
		}
		s.Weights.Add(weights[:]...)
		s.lighten(slices.Min(b.Samples))
	}
}

func (s *numberSummary) sampled() []derive.Moments {
	return s.Moments[len(s.Moments)-len(s.schema.Tasks):]
}

func (s *numberSummary) merge(other *numberFacts) {
	for k := range other.Classes {
		s.Classes[k].Merge(other.Classes[k])
		s.Labels[k].Merge(&other.Labels[k])
	}
	for i := range other.Moments {
		s.Moments[i].Merge(&other.Moments[i])
	}
	s.Weights.Merge(other.Weights)
	s.lighten(other.Lightest)
}

func (s *numberSummary) lighten(weight float32) {
	if weight > 0 && (s.Lightest == 0 || weight < s.Lightest) {
		s.Lightest = weight
	}
}

// fits leaves out a task without labels. The mean of a task is that before sampling, which its model is to predict.
func (s *numberSummary) fits(records int64) (all []job.Fit) {
	for k, t := range s.schema.Tasks {
		m := &s.Moments[k]
		mean, deviation := m.Standard()
		lostMean, _ := s.sampled()[k].Standard()
		lost := float64(s.sampled()[k].Weight() * (1/s.schema.Negatives - 1))
		if kept := m.Weight(); kept > 0 {
			fit := job.Fit{Field: t.Name, Mean: mean + float32(float64(lostMean-mean)*lost/(kept+lost)), Deviation: deviation}
			if t.Given >= 0 && len(all) == k && m.Count < s.Moments[t.Given].Count && s.schema.Rules >= job.RulesRecords {
				// Only clicks can lack a label. The rate among those that have one holds for all of them.
				clicks, _ := s.Moments[t.Given].Standard()
				if known := kept - float64(s.Moments[t.Given].Weight()*float64(1-clicks)); known > 0 {
					fit.Mean = all[t.Given].Mean * float32(min(1, float64(mean)*kept/known))
				}
			}
			for c := range len(t.Classes) { // one more record of each, so that no class is impossible
				fit.Shares = append(fit.Shares, float32((s.Classes[k].At(c)/(kept/float64(m.Count))+1)/float64(m.Count+int64(len(t.Classes)))))
			}
			all = append(all, fit)
		}
	}
	for k, in := range s.schema.Dense {
		m := &s.Moments[len(s.schema.Tasks)+k]
		mean, deviation := m.Standard()
		missing := float32(max(0, records-m.Count)) / float32(max(1, records))
		all = append(all, job.Fit{Field: in.Name, Mean: mean, Deviation: deviation, Shares: []float32{missing}})
	}
	return all
}

// fitNumbers gives the tasks and the dense inputs their means and deviations, and refuses a task that cannot be learned.
func (s *Set) fitNumbers(fits []job.Fit) error {
	n := &s.numbers
	*n = derive.NumbersOf(job.Data{Tasks: n.Tasks, Dense: n.Dense}.WithFits(fits))
	for _, t := range n.Tasks {
		switch {
		case t.Deviation == 0:
			return &InputError{Msg: fmt.Sprintf("task %s has no label in data.train: check its column, %q", t.Name, t.Column)}
		case t.PositiveLabel != "" && t.Mean == 0:
			return &InputError{Msg: fmt.Sprintf("task %s: no label of data.train is 1 by its positive_label, %q", t.Name, t.PositiveLabel)}
		}
	}
	if (job.Data{Dense: n.Dense}).NeedsFit() {
		return &InputError{Msg: "the dense inputs are standardized by the training split: use the job of a trained model"}
	}
	return nil
}

// NumberReport describes the labels of a task, or a dense input by its first number.
type NumberReport struct {
	Name string `json:"name"`
	// Type is that of the task, or "dense".
	Type      string  `json:"type"`
	Present   int64   `json:"present"`
	Mean      float32 `json:"mean"`
	Deviation float32 `json:"deviation"`
}

func (s *Set) numberReports() (all []NumberReport) {
	for _, t := range s.numbers.Tasks {
		all = append(all, NumberReport{Name: t.Name, Type: t.Type})
	}
	for _, in := range s.numbers.Dense {
		all = append(all, NumberReport{Name: in.Name, Type: "dense"})
	}
	for i := range all {
		m := &s.vocabulary.numbers.Moments[i]
		all[i].Present = m.Count
		all[i].Mean, all[i].Deviation = m.Standard()
	}
	return all
}
