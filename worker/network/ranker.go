package network

import (
	"context"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Ranker finds the place of each record's item in the whole catalog. Ties count against the record.
//
// It goes through a large catalog in parts, each of which is an even sample of it. A record is done once its item cannot be among the
// first k. So recall and NDCG are exact, while a later place and the loss are estimated from the parts that the record has met.
type Ranker struct {
	*dataset.Items
	id    int
	seen  []int
	scale float32
	// exact is up to which place a record meets all items.
	exact int
	// Item i is in part i % parts.
	parts, width int
	vectors      []float32
	// counts are those of all items, ascending.
	counts               []int32
	users, scores, ranks []float32
}

// partItems is the most items of a part. It bounds what a validation costs beside the vectors of the items.
const partItems = 1 << 16

// NewRanker computes the vectors of all items, on up to the given number of threads.
func NewRanker(ctx context.Context, j *job.Job, items *dataset.Items, threads int, towers threadTowers) (*Ranker, error) {
	if items == nil {
		return nil, &dataset.InputError{Msg: "a retrieval model cannot be measured without a catalog"}
	}
	vectors, err := itemVectors(ctx, items, threads, towers)
	if err != nil {
		return nil, err
	}
	d, n := &j.Spec.Data, len(items.Places)
	r := &Ranker{Items: items, id: d.ItemID(), seen: d.SeenItems(), scale: 1 / d.Retrieval().Temperature, exact: d.Retrieval().K,
		parts: (n + partItems - 1) / partItems, width: len(vectors) / n, vectors: vectors}
	if metric := j.Spec.Train.Monitor.Metric; metric != eval.NDCG && metric != eval.Recall { // no estimate may choose the epoch
		r.exact = n
	}
	for id := range items.Places {
		r.counts = append(r.counts, items.Counts[id])
	}
	slices.Sort(r.counts)
	return r, nil
}

// twin returns a Ranker for another goroutine. They share the vectors of the items.
func (r *Ranker) twin() *Ranker {
	twin := *r
	twin.users, twin.scores, twin.ranks = nil, nil, nil
	return &twin
}

// standing is what is known of the place of a record's item.
type standing struct {
	model.Ranks
	user []float32
	// own is the place of its item in the catalog, and score is its score. barred has those that the user has seen.
	own    int
	score  float32
	barred []int
	// met counts the other items that it was compared with, and ahead those whose score is at least its own.
	met, ahead int
	// odds is the sum of their probabilities, divided by its own.
	odds float64
}

// rankedRows is how many records have the scores of a part in memory at a time.
const rankedRows = 96

// rank returns the model.Ranks of a batch, given the results of the network. They are valid until the next call.
func (r *Ranker) rank(towers []float32, b *dataset.Batch) []float32 {
	all := make([]standing, b.N)
	var open []*standing
	for i := range all {
		all[i].user = towers[2*i*r.width:][:r.width]
		if r.begin(&all[i], b, i) {
			open = append(open, &all[i])
		}
	}
	for part := range r.parts {
		for some := range slices.Chunk(open, rankedRows) {
			r.compare(some, part)
		}
		open = slices.DeleteFunc(open, func(s *standing) bool { return s.ahead >= r.exact })
	}
	r.ranks = r.ranks[:0]
	for i := range all {
		r.ranks = all[i].result().Append(r.ranks)
	}
	return r.ranks
}

// begin fills in what needs no other item's score, and reports whether the record's item can be recommended.
func (r *Ranker) begin(s *standing, b *dataset.Batch, record int) bool {
	id := b.Values(record, r.id)[0]
	rarer, _ := slices.BinarySearch(r.counts, r.Counts[id])
	popular := len(r.counts) - rarer
	barred := map[int32]bool{}
	for _, field := range r.seen {
		for _, k := range b.Values(record, field) {
			at, listed := r.Places[k]
			if !listed || barred[at] {
				continue
			}
			barred[at] = true
			s.barred = append(s.barred, int(at))
			if r.Counts[k] >= r.Counts[id] {
				popular--
			}
		}
	}
	n, known := float32(max(len(r.counts)-len(barred), 1)), float32(min(r.Counted, 1))
	at, listed := r.Places[id]
	if !listed || barred[at] {
		s.Ranks = model.Ranks{Model: n + 1, Popular: known * (n + 1), Items: n, Loss: kernel.Log(n)}
		return false
	}
	s.Ranks = model.Ranks{Model: 1, Popular: known * float32(popular), Items: n}
	s.own = int(at)
	var score [1]float32 // by the same operations as the others, so that equal vectors tie
	gemm.Gemm(false, true, 1, 1, r.width, s.user, r.width, r.vectors[s.own*r.width:], r.width, score[:], 1, false)
	s.score = score[0]
	return true
}

// compare lets some records meet the items of a part.
func (r *Ranker) compare(some []*standing, part int) {
	items := (len(r.counts) - part + r.parts - 1) / r.parts
	r.users = r.users[:0]
	for _, s := range some {
		r.users = append(r.users, s.user...)
	}
	r.scores = Grow(r.scores, len(some)*items)
	gemm.Gemm(false, true, len(some), items, r.width, r.users, r.width, r.vectors[part*r.width:], r.parts*r.width, r.scores, items, false)
	for i, s := range some {
		scores := r.scores[i*items:][:items]
		s.met += items
		for _, at := range append(s.barred, s.own) {
			if at%r.parts == part {
				scores[at/r.parts] = excluded
				s.met--
			}
		}
		s.add(scores, r.scale)
	}
}

// excluded is a score that is far below any cosine.
const excluded = -1e4

// add takes in the scores of other items, which it overwrites.
func (s *standing) add(scores []float32, scale float32) {
	behind, best := 0, s.score
	for _, x := range scores {
		behind += int(math.Float32bits(x-s.score) >> 31) // without a branch, which would be mispredicted
		if x > best {
			best = x
		}
	}
	s.ahead += len(scores) - behind
	for i, x := range scores {
		scores[i] = scale * (x - best)
	}
	kernel.ExpSlice(scores, scores)
	s.odds += float64(float64(kernel.Sum(scores)) * kernel.Exp64(float64(scale*(best-s.score))))
}

// result lets the items that the record has met stand for all others.
func (s *standing) result() model.Ranks {
	if s.met > 0 {
		each := float64(s.Items-1) / float64(s.met)
		s.Model = 1 + float32(math.Round(float64(s.ahead)*each))
		s.Loss = float32(kernel.Ln(min(1+float64(s.odds*each), 1e30)))
	}
	return s.Ranks
}
