package artifact

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// Member is a single model with the job in it.
type Member struct {
	*export.Artifact
	Job *job.Job
}

// Models is what gives the scores of an artifact: a single model, or the members of an ensemble. The first member
// says how records are read.
type Models struct {
	Name, Hash string
	// Scores are those that were reported of the whole.
	Scores  []checkpoint.Score
	Members []Member
}

// Single returns the Models of one that is open.
func Single(a *export.Artifact, j *job.Job) *Models {
	return &Models{Name: a.Manifest.Name, Hash: a.Manifest.StateHash, Scores: a.Manifest.Scores, Members: []Member{{a, j}}}
}

// OpenSingle is OpenModels, except that it refuses an ensemble.
func OpenSingle(ctx context.Context, location string) (*Models, error) {
	a, j, err := OpenAt(ctx, location)
	if err != nil {
		return nil, err
	}
	return Single(a, j), nil
}

// OpenModels is OpenAt for those who can score with an ensemble, too.
func OpenModels(ctx context.Context, location string) (*Models, error) {
	if newest, err := export.Locate(ctx, location); err == nil { // else OpenAt says what is wrong
		location = newest
	}
	single, err := OpenSingle(ctx, location)
	if !errors.Is(err, export.ErrEnsemble) {
		return single, err
	}
	e, readErr := export.EnsembleAt(ctx, location)
	if e == nil {
		return nil, errors.Join(readErr, err)
	}
	m := &Models{Name: e.Name, Hash: e.StateHash, Scores: e.Scores}
	for i := range e.Members {
		err := m.Add(ctx, checkpoint.Join(location, export.MemberDir(i)))
		if err == nil {
			err = e.Check(i, m.Members[i].Manifest)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("ensemble %s: %w", location, err), m.Close())
		}
	}
	return m, nil
}

// Add opens another member, which must read records as the first one does.
func (m *Models) Add(ctx context.Context, location string) error {
	a, j, err := OpenAt(ctx, location)
	if err != nil {
		return err
	}
	if len(m.Members) > 0 && !ReadAlike(m.Members[0].Job, j) {
		return errors.Join(fault.Input(fmt.Errorf("%s reads other data or fields than the first member", location)), a.Close())
	}
	m.Members = append(m.Members, Member{a, j})
	return nil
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
func CopyEnsemble(ctx context.Context, location string, to Destination) (e *export.Ensemble, members []*export.Manifest, err error) {
	if location, err = export.Locate(ctx, location); err != nil {
		return nil, nil, nil // what is wrong shows when it is taken for a single model
	}
	if e, _ = export.EnsembleAt(ctx, location); e == nil {
		return nil, nil, nil // likewise
	}
	err = Local(ctx, location, func(dir string) error {
		m, err := OpenModels(ctx, dir)
		if err != nil {
			return err
		}
		var dirs []string
		for i, member := range m.Members {
			members, dirs = append(members, member.Manifest), append(dirs, checkpoint.Join(dir, export.MemberDir(i)))
		}
		return errors.Join(m.Close(), export.WriteEnsemble(to.Dir, e, dirs))
	})
	if errors.Is(err, export.ErrExists) {
		return nil, nil, fault.Input(err)
	}
	if err != nil {
		return nil, nil, err
	}
	return e, members, to.Deliver(ctx, export.ManifestName)
}

// Mean averages the probabilities that members give to the same records. Batch and online inference both use it,
// and add the members in their order, so that they get the same bits.
type Mean struct {
	sums    []float64
	members int
	mean    []float32
}

// Begin forgets what was added, and adds the first member's probabilities.
func (m *Mean) Begin(probabilities []float32) {
	m.sums, m.members = m.sums[:0], 1
	for _, p := range probabilities {
		m.sums = append(m.sums, float64(p))
	}
}

// Add adds those of the next member.
func (m *Mean) Add(probabilities []float32) {
	m.members++
	for i, p := range probabilities {
		m.sums[i] += float64(p)
	}
}

// Result is valid until it is called again.
func (m *Mean) Result() []float32 {
	m.mean = m.mean[:0]
	for _, sum := range m.sums {
		m.mean = append(m.mean, float32(sum/float64(m.members)))
	}
	return m.mean
}
