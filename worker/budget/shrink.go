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
			place := dataPlace{cmp.Or(o.Root, trained.DataRoot(ctx, from.Artifact)), m.Job.Spec.Data.Copies}
			m, err := openUncounted(ctx, from.Artifact, place, true)
			if err == nil {
				m.hideSeen(m.Job)
			}
			return m, nil, err
		})
		c.store.Hash, c.attached = m.Artifact.Manifest.StateHash, m.Artifact.Manifest.About
		if written, err = c.export(ctx, m.Job, dir, o); err == nil && written == nil {
			written, err = m.Artifact.Copy(ctx, dir)
		}
		return err
	})
	return written, err
}

// openUncounted opens an artifact, with the frequencies of its training data. With final, those include the records of its
// final stage if its job has one.
func openUncounted(ctx context.Context, model string, place dataPlace, final bool) (m *full, err error) {
	err = trained.InScratch(func(scratch string) error {
		dir, frequencies, err := counted(ctx, model, place, scratch, final)
		if err == nil {
			m, err = openCounted(ctx, dir, frequencies, place)
		}
		return err
	})
	return m, err
}
