package explain

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/linear"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
	"github.com/fathom-train/fathom/worker/internal/numbering"
	"github.com/fathom-train/fathom/worker/report"
)

const (
	// A penalty is the factor of half the sum of a term's squared weights, beside the sum of the records' losses. Each term starts
	// with usualPenalty, which counts as much as priorWeights weights when the term's own penalty is estimated.
	usualPenalty, priorWeights = 10, 3
	// overlap is the share of a term's degrees of freedom that count. Correlated terms claim the same ones.
	overlap = 0.7
	// A term takes from sweepsMin to sweepsMax steps, and none after a step that gains under settled times the curvature of all records.
	sweepsMin, sweepsMax, settled = 3, 8, 5e-5
	// calibrationPenalty keeps a few validation records from changing the scores much.
	calibrationPenalty = 10
)

// baseline is a logistic regression with one weight per key.
type baseline struct {
	terms []*term
	// The logit of a record is the bias, plus the sum of each kind of terms times its slope.
	bias   float32
	slopes [kinds]float32
	labelled
	// records is about how many the training split has, and room how many more values they may have.
	records, room int
}

// labelled has the labels and the weights of records.
type labelled struct{ labels, weights []float32 }

func (l *labelled) add(b *dataset.Batch) {
	l.labels = append(l.labels, b.Labels...)
	for r := range b.N {
		l.weights = append(l.weights, b.Weight(r))
	}
}

// regression starts a fit to the records. Their weights get a mean of 1, as the penalties expect.
func (l *labelled) regression(logit float32) *linear.Regression {
	total := 1e-30
	for _, w := range l.weights {
		total += float64(w)
	}
	relative := make([]float32, len(l.weights))
	for r, w := range l.weights {
		relative[r] = float32(float64(w) * float64(len(relative)) / total)
	}
	return linear.New(linear.Target{Labels: l.labels, Weights: relative}, logit, nil)
}

// The kinds of terms. What a cross has learned often holds less well on later records.
const (
	single = iota
	crossed
	kinds
)

// part says which of a field's values a term has. The zero value means all of them.
type part int

const (
	// The last value of a quantile field is its trend, and the others are the edges of its bin.
	edges part = iota + 1
	trend
)

// term has the weights of a field, which share a penalty. No single penalty suits both users, who differ much, and weekdays.
type term struct {
	field, kind int
	part        part
	keys        numbering.Keys
	weights     []float32
	penalty     float32
	// several says that records have lists or texts.
	several bool
	// gain is by how much the last step has lowered the loss.
	gain float64
	// features replaces the three slices below when the fit begins.
	features      linear.Features
	codes, starts []int32
	values        []float32
}

// span returns where the values of a record lie in its batch.
func (t *term) span(b *dataset.Batch, r int) (lo, hi int32) {
	lo, hi = b.Offsets[r*b.Fields+t.field], b.Offsets[r*b.Fields+t.field+1]
	switch t.part {
	case edges:
		return lo, hi - 1
	case trend:
		return hi - 1, hi
	}
	return lo, hi
}

func newBaseline(fields []job.Field, records, room int) *baseline {
	l := &baseline{slopes: [kinds]float32{1, 1}, records: records, room: room}
	for i, f := range fields {
		switch {
		case f.Statistic != "" && len(f.Cross) == 1: // it would repeat the weights of its member
		case f.Crossed():
			l.terms = append(l.terms, &term{field: i, kind: crossed})
		case f.Transform == job.TransformQuantile:
			l.terms = append(l.terms, &term{field: i, part: trend}, &term{field: i, part: edges})
		default:
			l.terms = append(l.terms, &term{field: i})
		}
	}
	return l
}

// leastValues returns about how many values the training records have if they have no lists.
func (l *baseline) leastValues() int {
	n := len(l.terms)
	for _, t := range l.terms {
		n += int(indicator(t.part == edges)) // a number lies between two
	}
	return n * l.records
}

// add takes in training records.
func (l *baseline) add(b *dataset.Batch) error {
	l.labelled.add(b)
	for _, t := range l.terms {
		if t.starts == nil {
			t.starts = append(huge.Room(t.starts, l.records+1), 0)
		}
		from := len(t.codes)
		for r := range b.N {
			lo, hi := t.span(b, r)
			for at := lo; at < hi; at++ {
				t.codes = append(t.codes, t.keys.Add(b.Keys[at]))
				t.values = append(t.values, b.Weights[at])
			}
			t.starts = append(t.starts, int32(len(t.codes)))
		}
		added := len(t.codes) - from
		if l.room -= added; l.room < 0 {
			return errTooManyValues
		}
		// Growing by itself, a slice would be copied dozens of times.
		if rest := min(added*(l.records-len(l.labels))/b.N, l.room); cap(t.codes)-len(t.codes) < min(2*added, rest) {
			room := len(t.codes) + max(rest+rest/8, len(t.codes)/2)
			t.codes = append(huge.Room[int32](nil, room), t.codes...)
			t.values = append(huge.Room[float32](nil, room), t.values...)
		}
	}
	return nil
}

// fit trains the weights, and chooses each term's penalty from the training records alone.
func (l *baseline) fit(ctx context.Context) error {
	// Fields with few values come first, or an id would take up their effects and be slow to give them back.
	slices.SortStableFunc(l.terms, func(a, b *term) int { return len(a.keys.All) - len(b.keys.All) })
	for _, t := range l.terms {
		t.several = t.part == 0 && len(t.codes) > len(l.labels)
		t.features = linear.NewFeatures(len(t.keys.All), t.codes, t.starts, t.values)
		t.codes, t.starts, t.values = nil, nil, nil
		t.weights = make([]float32, len(t.keys.All))
		t.penalty = usualPenalty
	}
	var positives float64
	for _, label := range l.labels {
		positives += float64(label)
	}
	bias := []float32{float32(kernel.Ln(positives / (float64(len(l.labels)) - positives)))}
	fit, ones := l.regression(bias[0]), constant(len(l.labels))
	for sweep := range sweepsMax {
		var curvature float64
		for _, r := range fit.Records {
			curvature += float64(r.Curvature)
		}
		for _, t := range l.terms {
			if err := context.Cause(ctx); err != nil {
				return err
			}
			if sweep >= sweepsMin && t.gain < settled*curvature {
				continue
			}
			var freedom float64
			if t.several {
				var shift float32
				t.gain, freedom, shift = fit.StepCentered(t.features, t.weights, t.penalty)
				bias[0] += shift
			} else {
				t.gain, freedom = fit.Move(t.features, t.weights, t.penalty)
			}
			if sweep > 0 { // the first terms have taken up effects of the later ones
				t.adaptPenalty(freedom)
			}
		}
		fit.Step(ones, bias, 0)
	}
	l.bias = bias[0]
	return nil
}

// constant returns the feature of a bias, for n records.
func constant(n int) linear.Features { return linear.NewFeatures(1, make([]int32, n), nil, nil) }

// adaptPenalty estimates the inverse variance of the term's true weights, by MacKay's rule for empirical Bayes.
func (t *term) adaptPenalty(freedom float64) {
	squares := float64(priorWeights) / usualPenalty
	for _, w := range t.weights {
		squares += float64(w * w)
	}
	t.penalty = float32(overlap * (freedom + priorWeights) / squares)
}

// scored has held-out records, with the sum of each kind of their terms.
type scored struct {
	labelled
	sums [kinds][]float32
}

func (s *scored) add(l *baseline, b *dataset.Batch) error {
	first := len(s.labels)
	s.labelled.add(b)
	for kind := range s.sums {
		s.sums[kind] = append(s.sums[kind], make([]float32, b.N)...)
	}
	for _, t := range l.terms {
		sums := s.sums[t.kind][first:]
		for r := range sums {
			for at, end := t.span(b, r); at < end; at++ {
				if code := t.keys.Find(b.Keys[at]); code >= 0 {
					sums[r] += float32(t.weights[code] * b.Weights[at])
				}
			}
		}
	}
	return nil
}

func (l *baseline) logits(s *scored) []float32 {
	logits := slices.Repeat([]float32{l.bias}, len(s.labels))
	for kind, sums := range s.sums {
		for r, sum := range sums {
			logits[r] += float32(l.slopes[kind] * sum)
		}
	}
	return logits
}

// calibrate fits the bias and the slopes to the validation records, as Platt scaling does for the model.
func (l *baseline) calibrate(valid *scored) {
	n := len(valid.labels)
	fit := valid.regression(0)
	fit.StartFrom(l.logits(valid))
	ones, bias := constant(n), []float32{0}
	var sums [kinds]linear.Features
	var changes [kinds]float32
	for kind := range sums {
		sums[kind] = linear.NewFeatures(1, make([]int32, n), nil, valid.sums[kind])
	}
	for range 2 * sweepsMax {
		for kind := range sums {
			fit.Move(sums[kind], changes[kind:], calibrationPenalty)
		}
		fit.Step(ones, bias, calibrationPenalty)
	}
	l.bias += bias[0]
	kernel.Add(l.slopes[:], changes[:])
}

func (l *baseline) measure(s *scored) report.Scores {
	predictions, all := l.logits(s), &eval.Accumulator{}
	kernel.SigmoidSlice(predictions, predictions)
	for r, label := range s.labels {
		all.AddWeighted(predictions[r], label, s.weights[r], nil)
	}
	found := eval.Merge([]*eval.Accumulator{all})
	return report.Scores{AUC: found.AUC, LogLoss: found.LogLoss}
}
