package model

import (
	"errors"
	"math"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
)

// Retrieval is the type of a task that finds a user's items in a catalog. Its network computes two vectors of length 1, and its
// prediction for a record is their product. InBatch is its loss in training, and it is measured by Ranks.
const Retrieval = "retrieval"

var retrievalTask = taskType{name: Retrieval, metrics: []string{eval.Recall, eval.NDCG}, build: func(t Task) (objective, error) {
	if len(t.Item) == 0 {
		return nil, errors.New("item: list the fields of the item, its id first")
	}
	return ranking{t.K}, nil
}}

// Ranks takes the place of the predictions for a record when a retrieval task is measured.
type Ranks struct {
	// Model is the place of the record's item among so many Items, from 1. Popular is its place by popularity, or 0 if that is
	// not known. An item that cannot be recommended comes behind all.
	Model, Popular, Items float32
	// Loss is the cross entropy of the softmax over all items.
	Loss float32
}

// Append appends the numbers that Head.Measure takes.
func (r Ranks) Append(dst []float32) []float32 {
	return append(dst, r.Model, r.Popular, r.Items, r.Loss)
}

const ranksWidth = 4

func ranksOf(p []float32) Ranks { return Ranks{p[0], p[1], p[2], p[3]} }

// ranking measures the first k items.
type ranking struct{ k int }

func (ranking) size() int { return 1 }

func (ranking) loss(p []float32, _ float32) float64 { return float64(ranksOf(p).Loss) }

// auc is the share of the other items that rank below the right one.
func (ranking) auc(p []float32, _ float32) float64 {
	r := ranksOf(p)
	return float64(max(0, r.Items-r.Model) / max(1, r.Items-1))
}

// ranked only counts the record, or marks it as invalid.
func (ranking) ranked(p []float32, _ float32) (score, label float32) { return 0 * ranksOf(p).Loss, 0 }

// The sums of a retrieval task. Hits and gains are those of the model, and then those of popularity.
const (
	sumHits = 2 * iota
	sumGains
	sumCrossEntropy // of the model, and of guessing
	sumShareBelow   // and behind it the records whose popularity is known
	rankingSums
)

func (ranking) sums() int { return rankingSums }

func (m ranking) tally(sums []float64, p []float32, y float32, weight float64) {
	r := ranksOf(p)
	for i, rank := range [...]float32{r.Model, r.Popular} {
		if rank >= 1 && rank <= min(float32(m.k), r.Items) {
			sums[sumHits+i] += weight
			sums[sumGains+i] += weight * math.Ln2 / kernel.Ln(1+float64(rank))
		}
	}
	sums[sumCrossEntropy] += float64(weight * float64(r.Loss))
	sums[sumCrossEntropy+1] += float64(weight * kernel.Ln(float64(r.Items)))
	sums[sumShareBelow] += float64(weight * m.auc(p, y))
	sums[sumShareBelow+1] += float64(weight * float64(min(r.Popular, 1)))
}

func (m ranking) finish(r *eval.Result) {
	mean := func(sum int) float64 { return r.Sums[sum] / r.Weight }
	r.LogLoss, r.BaseLoss, r.AUC, r.HasAUC, r.Reliability = mean(sumCrossEntropy), mean(sumCrossEntropy+1), mean(sumShareBelow), true, nil
	if r.Values = map[string]float64{"k": float64(m.k), eval.Recall: mean(sumHits), eval.NDCG: mean(sumGains)}; mean(sumShareBelow+1) > 0 {
		r.Values[eval.Popular+eval.Recall], r.Values[eval.Popular+eval.NDCG] = mean(sumHits+1), mean(sumGains+1)
	}
}

// InBatch is the loss of a retrieval task: a softmax over the different items of a lane. It is for one goroutine.
type InBatch struct {
	column              map[uint64]int
	first               []int // the record whose vector stands for each item
	items, dItems       []float32
	corrections, logits []float32
}

// inBatchRows is how many records have their logits in memory at a time.
const inBatchRows = 96

// Loss returns the sum of the records' losses, and overwrites dVectors with scale times its gradient. vectors are the results of
// the network, and ids tell which records have the same item. weights may be empty.
//
// Popular items are negatives more often than others, which would teach the model to avoid them. So unless share is nil, the
// logarithm of an item's chance to be in the lane is taken off its logits (Yi et al. 2019). share is its share of all records.
func (b *InBatch) Loss(dVectors, vectors []float32, ids []uint64, weights []float32, share func(id uint64) float64, temperature, scale float32) (sum float64) {
	n := len(ids)
	d := len(vectors) / n / 2
	b.collect(vectors, ids, share, d)
	items := len(b.first)
	kernel.Scale(1/temperature, b.items)
	b.dItems = layer.Grow(b.dItems, len(b.items))
	clear(dVectors)
	for lo := 0; lo < n; lo += inBatchRows {
		rows, users := min(inBatchRows, n-lo), vectors[2*d*lo:]
		b.logits = layer.Grow(b.logits, rows*items)
		gemm.GemmWith(false, true, rows, items, d, users, 2*d, b.items, d, b.logits, items, gemm.Epilogue{Bias: b.corrections})
		for i := range rows {
			p, right, weight := row(b.logits, i, items), b.column[ids[lo+i]], float32(1)
			if layer.Softmax(p); len(weights) > 0 {
				weight = weights[lo+i]
			}
			sum -= float64(weight * kernel.Log(max(p[right], 1e-30)))
			p[right]--
			kernel.Scale(weight*scale, p)
		}
		gemm.Gemm(false, false, rows, d, items, b.logits, items, b.items, d, dVectors[2*d*lo:], 2*d, false)
		gemm.Gemm(true, false, items, d, rows, b.logits, items, users, 2*d, b.dItems, d, lo > 0)
	}
	for c, i := range b.first {
		kernel.Axpy(1/temperature, row(b.dItems, c, d), row(dVectors, 2*i+1, d))
	}
	return sum
}

// collect finds the different items, in the order in which they occur.
func (b *InBatch) collect(vectors []float32, ids []uint64, share func(uint64) float64, d int) {
	if clear(b.column); b.column == nil {
		b.column = map[uint64]int{}
	}
	b.first, b.items, b.corrections = b.first[:0], b.items[:0], b.corrections[:0]
	for i, id := range ids {
		if _, seen := b.column[id]; seen {
			continue
		}
		chance := 1.0
		if share != nil {
			chance -= kernel.Pow(max(1-share(id), leastProbability), float64(len(ids)))
		}
		b.column[id] = len(b.first)
		b.first, b.items, b.corrections = append(b.first, i), append(b.items, row(vectors, 2*i+1, d)...), append(b.corrections, -float32(kernel.Ln(chance)))
	}
}
