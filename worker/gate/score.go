package gate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// outputFor returns the number of the task of some data that predicts the same as t, or -1.
func outputFor(d job.Data, t job.Task) (found int) {
	found = -1
	for i, o := range d.LabelTasks() {
		if o.Column == t.Column && o.Type == t.Type && o.PositiveLabel == t.PositiveLabel && o.Loss == t.Loss && (found < 0 || o.Name == t.Name) {
			found = i
		}
	}
	return found
}

// sharedTasks returns those of today's tasks that an earlier model predicts too, with the classes that both have.
func sharedTasks(today, was job.Data) (shared []job.Task) {
	if len(today.Tasks)+len(was.Tasks) == 0 {
		return today.LabelTasks()
	}
	for _, t := range today.LabelTasks() {
		k := outputFor(was, t)
		if k < 0 {
			continue
		}
		all := t
		t.Given, t.Classes, t.Shares = "", nil, nil
		for i, class := range all.Classes {
			if slices.Contains(was.Tasks[k].Classes, class) {
				if t.Classes = append(t.Classes, class); len(all.Shares) > 0 {
					t.Shares = append(t.Shares, all.Shares[i])
				}
			}
		}
		if len(all.Classes) == 0 || len(t.Classes) > 1 {
			shared = append(shared, t)
		}
	}
	return shared
}

// scored has a model's predictions for a sample, and their metrics.
type scored struct {
	*probe.Score
	head                         *models.Head
	predictions, labels, weights []float32
}

// newScored has an AUC of NaN if all records have one label, so that no comparison with it holds.
func newScored(head *models.Head, predictions, labels, weights []float32) *scored {
	s := &scored{probe.NewScore(head, predictions, labels, weights...), head, predictions, labels, weights}
	if s.OneLabel() {
		s.AUC = math.NaN()
	}
	return s
}

// score scores a sample that has a model's fields and the job's labels, for the tasks and classes in e.shared.
func (e *examination) score(ctx context.Context, m *probe.Model, sample *probe.Records) (*scored, error) {
	scorer, err := network.NewScorer(m.Job, m.Artifact, m.Dense, models.Weights{})
	if err != nil {
		return nil, fault.Input(err)
	}
	predictions, err := scorer.MeasuredAll(ctx, sample.Pieces)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), fault.Input(err)) // a score is not a number
	}
	var labels, weights []float32
	for _, b := range sample.Pieces {
		labels, weights = append(labels, b.Truth(0, b.N)...), append(weights, b.Samples...)
	}
	head := e.Job.Head()
	if head.Retrieval != nil || head.Plain && m.Job.Head().Plain {
		return newScored(head, predictions, labels, weights), nil
	}
	if !head.Plain {
		if head, err = models.NewHead(e.shared); err != nil {
			return nil, err
		}
	}
	return newScored(head, predictionsFor(e.shared, m.Job, predictions), labelsFor(e.shared, e.Job.Spec.Data, labels), weights), nil
}

// predictionsFor picks those of some tasks from the predictions of a job. The probabilities of their classes add up to 1 again.
func predictionsFor(tasks []job.Task, of *job.Job, predictions []float32) (picked []float32) {
	head, columns := of.Head(), make([][]int, len(tasks))
	for k, t := range tasks {
		o := head.Outputs[outputFor(of.Spec.Data, t)]
		for _, class := range t.Classes {
			columns[k] = append(columns[k], o.At+slices.Index(o.Classes, class))
		}
		if len(t.Classes) == 0 {
			columns[k] = []int{o.At}
		}
	}
	for p := range slices.Chunk(predictions, head.Width) {
		for _, own := range columns {
			total := float32(1e-30)
			for _, at := range own {
				picked, total = append(picked, p[at]), total+p[at]
			}
			for i := len(picked) - len(own); i < len(picked) && len(own) > 1; i++ {
				picked[i] /= total
			}
		}
	}
	return picked
}

// labelsFor does the same for labels. That of any other class is missing.
func labelsFor(tasks []job.Task, of job.Data, labels []float32) []float32 {
	all := of.LabelTasks()
	picked := make([]float32, len(labels)/len(all)*len(tasks))
	for k, t := range tasks {
		from := outputFor(of, t)
		for r := range len(labels) / len(all) {
			y := labels[r*len(all)+from]
			if len(t.Classes) < len(all[from].Classes) && y == y {
				if y = float32(slices.Index(t.Classes, all[from].Classes[int(y)])); y < 0 {
					y = float32(math.NaN())
				}
			}
			picked[r*len(tasks)+k] = y
		}
	}
	return picked
}

// column returns a function of the predictions and the label, and the weight, of each record that has a label for the k-th task.
func (s *scored) column(k int, of func(p []float32, y float32) float32) (values, weights []float64) {
	tasks := s.head.Tasks()
	n := len(s.labels) / len(tasks)
	values, weights = make([]float64, 0, n), make([]float64, 0, n)
	for r := range n {
		if y, w := s.labels[r*len(tasks)+k], float32(1); y == y {
			if len(s.weights) > 0 {
				w = s.weights[r]
			}
			values, weights = append(values, float64(of(tasks[k].Of(s.predictions[r*s.head.Width:]), y))), append(weights, float64(w))
		}
	}
	return values, weights
}

// ranks returns the weighted midranks of some values, from -1/2 to 1/2.
func ranks(values, weights []float64) []float64 {
	order, ranked := make([]int, len(values)), make([]float64, len(values))
	var total, below float64
	for i, w := range weights {
		order[i], total = i, total+w
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(values[a], values[b]) })
	for len(order) > 0 {
		n, tied := 0, 0.0
		for ; n < len(order) && values[order[n]] == values[order[0]]; n++ {
			tied += weights[order[n]]
		}
		for _, i := range order[:n] {
			ranked[i] = (below+float64(tied/2))/total - 0.5
		}
		order, below = order[n:], below+tied
	}
	return ranked
}

// perRecord is a metric that is the weighted mean of a term for each record.
type perRecord struct{ terms, weights []float64 }

func (p perRecord) mean() float64 { return p.estimate().Mean }

func (p perRecord) estimate() report.Estimate {
	var s sums
	for i, w := range p.weights {
		s.add(w, p.terms[i])
	}
	return s.mean()
}

// pairedError is the standard error of the difference to another model's metric on the same records.
func (p perRecord) pairedError(other perRecord) float64 {
	var s sums
	for i, w := range p.weights {
		s.add(w, p.terms[i]-other.terms[i])
	}
	if s.size() < leastNumbers {
		return math.Inf(1)
	}
	return s.mean().Deviation / math.Sqrt(s.mean().Size)
}

func indicator(is bool) float32 {
	if is {
		return 1
	}
	return 0
}

func (s *scored) accuracy(k int) (p perRecord) {
	p.terms, p.weights = s.column(k, func(p []float32, y float32) float32 { return indicator(slices.Index(p, slices.Max(p)) == int(y)) })
	return p
}

// missingTail returns how many times the usual variance of the k-th task's labels exceeds that in the sample, and at least 1.
// A sample that lacks the rare large labels has too small a loss, and favors whichever model predicts less.
func (s *scored) missingTail(k int, recent []*report.NumberStats) float64 {
	if len(recent) == 0 {
		return 1
	}
	slices.SortFunc(recent, func(a, b *report.NumberStats) int { return cmp.Compare(a.Deviation, b.Deviation) })
	usual := recent[len(recent)/2]
	labels, weights := s.column(k, func(_ []float32, y float32) float32 { return y - float32(usual.Mean) })
	if own := (perRecord{labels, weights}).estimate().Deviation; own < usual.Deviation {
		return min(usual.Deviation*usual.Deviation/(own*own), 1000) // the labels may all be 0
	}
	return 1
}

// concordance is a rank correlation between the labels of the k-th task and its predictions, or those of one class. It is 1/2
// for guessing and 1 for the right order, and equals the AUC for two different labels. No outlier can dominate it. noise is its
// standard error for a model that guesses. There are no terms if all labels are equal.
func (s *scored) concordance(k, class int) (p perRecord, noise float64) {
	labels, weights := s.column(k, func(p []float32, y float32) float32 {
		if len(p) > 1 {
			return indicator(int(y) == class)
		}
		return y
	})
	if len(labels) == 0 || slices.Min(labels) == slices.Max(labels) {
		return p, math.Inf(1)
	}
	p = perRecord{ranks(s.column(k, func(p []float32, _ float32) float32 { return p[class] })), weights}
	labels = ranks(labels, weights)
	var total, spread float64
	for i, y := range labels {
		w := weights[i]
		total, spread, noise = total+w, spread+float64(w*y*y), noise+float64(w*w*y*y)
	}
	for i, y := range labels {
		p.terms[i] = 0.5 + p.terms[i]*y*total/(2*spread)
	}
	return p, math.Sqrt(noise/12) / (2 * spread)
}

// The keys of report.TaskStats.Metrics. That of a class ends with its name.
const (
	metricAUC         = "auc"
	metricClassAUC    = "auc="
	metricConcordance = "concordance"
)

// metricName is how messages call a metric.
func metricName(key string) string {
	if class, ok := strings.CutPrefix(key, metricClassAUC); ok {
		return fmt.Sprintf("AUC for class %q", class)
	}
	return key
}

// byTask has figures by task and metric.
type byTask map[string]map[string]float64

// rankings returns how well each task and class is ranked, and the standard errors.
func (s *scored) rankings() (metrics, errors byTask) {
	metrics, errors = byTask{}, byTask{}
	if s.head.Plain || s.head.Retrieval != nil {
		return metrics, errors
	}
	for k, t := range s.head.Tasks() {
		metrics[t.Name], errors[t.Name] = map[string]float64{}, map[string]float64{}
		for class := range t.Size {
			key := metricAUC
			switch t.Type {
			case models.Regression:
				key = metricConcordance
			case models.Multiclass:
				key = metricClassAUC + t.Classes[class]
			}
			if p, noise := s.concordance(k, class); noise <= noiseMax {
				metrics[t.Name][key], errors[t.Name][key] = p.mean(), noise
			}
		}
	}
	return metrics, errors
}

// lowerBounds returns the rankings less two standard errors.
func (s *scored) lowerBounds() byTask {
	metrics, errors := s.rankings()
	for task, own := range metrics {
		for key := range own {
			own[key] -= float64(2 * errors[task][key])
		}
	}
	return metrics
}
