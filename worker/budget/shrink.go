package budget

import (
	"cmp"
	"context"
	"errors"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// Shrink is Export for any model that trained.Resolve finds. It uses the model's checkpoint if there is one.
func Shrink(ctx context.Context, location, dir string, o Options) (written *artifact.Manifest, err error) {
	from, err := trained.ResolveWarmStart(ctx, location)
	if err != nil {
		return nil, err
	}
	if from.Checkpoint != "" {
		return Export(ctx, from.Checkpoint, dir, o)
	}
	err = withModel(ctx, from.Artifact, func(m *probe.Model) error {
		if m.Artifact.Manifest.Compact() {
			return fault.Input(artifact.ErrCompact)
		}
		if m.Job.Spec.Data.Events != nil {
			return fault.Input(errors.New("a budget needs the records of the event log, which lie beside the checkpoints: name the working directory or the model store"))
		}
		c := candidatesOf(func(ctx context.Context) (*full, *full, error) {
			m, err := openUncounted(ctx, from.Artifact, cmp.Or(o.Root, trained.DataRoot(ctx, from.Artifact)), true)
			if err == nil {
				m.hideSeen(m.Job)
			}
			return m, nil, err
		})
		c.store.Hash = m.Artifact.Manifest.StateHash
		if written, err = c.export(ctx, m.Job, dir, o); err == nil && written == nil {
			written, err = m.Artifact.Copy(ctx, dir)
		}
		return err
	})
	return written, err
}

// openUncounted opens an artifact, with the frequencies of its training data. With final, those include the records of its
// final stage if its job has one.
func openUncounted(ctx context.Context, model, root string, final bool) (m *full, err error) {
	err = trained.InScratch(func(scratch string) error {
		dir, frequencies, err := counted(ctx, model, root, scratch, final)
		if err == nil {
			m, err = openCounted(ctx, dir, frequencies, root)
		}
		return err
	})
	return m, err
}
