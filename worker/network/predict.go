package network

import (
	"iter"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
)

// Predict returns the predictions of a head for the samples of a slot, valid until the next call. The samples of an indexed slot
// go through the model a few at a time, so that their values stay in a near cache.
func (net *Network) Predict(s *Slot, head *model.Head) []float32 {
	if !net.scoresInSpans() || s.shared > 0 || s.context != nil {
		net.gather(s, false)
		return net.score(s, head)
	}
	size := min(PieceRows, net.spanSamples()*parallel.Threads())
	net.lines.load(s)
	net.logits = net.logits[:0]
	for lo := 0; lo < s.Data.N; lo += size {
		n := min(size, s.Data.N-lo)
		net.input = net.Plan.Room(net.input, embedding.Samples{N: n})
		span{net.lines, net.input, lo, n}.gather(net.lines.parts(n * s.Data.Fields))
		in := model.Input{N: n, Columns: net.input, Dense: s.Data.DenseOf(lo, lo+n)}
		net.logits = append(net.logits, net.model.Forward(s.Dense, in)...)
	}
	net.probs = head.Predict(net.probs, net.logits)
	return net.probs
}

// score returns the predictions for the model's input, valid until the next call.
func (net *Network) score(s *Slot, head *model.Head) []float32 {
	net.probs = head.Predict(net.probs, net.forward(s, false))
	return net.probs
}

func (net *Network) negativeRate() float32 { return float32(net.cfg.Job.Spec.Data.NegativeRate) }

// scoredSamples is how many samples go through a model at a time that trains on whole lanes. In scoring, they do not depend on
// each other either.
const scoredSamples = 240

// scoresInSpans reports whether the slots are indexed and the model has no histories.
func (net *Network) scoresInSpans() bool {
	return net.lines != nil && len(net.input) == len(net.columns)
}

// spanSamples returns how many samples one thread then takes through the model at a time.
func (net *Network) spanSamples() int {
	if net.separate != nil {
		return net.separate.PieceSamples()
	}
	return scoredSamples
}

// PieceRows is how many records are read and scored at a time. A record's score does not depend on it.
const PieceRows = 2048

// Range is the rows [Lo, Hi) of a split.
type Range struct{ Lo, Hi int64 }

// Pieces cuts [lo, hi) into ranges of at most the given number of rows.
func Pieces(rows, lo, hi int64) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for at := lo; at < hi; at += rows {
			if !yield(Range{at, min(at+rows, hi)}) {
				return
			}
		}
	}
}
