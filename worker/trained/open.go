package trained

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/table"
)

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
