package trainer

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/worker/dataset"
)

// batchLoss is loss for all samples of a batch, with the gradient of the listwise term. The sum that it returns is that of
// the pointwise losses, so that the curves of all jobs compare.
func (t *Trainer) batchLoss(logits []float32, b *dataset.Batch, scale float32) float64 {
	weight := t.cfg.Job.Spec.Train.Listwise
	scale /= 1 + weight // a mean of the two, so that a record counts as much against the weight decay as without it
	sum := t.loss(logits, b.Truth(0, b.N), t.sampleWeights(b), scale)
	if weight > 0 {
		t.targets = grow(t.targets, b.N)
		for i, y := range b.Labels {
			t.targets[i] = y * b.Weight(i)
		}
		layer.AddListwise(t.dLogits, logits, t.head.Logits, t.targets, b.Groups, weight*scale)
	}
	return sum
}

// checkLists looks at the first so many records, if there are enough to tell.
const listedRows, listedRowsMin = 4096, 100

// checkLists refuses training records whose groups are not consecutive, because the listwise term would do nothing.
func (t *Trainer) checkLists(ctx context.Context) error {
	if t.cfg.Job.Spec.Train.Listwise == 0 || t.cfg.HeldOut || t.train.Rows() < listedRowsMin || t.listed.Load() {
		return nil
	}
	var b dataset.Batch
	if err := t.train.Read(ctx, &b, 0, min(t.train.Rows(), listedRows)); err != nil {
		return err
	}
	followers := 0
	for i := 1; i < b.N; i++ {
		if b.Groups[i] == b.Groups[i-1] {
			followers++
		}
	}
	if 10*followers < b.N {
		const msg = "train.listwise needs the records of a group one after the other, but only %d of the first %d follow one of their group: sort the files by column %q, or remove the setting"
		return &dataset.InputError{Msg: fmt.Sprintf(msg, followers, b.N, t.cfg.Job.Spec.Data.Group)}
	}
	t.listed.Store(true)
	return nil
}
