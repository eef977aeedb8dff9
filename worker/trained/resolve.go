package trained

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Names in a working directory.
const (
	ModelDir       = "artifact"    // the trained model, or that of a tuning's best trial
	CandidateDir   = "candidate"   // the trained model, for as long as it has not passed the publishing gate
	EnsembleDir    = "ensemble"    // a tuning's ensemble
	StoreDir       = "models"      // a follower's model store, unless it was given another
	CheckpointsDir = "checkpoints" // also in a model store, unless the job names another folder
	JobFile        = "job.json"
	WholeJobFile   = "job.yaml" // the job as a file, with the defaults still open for the next update
	ResultFile     = "result.json"
	TuningFile     = "tuning.json"
	FollowedFile   = "followed.json" // a follower's job
)

// Resolved says where the model is that a user has named.
type Resolved struct {
	// Model is what scores records: an artifact, which may be an ensemble, or a model store.
	Model string
	// Single is Model, except that it is the best trial of a tuning with an ensemble.
	Single string
	// Pointer is set if Model is a store, whose current model may change at any time.
	Pointer *artifact.Pointer
	// Home is the run's working directory or the store that may have the model's checkpoint, or "".
	Home string
}

// Resolve finds the model at a path or URL: an artifact, a model store, STORE/LABEL, or the working directory of a run,
// a tuning or a follower. The error wraps artifact.ErrNone if nothing there tells of a model.
func Resolve(ctx context.Context, location string) (Resolved, error) {
	has := func(name string) bool { return readMarker(ctx, location, name) != nil }
	r, none := resolveDirect(ctx, location)
	// People keep a link named like a store's pointer to their latest working directory.
	if _, name := checkpoint.Split(location, 1); name == artifact.NewestName && r.Pointer != nil && (has(JobFile) || has(TuningFile) || has(FollowedFile)) {
		r, none = Resolved{}, fmt.Errorf("%s: %w", location, artifact.ErrNone)
	}
	if !errors.Is(none, artifact.ErrNone) {
		return r, none
	}
	folders, follows := []string{EnsembleDir, ModelDir}, has(FollowedFile)
	if follows {
		folders = []string{StoreDir}
	}
	for _, folder := range folders {
		r, err := resolveDirect(ctx, checkpoint.Join(location, folder))
		if errors.Is(err, artifact.ErrNone) {
			continue
		}
		if folder == EnsembleDir {
			r.Single = checkpoint.Join(location, ModelDir)
		} else if has(JobFile) {
			r.Home = location
		}
		return r, err
	}
	switch {
	case follows:
		none = fmt.Errorf("%s: %w: the follower has no model yet, or publishes to another model store: name the one of its --publish", location, artifact.ErrNone)
	case has(artifact.ChangesName):
		none = fmt.Errorf("%s has the changes from one model to the next, not a model: apply them first: %w", location, artifact.ErrNone)
	case has(TuningFile) && failedGate(ctx, location):
		none = fmt.Errorf("%s: the best model of the tuning there has failed the publishing gate; to accept it, move %s to %s there", location, CandidateDir, ModelDir)
	case has(TuningFile):
		none = fmt.Errorf("%s: the tuning there has no best model yet: finish it with fathom tune --resume", location)
	case has(JobFile):
		r.Home, none = location, notExported(ctx, location)
	}
	return Resolved{Home: r.Home}, fault.Input(none)
}

// resolveDirect is Resolve for an artifact or a store.
func resolveDirect(ctx context.Context, location string) (r Resolved, err error) {
	r.Model, r.Single = location, location
	if r.Pointer, err = artifact.PointerAt(ctx, location); r.Pointer != nil {
		r.Home = r.Pointer.Store
	}
	return r, err
}

// errHeldBack is why a run that is done has no model to score with or to continue from.
var errHeldBack = errors.New("the model of the run there has failed the publishing gate")

// failedGate reports whether the result in a working directory has a verdict against its model.
func failedGate(ctx context.Context, dir string) bool {
	var result struct {
		Gate *struct{ Passed bool }
	}
	return json.Unmarshal(readMarker(ctx, dir, ResultFile), &result) == nil && result.Gate != nil && !result.Gate.Passed
}

// notExported says why the working directory of a run does not stand for an artifact.
func notExported(ctx context.Context, dir string) error {
	if failedGate(ctx, dir) {
		return fmt.Errorf("%s: %w, as its report explains: name an earlier run; to accept the model, move %s to %s there, or write that with fathom export --checkpoint --fail-on-gate=false",
			dir, errHeldBack, CandidateDir, ModelDir)
	}
	if j, err := job.FromJSON(readMarker(ctx, dir, JobFile)); err == nil && len(j.Spec.Train.Seeds) > 0 {
		var models []string
		for _, one := range j.PerSeed() {
			models = append(models, checkpoint.Join(dir, ModelDir+"/"+one.Metadata.Name))
		}
		return fmt.Errorf("%s: the run there trains a model for each seed: name one of %s", dir, strings.Join(models, ", "))
	}
	if readMarker(ctx, dir, ResultFile) == nil {
		return fmt.Errorf("%s: the run there has no trained model yet: wait for it, or finish it with fathom run --resume", dir)
	}
	return fmt.Errorf("%s: the run there has no exported model: if it kept a checkpoint (spec.checkpoint.at_end), fathom export --checkpoint makes one", dir)
}

// readMarker returns a file that tells what kind of working directory a location is, or nil if it cannot be read.
func readMarker(ctx context.Context, location, name string) (text []byte) {
	text, err := checkpoint.ReadFile(ctx, location, name)
	if err != nil {
		return nil
	}
	return text
}

// DataRoot returns spec.data.root of the run or tuning whose working directory has an artifact, or "". Artifacts do not store it.
func DataRoot(ctx context.Context, artifact string) string {
	dir, name := path.Split(strings.TrimRight(artifact, "/"))
	if name != ModelDir {
		return ""
	}
	dir = cmp.Or(dir, ".")
	text := readMarker(ctx, dir, JobFile)
	if tuning := (struct{ Job string }{}); json.Unmarshal(readMarker(ctx, dir, TuningFile), &tuning) == nil {
		text = []byte(tuning.Job)
	}
	if j, err := job.ParseStored(JobFile, text, nil); err == nil {
		return j.Spec.Data.Root
	}
	return ""
}

// WarmStart has what a job can continue from. At least one of the two locations is set.
type WarmStart struct {
	// Checkpoint is preferred, because it has the optimizer state.
	Checkpoint string
	// Artifact is the location itself if that has a manifest, even that of a checkpoint.
	Artifact string
	// Home is that of Resolved, or the folder in that store of the model's follower.
	Home string
}

// ResolveWarmStart is Resolve for training. It also looks for the checkpoint, which needs the right to list files.
func ResolveWarmStart(ctx context.Context, location string) (w WarmStart, err error) {
	r, missing := Resolve(ctx, location)
	if w.Home = r.Home; r.Home == "" {
		return WarmStart{Artifact: r.Single}, missing
	}
	var trained struct {
		Hash string `json:"model_hash"`
	}
	if missing == nil {
		w.Artifact, missing = artifact.Locate(ctx, r.Single)
	}
	if missing == nil {
		trained.Hash, missing = hashAt(ctx, w.Artifact)
	}
	if missing != nil { // the result of a run names its model too, as after run --no-export
		if w.Artifact = ""; r.Pointer != nil || errors.Is(missing, errHeldBack) || json.Unmarshal(readMarker(ctx, r.Home, ResultFile), &trained) != nil {
			return w, missing
		}
	}
	if r.Pointer != nil {
		if w.Home, err = homeOf(ctx, r.Pointer.Store, w.Artifact); err != nil {
			return w, err
		}
	}
	if w.Checkpoint, err = CheckpointOf(ctx, w.Home, trained.Hash); w.Checkpoint == "" {
		err = cmp.Or(err, missing)
	}
	return w, err
}

// homeOf returns the place that has the checkpoints of a store's model: the folder of its follower, or else the store.
func homeOf(ctx context.Context, store, model string) (string, error) {
	_, name := checkpoint.Split(model, 1)
	line, err := artifact.LineOf(ctx, store, name)
	if err != nil || line.Label == "" {
		return store, err
	}
	if followed, err := line.Followed(ctx); err != nil || !followed {
		return store, err
	}
	return line.Location(), nil
}

// hashAt reads the hash of the artifact at a location.
func hashAt(ctx context.Context, location string) (string, error) {
	if e, _ := artifact.EnsembleAt(ctx, location); e != nil { // what is wrong shows below
		return e.StateHash, nil
	}
	m, err := SourceAt(ctx, location)
	if err != nil {
		return "", err
	}
	return m.StateHash, nil
}

// CheckpointOf finds the checkpoint of a model in a working directory or at a place of models; "" when there is none.
func CheckpointOf(ctx context.Context, place, hash string) (of string, err error) {
	all := checkpoint.Join(place, CheckpointsDir)
	err = checkpoint.With(ctx, all, func(b checkpoint.Bucket) error {
		entries, err := checkpoint.List(ctx, b)
		for _, e := range entries {
			if e.Manifest != nil && e.Manifest.StateHash == hash {
				of = checkpoint.Join(all, e.Name)
			}
		}
		return err
	})
	return of, err
}

// Earlier returns the checkpoint or artifact that a job has continued from. The job may name a model store, whose
// newest model may be another one by now.
func Earlier(ctx context.Context, from *job.From) (string, error) {
	w, err := ResolveWarmStart(ctx, from.Model)
	if w.Home == "" {
		return cmp.Or(w.Artifact, from.Model), nil // what is wrong shows when it is read
	} else if err != nil {
		return "", err
	}
	same, err := CheckpointOf(ctx, w.Home, from.StateHash)
	return cmp.Or(same, w.Checkpoint, w.Artifact), err
}
