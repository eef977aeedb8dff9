package dataset

import (
	"fmt"
	"sync"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// numbers are the parts of a record that are no keys: the labels of the tasks, and the dense inputs.
type numbers struct {
	tasks []job.Task
	dense []job.DenseInput
}

func numbersOf(d job.Data) (n numbers) {
	for _, t := range d.Tasks {
		n.tasks = append(n.tasks, t.WithDefaults())
	}
	for _, in := range d.Dense {
		n.dense = append(n.dense, in.WithDefaults())
	}
	return n
}

// apply turns the numbers of a batch as they were read into those that the model sees.
func (n numbers) apply(b *Batch) {
	for i := 0; i < b.N && len(b.Targets) > 0; i++ {
		b.Labels[i] = n.tasks[0].Binarized(b.Targets[i*len(n.tasks)])
	}
	for rest := b.Dense; len(rest) > 0; {
		for k := range n.dense {
			in := &n.dense[k]
			for i, x := range rest[:in.Size] {
				if x != x {
					rest[i] = 0
				} else if in.Deviation != 0 {
					rest[i] = min(max((x-in.Mean)/in.Deviation, -job.StandardMax), job.StandardMax)
				}
			}
			rest = rest[in.Size:]
		}
	}
}

// numberSummary has the moments of the training split: those of each task, then those of the first number of each dense input,
// and last those of each task in the records that negative_rate samples.
type numberSummary struct {
	schema  *schema.Schema
	mu      sync.Mutex
	moments []derive.Moments
	// classes counts the labels of each class, by task.
	classes [][]int64
}

func newNumberSummary(s *schema.Schema) *numberSummary {
	n := &numberSummary{schema: s, moments: make([]derive.Moments, 2*len(s.Tasks)+len(s.Dense))}
	for _, t := range s.Tasks {
		n.classes = append(n.classes, make([]int64, len(t.Classes)))
	}
	return n
}

func (s *numberSummary) add(b *block.Block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add := func(to *derive.Moments, values []float32, first, step int) {
		for i := first; i < len(values); i += step {
			if x := values[i]; x == x {
				to.Add(x)
			}
		}
	}
	tasks := len(s.schema.Tasks)
	for k := range tasks {
		add(&s.moments[k], b.Targets, k, tasks)
		for i := k; i < len(b.Targets) && len(s.classes[k]) > 0; i += tasks {
			if y := b.Targets[i]; y == y {
				s.classes[k][int(y)]++
			}
		}
	}
	for k, in := range s.schema.Dense {
		add(&s.moments[tasks+k], b.Dense, in.At, s.schema.DenseSize)
	}
	for i := 0; i < len(b.Targets) && s.schema.Negatives < 1; i++ {
		if y := b.Targets[i]; y == y && b.Labels[i/tasks] == block.LabelNegative {
			s.sampled()[i%tasks].Add(y)
		}
	}
}

func (s *numberSummary) sampled() []derive.Moments {
	return s.moments[len(s.moments)-len(s.schema.Tasks):]
}

func (s *numberSummary) merge(other []derive.Moments, classes [][]int64) {
	for k, counts := range classes {
		for c, n := range counts {
			s.classes[k][c] += n
		}
	}
	for i := range other {
		s.moments[i].Merge(&other[i])
	}
}

// fits leaves out a task without labels. The mean of a task is that before sampling, which its model is to predict.
func (s *numberSummary) fits() (all []job.Fit) {
	for k, t := range s.schema.Tasks {
		mean, deviation := s.moments[k].Standard()
		lostMean, _ := s.sampled()[k].Standard()
		lost := float64(float64(s.sampled()[k].Count) * (1/s.schema.Negatives - 1))
		if kept := float64(s.moments[k].Count); kept > 0 {
			fit := job.Fit{Field: t.Name, Mean: mean + float32(float64(lostMean-mean)*lost/(kept+lost)), Deviation: deviation}
			for _, n := range s.classes[k] { // one more of each, so that no class is impossible
				fit.Shares = append(fit.Shares, float32(float64(n+1)/(kept+float64(len(t.Classes)))))
			}
			all = append(all, fit)
		}
	}
	for k, in := range s.schema.Dense {
		mean, deviation := s.moments[len(s.schema.Tasks)+k].Standard()
		all = append(all, job.Fit{Field: in.Name, Mean: mean, Deviation: deviation})
	}
	return all
}

// fit takes the fits that are needed, and refuses a task that cannot be learned.
func (n *numbers) fit(fits []job.Fit) error {
	*n = numbersOf(job.Data{Tasks: n.tasks, Dense: n.dense}.WithFits(fits))
	for _, t := range n.tasks {
		switch {
		case t.Deviation == 0:
			return &InputError{Msg: fmt.Sprintf("task %s has no label in data.train: check its column, %q", t.Name, t.Column)}
		case t.PositiveLabel != "" && t.Mean == 0:
			return &InputError{Msg: fmt.Sprintf("task %s: no label of data.train is 1 by its positive_label, %q", t.Name, t.PositiveLabel)}
		}
	}
	if (job.Data{Dense: n.dense}).NeedsFit() {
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
	for _, t := range s.numbers.tasks {
		all = append(all, NumberReport{Name: t.Name, Type: t.Type})
	}
	for _, in := range s.numbers.dense {
		all = append(all, NumberReport{Name: in.Name, Type: "dense"})
	}
	for i := range all {
		m := &s.vocabulary.numbers.moments[i]
		all[i].Present = m.Count
		all[i].Mean, all[i].Deviation = m.Standard()
	}
	return all
}
