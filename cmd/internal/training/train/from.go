package train

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/coordinator/client"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/artifact"
)

// TuningFile has the state of fathom tune, in its working directory.
const TuningFile = "tuning.json"

// FindModel finds the model that run --from names. In the working directory of an earlier run it
// is the checkpoint of the trained model, which has the optimizers' state, else the exported model,
// which is not whole. In that of a tuning it is the model of the best trial.
func FindModel(ctx context.Context, from string) (location string, whole bool, err error) {
	if location, whole, err := newestIn(ctx, from); location != "" || err != nil {
		return location, whole, err
	}
	if strings.Contains(from, "://") {
		return from, true, nil
	}
	dir, err := filepath.Abs(from)
	if err != nil {
		return "", false, fmt.Errorf("--from %s: %w", from, err)
	}
	model := filepath.Join(dir, ArtifactDir)
	if _, err := os.Stat(filepath.Join(dir, JobFile)); err != nil {
		if _, err := export.ReadManifest(dir); err == nil {
			return dir, true, nil
		} else if errors.Is(err, export.ErrEnsemble) {
			return "", false, fault.Input(fmt.Errorf("--from %w", err))
		}
		if _, err := os.Stat(model); err == nil {
			return model, true, nil
		}
		if _, err := os.Stat(filepath.Join(dir, TuningFile)); err == nil {
			return "", false, fault.Input(fmt.Errorf("--from %s: the tuning there has no best model yet: finish it with fathom tune --resume", from))
		}
		_, location, err := artifact.NewestCheckpoint(ctx, dir)
		return location, true, err
	}
	hash, missing := trainedHash(dir, model)
	if missing != nil && hash == "" {
		return "", false, fault.Input(fmt.Errorf("--from %s: the run there has no trained model: %w", from, missing))
	}
	of, err := artifact.CheckpointOf(ctx, dir, hash)
	if err != nil {
		return "", false, err
	}
	if of != "" && (missing != nil || !damaged(ctx, of)) {
		return of, true, nil
	}
	if missing != nil {
		return "", false, fault.Input(fmt.Errorf("--from %s: the run there kept neither a checkpoint of its model %s (--set spec.checkpoint.at_end=true) nor an exported model: %w", from, hash, missing))
	}
	return model, false, nil
}

// newestIn is the newest model at a place that run --follow hands models out to, or in its working
// directory: the checkpoint, if it lies there intact. "" when the location is no such place.
func newestIn(ctx context.Context, place string) (location string, whole bool, err error) {
	if followed, err := Followed(place); err == nil && followed != nil {
		place = filepath.Join(place, ModelsDir)
	}
	if place, err = bucket.Absolute(place); err != nil {
		return "", false, err
	}
	if location, err = artifact.Newest(ctx, place); location == "" || err != nil {
		return "", false, err
	}
	model, err := export.Locate(ctx, place)
	if err == nil && location != model && damaged(ctx, location) {
		return model, false, nil
	}
	return location, true, err
}

// damaged reports whether a checkpoint fails its checksums. Other errors show when it is read.
func damaged(ctx context.Context, location string) bool {
	return checkpoint.Lost(new(checkpoint.Verifier).Verify(ctx, location))
}

// trainedHash is that of the model a run has exported, or after run --no-export of the one in its
// result; missing is why there is no exported one.
func trainedHash(dir, model string) (hash string, missing error) {
	exported, missing := export.ReadManifest(model)
	if missing == nil {
		return exported.StateHash, nil
	}
	var result report.Result
	if text, err := os.ReadFile(filepath.Join(dir, ResultFile)); err == nil && json.Unmarshal(text, &result) == nil {
		return result.ModelHash, missing
	}
	return "", missing
}

// tellInherited says what becomes of the model that the job goes on from.
func tellInherited(ctx context.Context, c client.API, name string, tell func(string, ...any)) error {
	s, err := c.Status(ctx, name)
	if err != nil {
		return err
	}
	j, err := job.FromJSON(s.GetSpec())
	if err != nil {
		return err
	}
	tell("%s: continues from model %s, %s", name, j.Spec.From.StateHash, j.Spec.From.Model)
	for _, l := range inheritedLines(s.GetInherited()) {
		tell("  %s", l)
	}
	return nil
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
	var rows [][]string
	for _, lot := range lots {
		names := parts[lot]
		more := ""
		if n := len(names) - inheritedNamed; n > 0 {
			names, more = names[:inheritedNamed], fmt.Sprintf(" and %d more", n)
		}
		rows = append(rows, []string{lot, strings.Join(names, ", ") + more})
	}
	return show.Columns("ll", rows)
}
