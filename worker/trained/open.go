package trained

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/table"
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

// Open opens the model that a location stands for (see Resolve), and verifies its checksums.
func Open(ctx context.Context, location string) (*Models, error) {
	return OpenWith(ctx, location, artifact.OpenAt)
}

// OpenLazily is Open with artifact.OpenLazily.
func OpenLazily(ctx context.Context, location string) (*Models, error) {
	return OpenWith(ctx, location, artifact.OpenLazily)
}

// Opener opens the artifact of a single model.
type Opener func(ctx context.Context, location string) (*artifact.Artifact, error)

// OpenWith is Open with another way to open each member.
func OpenWith(ctx context.Context, location string, open Opener) (*Models, error) {
	r, err := Resolve(ctx, location)
	if err != nil {
		return nil, err
	}
	if location, err = artifact.Locate(ctx, r.Model); err != nil {
		return nil, asInput(err)
	}
	m := new(Models)
	if err = m.add(ctx, location, open); err == nil {
		return Single(m.Members[0].Artifact, m.Members[0].Job), nil
	} else if !errors.Is(err, artifact.ErrEnsemble) {
		return nil, err
	}
	e, readErr := artifact.EnsembleAt(ctx, location)
	if e == nil {
		return nil, errors.Join(readErr, err)
	}
	m = &Models{Name: e.Name, Hash: e.StateHash, Scores: e.Scores, notSingle: err}
	for i := range e.Members {
		err := m.add(ctx, checkpoint.Join(location, artifact.MemberDir(i)), open)
		if err == nil {
			err = e.Check(i, m.Members[i].Manifest)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("ensemble %s: %w", location, err), m.Close())
		}
	}
	return m, nil
}

// OpenSingle returns the only member that Open finds, and refuses an ensemble.
func OpenSingle(ctx context.Context, location string) (*artifact.Artifact, *job.Job, error) {
	m, err := Open(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	if m.notSingle != nil {
		return nil, nil, errors.Join(m.notSingle, m.Close())
	}
	j, err := JobOf(m.Members[0].Artifact)
	if err != nil {
		return nil, nil, errors.Join(err, m.Close())
	}
	return m.Members[0].Artifact, j, nil
}

// Add opens an artifact as another member, which must read records as the first one does.
func (m *Models) Add(ctx context.Context, location string) error {
	return m.add(ctx, location, artifact.OpenAt)
}

func (m *Models) add(ctx context.Context, location string, open Opener) error {
	a, err := open(ctx, location)
	if err != nil {
		return asInput(err)
	}
	j, err := ScoringJobOf(a)
	if err == nil && len(m.Members) > 0 && !ReadAlike(m.Members[0].Job, j) {
		err = errors.New("it reads other data or fields than the first member")
	}
	if err != nil {
		return errors.Join(fault.Input(fmt.Errorf("artifact %s: %w", location, err)), a.Close())
	}
	m.Members = append(m.Members, Member{a, j})
	return nil
}

// asInput marks the errors that trying again cannot cure.
func asInput(err error) error {
	if errors.Is(err, artifact.ErrNone) || errors.Is(err, artifact.ErrFormat) {
		return fault.Input(err)
	}
	return err
}

// ScoringJobOf is JobOf without a clock that only training reads, so that records need not have its column.
func ScoringJobOf(model *artifact.Artifact) (*job.Job, error) {
	j, err := JobOf(model)
	if err == nil && slices.ContainsFunc(j.Spec.Data.Fields, func(f job.Field) bool { return f.Clock && f.Unused }) {
		j = j.ForScoring()
	}
	return j, err
}

// JobOf returns the job in an artifact, which must fit its tables and tensors.
func JobOf(model *artifact.Artifact) (*job.Job, error) {
	j, err := job.FromJSON(model.Manifest.Job)
	if err != nil {
		return nil, err
	}
	j.Spec.Data = j.Spec.Data.WithForms(checkpoint.FormsOf(model.Manifest.Fields)).WithNeeded(checkpoint.NeverMissing(model.Manifest.Fields))
	if len(j.Spec.Data.SideTables) > 0 {
		j.Spec.Data.Copies = job.Copies{Location: model.Manifest.AttachedAt}
	}
	if model.Manifest.Compact() {
		j = j.ForScoring()
	}
	var tables []table.Schema
	for _, t := range model.Manifest.Tables {
		tables = append(tables, t.Schema)
	}
	if err := sameTables(j, tables); err != nil {
		return nil, err
	}
	return j, sameTensors(j, model.Manifest.Tensors)
}
