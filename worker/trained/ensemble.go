package trained

import (
	"context"
	"errors"
	"reflect"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/network"
)

// Member is a single model with the job in it.
type Member struct {
	*artifact.Artifact
	Job *job.Job
}

// Models is what gives the scores of an artifact: a single model, or the members of an ensemble. The first member
// says how records are read.
type Models struct {
	Name, Hash string
	// Scores are those that were reported of the whole.
	Scores  []checkpoint.Score
	Members []Member

	notSingle error // why an ensemble is refused where a single model is needed
}

// Single returns the Models of one that is open.
func Single(a *artifact.Artifact, j *job.Job) *Models {
	return &Models{Name: a.Manifest.Name, Hash: a.Manifest.StateHash, Scores: a.Manifest.Scores, Members: []Member{{a, j}}}
}

// AllDense returns the dense tensors.
func (m Member) AllDense() [][]float32 {
	all := make([][]float32, len(m.Manifest.Tensors))
	for i := range all {
		all[i] = m.Dense(i)
	}
	return all
}

// Scorer returns a scorer of the member, with the arguments of network.NewScorer.
func (m Member) Scorer(rows network.Weights, packed model.Weights) (*network.Scorer, error) {
	s, err := network.NewScorer(m.Job, rows, m.AllDense(), packed)
	if err == nil && m.Manifest.Compact() {
		s.CacheRows(func(table int, dst []float32, keys []shard.Key) { m.Compact(table).Gather(dst, keys) })
	}
	return s, err
}

// Scorer returns a scorer for large batches, which reads the tables from their mapped files.
func (m *Models) Scorer() (all *network.Scorer, err error) {
	for _, member := range m.Members {
		s, err := member.Scorer(member.Artifact, model.Weights{})
		if err != nil {
			return nil, err
		}
		all = all.Join(s)
	}
	return all, nil
}

// ReadAlike reports whether the records that were read for one model can be scored by another.
func ReadAlike(a, b *job.Job) bool {
	none := func(int) (slope, offset float32) { return 0, 0 }
	x, y := a.WithCalibration(none).Spec.Data, b.WithCalibration(none).Spec.Data
	x.ShuffleVersion, x.ShuffleWindowRows = y.ShuffleVersion, y.ShuffleWindowRows
	return reflect.DeepEqual(x, y)
}

// Close closes the members.
func (m *Models) Close() (err error) {
	for _, member := range m.Members {
		err = errors.Join(err, member.Close())
	}
	return err
}

// CopyEnsemble checks the ensemble at a location and copies it. It returns its manifest and those of its members, or nil
// if there is no ensemble.
func CopyEnsemble(ctx context.Context, location string, to Destination) (e *artifact.Ensemble, members []*artifact.Manifest, err error) {
	r, err := Resolve(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	if location, err = artifact.Locate(ctx, r.Model); err != nil {
		return nil, nil, nil // what is wrong shows when it is taken for a single model
	}
	if e, _ = artifact.EnsembleAt(ctx, location); e == nil {
		return nil, nil, nil // likewise
	}
	err = Local(ctx, location, func(dir string) error {
		m, err := Open(ctx, dir)
		if err != nil {
			return err
		}
		var dirs []string
		for i, member := range m.Members {
			members, dirs = append(members, member.Manifest), append(dirs, checkpoint.Join(dir, artifact.MemberDir(i)))
		}
		return errors.Join(m.Close(), artifact.WriteEnsemble(to.Dir, e, dirs))
	})
	if errors.Is(err, artifact.ErrExists) {
		return nil, nil, fault.Input(err)
	}
	if err != nil {
		return nil, nil, err
	}
	return e, members, to.Deliver(ctx, artifact.ManifestName)
}
