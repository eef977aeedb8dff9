package train

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
)

// FindModel chooses what --from continues from: the model's checkpoint if that is intact, and else its artifact. whole is
// false if a run or a store has only the artifact, which lacks the optimizer state.
func FindModel(ctx context.Context, from string) (location string, whole bool, err error) {
	if from, err = bucket.Absolute(from); err != nil {
		return "", false, err
	}
	w, err := trained.ResolveWarmStart(ctx, from)
	switch {
	case err != nil && w.Home == "" && bucket.IsURL(from): // the cluster may be able to read it, or says what is wrong
		return from, true, nil
	case errors.Is(err, artifact.ErrNone) && w.Home == "": // it may be a folder of checkpoints
		if _, location, err = trained.NewestCheckpoint(ctx, from); err == nil {
			return location, true, nil
		}
	case err != nil:
	case w.Checkpoint != "" && (w.Artifact == "" || !checkpoint.Lost(new(checkpoint.Verifier).Verify(ctx, w.Checkpoint))):
		return w.Checkpoint, true, nil
	default:
		if _, err = artifact.ReadManifest(w.Artifact); !errors.Is(err, artifact.ErrEnsemble) { // other errors show when it is read
			return w.Artifact, w.Home == "", nil
		}
		err = fault.Input(err)
	}
	return "", false, fmt.Errorf("--from: %w", err)
}

// tellInherited says what becomes of the model that the job goes on from. Parts that keep all their weights are named only if verbose.
func tellInherited(ctx context.Context, c control.API, name string, verbose bool, tell func(string, ...any)) error {
	s, err := c.Status(ctx, name)
	if err != nil {
		return err
	}
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return err
	}
	parts := s.GetInherited()
	if verbose {
		tell("%s: continues from model %s, %s", name, j.Spec.From.StateHash, j.Spec.From.Model)
	} else {
		tell("%s: continues from %s", name, j.Spec.From.Model)
		parts = slices.DeleteFunc(slices.Clone(parts), keepsWeights)
	}
	for _, l := range inheritedLines(parts) {
		tell("  %s", l)
	}
	return nil
}

func keepsWeights(part *proto.Inherited) bool {
	whole := checkpoint.Inherited{Weights: 1, Of: 1, State: true}
	withoutState := checkpoint.Inherited{Weights: 1, Of: 1}
	return part.GetTaken() == whole.String() || part.GetTaken() == withoutState.String()
}

// inheritedNamed is how many parts with the same lot are named one by one.
const inheritedNamed = 8

// inheritedLines has a line for every lot that parts of the model have, in the order they come.
func inheritedLines(all []*proto.Inherited) []string {
	var lots []string
	parts := map[string][]string{}
	for _, i := range all {
		if parts[i.GetTaken()] == nil {
			lots = append(lots, i.GetTaken())
		}
		parts[i.GetTaken()] = append(parts[i.GetTaken()], i.GetName())
	}
	var lines []string
	for _, lot := range lots {
		names := parts[lot]
		more := ""
		if n := len(names) - inheritedNamed; n > 0 {
			names, more = names[:inheritedNamed], fmt.Sprintf(" and %d more", n)
		}
		line := text.Line(lot + ": " + strings.Join(names, ", ") + more)
		lines = append(lines, show.Wrap(line, 78)...)
	}
	return lines
}
