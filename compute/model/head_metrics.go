package model

import (
	"cmp"
	"fmt"
	"iter"
	"math"

	"github.com/fathom-train/fathom/compute/eval"
)

// LearnedPositive has the bits of a NaN that stands for a label 1 on which an earlier job has trained. It is a missing label,
// but the record still counts for the conditional probability of a task that has this one as its Task.Given.
const LearnedPositive = 0x7fc00100

// weighted is a label with the weight that it has in the metrics.
type weighted struct{ label, weight float32 }

// labelled yields the numbers and the labels of the records that an output is measured on. weights may be empty.
func (h *Head) labelled(output int, labels, weights []float32) iter.Seq2[int, weighted] {
	return func(yield func(int, weighted) bool) {
		task := h.Outputs[output].task
		given, known := h.tasks[task].given, h.knownShare(task, labels, weights)
		for i := range len(labels) / len(h.tasks) {
			y, w := row(labels, i, len(h.tasks)), weightAt(weights, i)
			if given >= 0 && y[given] == 0 {
				w *= known
			}
			if y[task] == y[task] && w > 0 && (output == task || y[given] == 1 || math.Float32bits(y[given]) == LearnedPositive) && !yield(i, weighted{y[task], w}) {
				return
			}
		}
	}
}

func weightAt(weights []float32, i int) float32 {
	if len(weights) == 0 {
		return 1
	}
	return weights[i]
}

// knownShare returns the share of the clicks whose purchase is known, for a task that has Task.Given. Records without a click
// always have the label 0, so they must count that much less.
func (h *Head) knownShare(task int, labels, weights []float32) float32 {
	var known, all float64
	for i, given := 0, h.tasks[task].given; given >= 0 && i < len(labels)/len(h.tasks); i++ {
		if y, w := row(labels, i, len(h.tasks)), float64(weightAt(weights, i)); y[given] == 1 {
			if all += w; y[task] == y[task] {
				known += w
			}
		}
	}
	if all == 0 {
		return 1
	}
	return float32(known / all)
}

// measured returns what an output is measured by in record i.
func (h *Head) measured(o *Output, predictions []float32, i int) []float32 {
	if h.Retrieval != nil {
		return row(predictions, i, ranksWidth)
	}
	return o.Of(row(predictions, i, h.Width))
}

// Measure adds records to an evaluation. For retrieval it takes Ranks instead of predictions. weights and groups may be empty.
func (h *Head) Measure(acc *eval.Accumulator, predictions, labels, weights []float32, groups []uint64) {
	for k, o := range h.Outputs {
		t, part := &h.tasks[o.task], acc
		if !h.Plain {
			part = acc.Part(k)
		}
		sums := part.Sums(t.sums())
		for i, y := range h.labelled(k, labels, weights) {
			p := h.measured(&o, predictions, i)
			score, label := t.ranked(p, y.label)
			if part.AddGraded(score, label, y.label, y.weight, groups[min(i, len(groups)):]); score == score {
				t.tally(sums, p, y.label, float64(y.weight))
			}
		}
	}
}

// Record is how an output has done on one record.
type Record struct {
	Loss float64
	// Score and Label are what the AUC ranks. Where each record has an AUC of its own instead, Score is that and Label is -1.
	Score, Label float32
	// Truth is the label as the task has it, and Weight how much the record counts.
	Truth, Weight float32
}

// Records yields the records that have a label for an output and a weight above 0, with their numbers. weights may be empty.
func (h *Head) Records(output int, predictions, labels, weights []float32) iter.Seq2[int, Record] {
	return func(yield func(int, Record) bool) {
		o := &h.Outputs[output]
		for i, y := range h.labelled(output, labels, weights) {
			t, p := &h.tasks[o.task], h.measured(o, predictions, i)
			score, label := t.ranked(p, y.label)
			if own, ok := t.objective.(interface {
				auc([]float32, float32) float64
			}); ok {
				score, label = float32(own.auc(p, y.label)), -1
			}
			if !yield(i, Record{t.loss(p, y.label), score, label, y.label, y.weight}) {
				return
			}
		}
	}
}

// Result is that of a collector of what Measure has accumulated. With tasks, Parts has the result of each output, and the
// metrics beside it are the weighted means over the tasks that have them.
func (h *Head) Result(c *eval.Collector) (eval.Result, error) {
	r, err := c.Result()
	if err != nil || h.Plain || r.Samples == 0 && len(r.Parts) == 0 {
		return r, err
	}
	if len(r.Parts) != len(h.Outputs) {
		return r, fmt.Errorf("the scores are those of %d outputs, and the model has %d", len(r.Parts), len(h.Outputs))
	}
	for k, o := range h.Outputs {
		part, t := &r.Parts[k], &h.tasks[o.task]
		if len(part.Sums) != t.sums() {
			return r, fmt.Errorf("the scores of %s are not those of a %s task", o.Name, o.Type)
		}
		if part.Task, part.Type = o.Name, o.Type; part.Samples > 0 {
			t.finish(part)
		}
		r.Weight, r.Effective = max(r.Weight, part.Weight), max(r.Effective, part.Effective)
		r.Samples, r.GroupedSamples, r.Invalid = max(r.Samples, part.Samples), max(r.GroupedSamples, part.GroupedSamples), max(r.Invalid, part.Invalid)
	}
	h.average(&r)
	return r, nil
}

// Merge is Result for blocks that this Head has measured, in their order.
func (h *Head) Merge(blocks ...*eval.Accumulator) eval.Result {
	c := new(eval.Collector)
	for i, a := range blocks {
		c.Add(i, a)
	}
	r, err := h.Result(c)
	if err != nil {
		panic(fmt.Sprintf("compute/model: BUG: %v", err)) // the collector has no file
	}
	return r
}

func (h *Head) average(r *eval.Result) {
	mean := func(of func(part *eval.Result) (float64, bool)) (float64, bool) {
		var sum, total float64
		for k, o := range h.Tasks() {
			if v, has := of(&r.Parts[k]); has && r.Parts[k].Samples > 0 {
				sum, total = sum+float64(float64(o.Weight)*v), total+float64(o.Weight)
			}
		}
		return sum / cmp.Or(total, 1), total > 0
	}
	r.AUC, r.HasAUC = mean(func(p *eval.Result) (float64, bool) { return p.AUC, !p.OneLabel() })
	r.GAUC, _ = mean(func(p *eval.Result) (float64, bool) { return p.GAUC, p.GroupedSamples > 0 })
	r.LogLoss, _ = mean(func(p *eval.Result) (float64, bool) { return p.LogLoss, true })
	r.BaseLoss, _ = mean(func(p *eval.Result) (float64, bool) { return p.BaseLoss, true })
	r.Values = map[string]float64{}
	for _, m := range eval.Metrics() {
		if v, has := mean(func(p *eval.Result) (v float64, has bool) { v, has = p.Values[m.Name]; return }); has {
			r.Values[m.Name] = v
		}
	}
}

// Calibrated returns the tasks with the slopes and offsets that fit an evaluation, given its Result. Of a product of
// probabilities each factor is fitted, so that a purchase never becomes likelier than its click.
func (h *Head) Calibrated(c *eval.Collector, r eval.Result) (tasks []Task) {
	for _, t := range h.tasks {
		if t.own < len(r.Parts) && r.Parts[t.own].Samples > 0 && r.Invalid == 0 {
			slope, offset := t.calibrate(c.Part(t.own), r.Parts[t.own])
			t.Slope, t.Offset = float32(slope*float64(t.slope)), float32(float64(slope*float64(t.Offset))+offset)
		}
		tasks = append(tasks, t.Task)
	}
	return tasks
}
