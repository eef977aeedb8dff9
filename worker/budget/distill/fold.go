package distill

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// In an exported model, the statistic of a single column is only a function of the id. Folding adds its effect to the id's
// first-order weight, which saves a table with the same keys and a lookup.

// Foldable returns the statistics of a model that can be folded, without their weights.
func (n *Net) Foldable() (all []frontier.Fold) {
	if n.Job.Spec.Model.FieldScales { // they would multiply what is added to a weight
		return nil
	}
	if n.Job.Head().Logits != 1 || len(n.Plan.Columns) == 0 || n.Plan.Columns[0].Name != model.Linear {
		return nil
	}
	fields := n.Job.Spec.Data.ResolvedFields()
	for f, of := range fields {
		if of.Unused || len(of.Cross) != 1 {
			continue
		}
		id := slices.IndexFunc(fields, func(other job.Field) bool { return other.Name == of.Cross[0] })
		parts := n.Plan.Fields[id]
		single := fields[id].Type == "categorical" && fields[id].Separator+fields[id].Sequence == ""
		if !single || len(parts) != 1 || parts[0].Key != (embedding.Key{}) || len(n.Plan.Tables[parts[0].Table].Fields) > 1 {
			continue
		}
		for s, counter := range n.Plan.StatisticsOf(f) {
			all = append(all, frontier.Fold{Field: f, At: s.At, Kind: s.Kind, Counter: n.Sources[len(n.Plan.Tables)+counter],
				Into: n.Sources[parts[0].Table], Weights: make([]float32, len(s.Rows))})
		}
	}
	return all
}

// fold returns a model with all statistics folded that can be, or nil if there are none.
func (t *Teacher) fold(ctx context.Context, from *Net, seed uint64) (*Net, error) {
	folds := from.Foldable()
	if len(folds) == 0 {
		return nil, nil
	}
	n := t.cut(from, []edit{func(s *job.Spec) {
		for _, f := range folds {
			s.Data.Fields[f.Field].Unused = true
		}
	}})
	if n == nil {
		return nil, nil
	}
	n.Folds = folds
	for round := range uint64(foldRounds) { // the network has learned to stand in for the statistics, and must give that up again
		t.fitFolds(n)
		if err := t.tune(ctx, n, seed+round); err != nil {
			return nil, err
		}
	}
	t.fitFolds(n)
	return n, nil
}

const foldRounds = 3

// numbers returns those that a folded statistic has for a record.
func (b *batch) numbers(f frontier.Fold, record int) []float32 {
	return b.seen.Weights[int(b.seen.Offsets[record*b.Fields+f.Field])+f.At:][:len(f.Weights)]
}

// addFolded adds a multiple of the effects of the folded statistics to the logits of a batch.
func (n *Net) addFolded(logits []float32, b *batch, times float32) {
	for _, f := range n.Folds {
		for r := range logits {
			logits[r] += float32(times * kernel.Dot(f.Weights, b.numbers(f, r)))
		}
	}
}

// fitFolds corrects their weights by least squares, toward the teacher's logits.
func (t *Teacher) fitFolds(n *Net) {
	if len(n.Folds) == 0 {
		return
	}
	var x []float32 // for each record, the numbers of all statistics and then the error
	records := 0
	// The exams come first, because they have the counts that later records get. Their labels play no part.
	batches := t.compared()
	for i, logits := range each(n, batches, func(own *Net, b *batch) []float32 { return slices.Clone(own.forward(b)) }) {
		b := batches[i]
		for r, logit := range logits {
			for _, f := range n.Folds {
				x = append(x, b.numbers(f, r)...)
			}
			x = append(x, b.logits[r]-logit)
		}
		records += b.N
	}
	// The error is one more input of a layer, and the others must stand in for it.
	width := len(x) / records
	change := make([]float32, width)
	change[width-1] = 1
	inputsOf(x, width).refit(change, []float32{0}, numbering.UpTo(width-1))
	for i, f := range n.Folds {
		n.Folds[i].Weights = change[:len(f.Weights)]
		kernel.Add(n.Folds[i].Weights, f.Weights)
		change = change[len(f.Weights):]
	}
	t.levelOn(n, batches)
}
