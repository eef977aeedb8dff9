package explain

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// penalties are the factors of half the sum of the squared weights that are tried in turn, beside the sum of the records' losses.
var penalties = []float64{300, 30, 10, 3, 1, 0.3, 0.1}

const (
	// usualPenalty is taken where no validation split can choose one.
	usualPenalty = 3
	// A penalty gets at most newtonSteps approximations of the loss by a quadratic, each of which is lowered in so many sweeps.
	newtonSteps, sweeps = 8, 2
	// settled is the relative gain of a step below which no other is made.
	settled = 3e-3
	// moveMax bounds what one update adds to a logit: the approximation holds only nearby.
	moveMax = 2
)

// linear is a logistic regression with an L2 penalty and one weight per key, fitted by coordinate descent. That needs no learning
// rate, and so is right for any scale of the values and any share of positives.
type linear struct {
	feature map[shard.Key]int32 // 0 is the intercept
	weights []float64
	// The training records by feature: those of feature f are entries[begin[f]:begin[f+1]].
	entries []entry
	begin   []int32
	labels  []float32
	counts  []float32 // the weights of the records, with a mean of 1 as the penalties expect; empty: all 1
	logits  []float64
}

// entry is a value of a record in linear, and of a feature in records.
type entry struct {
	at    int32
	value float32
}

// records are held-out ones: record r has entries[begin[r]:begin[r+1]].
type records struct {
	entries []entry
	begin   []int32
	labels  []float32
	weight  func(record int) float32
}

func newLinear(b *dataset.Batch) *linear {
	l := &linear{feature: map[shard.Key]int32{}, labels: b.Labels, logits: make([]float64, b.N)}
	sum := 0.0
	for _, w := range b.Samples {
		sum += float64(w)
	}
	for _, w := range b.Samples {
		l.counts = append(l.counts, float32(float64(w)*float64(b.N)/max(sum, 1e-30)))
	}
	features, sizes := make([]int32, len(b.Keys)), []int32{int32(b.N)}
	for i, k := range b.Keys {
		f, ok := l.feature[k]
		if !ok {
			f, l.feature[k], sizes = int32(len(sizes)), int32(len(sizes)), append(sizes, 0)
		}
		features[i] = f
		sizes[f]++
	}
	l.weights, l.begin = make([]float64, len(sizes)), make([]int32, len(sizes)+1)
	for f, n := range sizes {
		l.begin[f+1] = l.begin[f] + n
	}
	l.entries = make([]entry, b.N+len(b.Keys))
	next := slices.Clone(l.begin)
	positives := 0.0
	for r := range b.N {
		l.entries[r] = entry{int32(r), 1}
		positives += float64(b.Labels[r])
		for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
			l.entries[next[features[i]]] = entry{int32(r), b.Weights[i]}
			next[features[i]]++
		}
	}
	l.weights[0] = kernel.Ln(positives / (float64(b.N) - positives))
	for r := range l.logits {
		l.logits[r] = l.weights[0]
	}
	return l
}

// encode leaves out the keys that training did not have.
func (l *linear) encode(b *dataset.Batch) *records {
	of := &records{labels: b.Labels, weight: (&dataset.Batch{Samples: b.Samples}).Weight, begin: []int32{0}}
	for r := range b.N {
		for i := b.Offsets[r*b.Fields]; i < b.Offsets[(r+1)*b.Fields]; i++ {
			if f, ok := l.feature[b.Keys[i]]; ok {
				of.entries = append(of.entries, entry{f, b.Weights[i]})
			}
		}
		of.begin = append(of.begin, int32(len(of.entries)))
	}
	return of
}

// fit lowers the penalty for as long as that lowers the loss of the validation records, which may be nil. It returns the one that it keeps.
func (l *linear) fit(ctx context.Context, valid *records) (penalty float64, err error) {
	var best []float64
	least, state := math.Inf(1), make([]slope, len(l.logits))
	for _, p := range penalties {
		if valid == nil && p < usualPenalty {
			break
		}
		for range newtonSteps {
			if err := context.Cause(ctx); err != nil {
				return 0, err
			}
			if l.step(p, state) < settled {
				break
			}
		}
		if valid != nil {
			loss := l.score(valid).LogLoss
			if loss >= least {
				break
			}
			least = loss
		}
		best, penalty = append(best[:0], l.weights...), p
	}
	l.weights = best
	return penalty, nil
}

// slope has the first and second derivative of a record's loss by its logit, and how far that has moved since.
type slope struct{ gradient, curvature, moved float32 }

// step lowers the quadratic approximation of the loss, and returns by how much, relative to the curvature of all records.
func (l *linear) step(penalty float64, state []slope) float64 {
	total := 0.0
	for r, z := range l.logits {
		p, count := float32(sigmoid(z)), float32(1)
		if len(l.counts) > 0 {
			count = l.counts[r]
		}
		state[r] = slope{gradient: count * (p - l.labels[r]), curvature: count * max(p*(1-p), 1e-6)}
		total += float64(state[r].curvature)
	}
	gain := 0.0
	for range sweeps {
		for f := range l.weights {
			own := penalty
			if f == 0 {
				own = 1e-9
			}
			entries := l.entries[l.begin[f]:l.begin[f+1]]
			g, h, largest := float64(own*l.weights[f]), own, float32(0)
			for _, e := range entries {
				s := &state[e.at]
				g += float64(e.value * (s.gradient + float32(s.curvature*s.moved)))
				h += float64(float64(e.value*s.curvature) * float64(e.value))
				if a := math.Float32frombits(math.Float32bits(e.value) &^ (1 << 31)); a > largest {
					largest = a
				}
			}
			most := moveMax / float64(largest)
			change := min(max(-g/h, -most), most)
			l.weights[f] += change
			gain -= float64(change * g)
			for _, e := range entries {
				state[e.at].moved += float32(float32(change) * e.value)
			}
		}
	}
	for r := range l.logits {
		l.logits[r] += float64(state[r].moved)
	}
	return gain / total / 2
}

func sigmoid(z float64) float64 { return 1 / (1 + kernel.Exp64(-min(max(z, -30), 30))) }

func (l *linear) score(of *records) eval.Result {
	all := &eval.Accumulator{}
	for r, label := range of.labels {
		z := l.weights[0]
		for _, e := range of.entries[of.begin[r]:of.begin[r+1]] {
			z += float64(l.weights[e.at] * float64(e.value))
		}
		all.AddWeighted(float32(sigmoid(z)), label, of.weight(r), nil)
	}
	return eval.Merge([]*eval.Accumulator{all})
}
