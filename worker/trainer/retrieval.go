package trainer

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/huge"
)

// InBatch is the loss of a retrieval task on batches. It is for one goroutine.
type InBatch struct {
	loss model.InBatch
	ids  []uint64
}

// Loss is that of model.InBatch, for the vectors that the network has computed from a batch.
func (l *InBatch) Loss(d *job.Data, dVectors, vectors []float32, b *dataset.Batch, scale float32) float64 {
	task, id := d.Retrieval(), d.ItemID()
	l.ids = grow(l.ids, b.N)
	for i := range l.ids {
		l.ids[i] = uint64(b.Values(i, id)[0])
	}
	share := b.Items.Share
	if task.Uncorrected || b.Items.Counted == 0 {
		share = nil
	}
	return l.loss.Loss(dVectors, vectors, l.ids, b.Samples, share, task.Temperature, scale)
}

// ranker finds the place of each record's item in the whole catalog. Ties count against the record.
type ranker struct {
	*dataset.Items
	id      int
	seen    []int
	scale   float32
	vectors *gemm.Packed
	version uint64 // of the model that they are from
	// counts are those of all items, ascending.
	counts        []int32
	scores, ranks []float32
}

// ItemVectors returns those of a catalog. towers runs the network on a piece of it.
func ItemVectors(items *dataset.Items, towers func(*dataset.Batch) ([]float32, error)) (all []float32, err error) {
	for _, piece := range items.Pieces {
		both, err := towers((*dataset.Batch)(piece))
		if err != nil {
			return nil, err
		}
		width := len(both) / piece.N / 2
		if all == nil {
			all = huge.Make[float32](len(items.Places) * width)[:0]
		}
		for pair := range slices.Chunk(both, 2*width) {
			all = append(all, pair[width:]...)
		}
	}
	return all, nil
}

func newRanker(d *job.Data, items *dataset.Items, towers func(*dataset.Batch) ([]float32, error)) (*ranker, error) {
	if items == nil {
		return nil, &dataset.InputError{Msg: "a retrieval model cannot be measured without a catalog"}
	}
	vectors, err := ItemVectors(items, towers)
	if err != nil {
		return nil, err
	}
	n := len(items.Places)
	r := &ranker{Items: items, id: d.ItemID(), seen: d.SeenItems(), scale: 1 / d.Retrieval().Temperature, vectors: gemm.Pack(n, len(vectors)/n, vectors)}
	for id := range items.Places {
		r.counts = append(r.counts, items.Counts[id])
	}
	slices.Sort(r.counts)
	return r, nil
}

// rankedRows is how many records have the scores of all items in memory at a time.
const rankedRows = 24

// rank returns the model.Ranks of a batch, given the results of the network. They are valid until the next call.
func (r *ranker) rank(towers []float32, b *dataset.Batch) []float32 {
	items, width := len(r.Places), len(towers)/max(1, b.N)
	r.ranks = r.ranks[:0]
	for lo := 0; lo < b.N; lo += rankedRows {
		n := min(rankedRows, b.N-lo)
		r.scores = grow(r.scores, n*items)
		gemm.GemmPacked(n, 0, towers[lo*width:], width, r.vectors, r.scores, items, gemm.Epilogue{})
		for i := range n {
			r.ranks = r.rankOne(r.scores[i*items:][:items], b, lo+i).Append(r.ranks)
		}
	}
	return r.ranks
}

// excluded is a score that is far below any cosine.
const excluded = -1e4

func (r *ranker) rankOne(scores []float32, b *dataset.Batch, record int) model.Ranks {
	id := b.Values(record, r.id)[0]
	rarer, _ := slices.BinarySearch(r.counts, r.Counts[id])
	items, popular, known := len(scores), len(scores)-rarer, float32(min(r.Counted, 1))
	for _, field := range r.seen {
		for _, k := range b.Values(record, field) {
			if at, listed := r.Places[k]; listed && scores[at] != excluded {
				if scores[at], items = excluded, items-1; r.Counts[k] >= r.Counts[id] {
					popular--
				}
			}
		}
	}
	n := float32(max(items, 1))
	at, listed := r.Places[id]
	if !listed || scores[at] == excluded {
		return model.Ranks{Model: n + 1, Popular: known * (n + 1), Items: n, Loss: kernel.Log(n)}
	}
	own, place := scores[at], len(scores)
	for _, s := range scores {
		place -= int(math.Float32bits(s-own) >> 31) // without a branch, which would be mispredicted
	}
	kernel.Scale(r.scale, scores)
	kernel.SoftmaxRows(scores, len(scores))
	return model.Ranks{Model: float32(place), Popular: known * float32(popular), Items: n, Loss: -kernel.Log(max(scores[at], 1e-30))}
}

// evaluateRanks is Evaluate for a retrieval task. gather fills the model's input from a slot.
func (t *Trainer) evaluateRanks(ctx context.Context, acc *eval.Accumulator, split string, version uint64, ranges iter.Seq2[int64, int64], gather func(*slot)) error {
	return t.scan(ctx, split, version, ranges, func(s *slot, _ int64) (err error) {
		if t.ranker == nil || t.ranker.version != version {
			t.ranker, err = newRanker(&t.cfg.Job.Spec.Data, s.data.Items, func(b *dataset.Batch) ([]float32, error) {
				items := &slot{dense: s.dense, data: *b}
				if err := t.pullToScore(ctx, items, version, nil); err != nil {
					return nil, err
				}
				gather(items)
				return t.towers(items)
			})
			if err != nil {
				return err
			}
			t.ranker.version = version
		}
		gather(s)
		vectors, err := t.towers(s)
		if err == nil {
			t.head.MeasureWeighted(acc, t.ranker.rank(vectors, s.asRead()), s.data.Truth(0, s.data.N), s.data.Samples, nil)
		}
		return err
	})
}

// TowersAt returns what runs the network of a retrieval task on batches, with the weights of a version.
func (t *Trainer) TowersAt(ctx context.Context, version uint64) func(*dataset.Batch) ([]float32, error) {
	dense := &denseSet{values: t.newDense()}
	return func(b *dataset.Batch) ([]float32, error) {
		s := &slot{dense: dense, data: *b}
		if err := t.pullToScore(ctx, s, version, dense.values); err != nil {
			return nil, err
		}
		t.gather(s, false)
		return t.towers(s)
	}
}

// towers runs the network of a retrieval task on what has been gathered.
func (t *Trainer) towers(s *slot) ([]float32, error) {
	vectors := t.forward(s, false)
	if x, bad := unusable(vectors); bad {
		return nil, fmt.Errorf("the vector of a user or an item has the value %v: check the numeric fields for extreme values", x)
	}
	return vectors, nil
}

// Towers returns the user's vector and the item's for each sample of a retrieval task, valid until the next call.
func (s *Scorer) Towers(ctx context.Context, r *dataset.Records) ([]float32, error) {
	if err := s.gather(ctx, r); err != nil {
		return nil, err
	}
	return s.t.towers(&s.s)
}

func (s *Scorer) onBatches(ctx context.Context) func(*dataset.Batch) ([]float32, error) {
	return func(b *dataset.Batch) ([]float32, error) { return s.Towers(ctx, &dataset.Records{Batch: *b}) }
}

// ItemVectors returns those of a catalog.
func (s *Scorer) ItemVectors(ctx context.Context, items *dataset.Items) ([]float32, error) {
	return ItemVectors(items, s.onBatches(ctx))
}

// Measured returns what model.Head.Measure takes: the predictions, or for a retrieval task the ranks.
func (s *Scorer) Measured(ctx context.Context, b *dataset.Batch) (_ []float32, err error) {
	if s.t.head.Retrieval == nil {
		return s.Score(ctx, &dataset.Records{Batch: *b})
	}
	if s.t.ranker == nil || s.t.ranker.Items != b.Items {
		if s.t.ranker, err = newRanker(&s.t.cfg.Job.Spec.Data, b.Items, s.onBatches(ctx)); err != nil {
			return nil, err
		}
	}
	vectors, err := s.onBatches(ctx)(b)
	if err != nil {
		return nil, err
	}
	return s.t.ranker.rank(vectors, b), nil
}
