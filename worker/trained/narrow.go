package trained

import (
	"context"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// writeTrained is Write for the model of a job. The winner of spec.search trains with the supernet's network, and its
// artifact leaves out the weights of the dimensions that its fields lack. That changes no score.
func writeTrained(ctx context.Context, j *job.Job, dir string, about artifact.About, src artifact.Source) (*artifact.Manifest, error) {
	if j.Spec.Search == nil || j.Spec.Train.Compute == model.BF16 { // which adds its terms in pairs
		return Write(ctx, dir, about, src)
	}
	served, err := job.FromJSON(about.Job)
	if err != nil {
		return nil, err
	}
	narrow := *served
	narrow.Spec.Model.NarrowInputs = true
	return WriteAs(ctx, dir, about, src, served, &narrow)
}

// WriteAs is Write for a source of one job, as the model of another whose network may lack some of its weights.
func WriteAs(ctx context.Context, dir string, about artifact.About, src artifact.Source, was, is *job.Job) (*artifact.Manifest, error) {
	wide, err := was.Network()
	if err != nil {
		return nil, err
	}
	narrow, err := is.Network()
	if err != nil {
		return nil, err
	}
	if moves := model.NestedAxes(narrow).Moves(model.NestedAxes(wide)); len(moves) > 0 {
		about.Job, src = is.JSON(), narrowed{src, about.Tensors, moves}
		if about.Tensors, err = TensorsOf(is); err != nil {
			return nil, err
		}
	}
	return Write(ctx, dir, about, src)
}

type narrowed struct {
	artifact.Source
	tensors []artifact.Tensor
	moves   map[string]model.Move
}

func (n narrowed) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	return n.Source.Read(ctx, i, rows, func(id uint16, weights []float32) error {
		if int(id) < len(n.tensors) {
			if m, moved := n.moves[n.tensors[id].Name]; moved {
				weights = m.Apply(weights)
			}
		}
		return dense(id, weights)
	})
}
