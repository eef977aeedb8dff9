package publish

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// successor is the model of a job that is to become a store's current one.
type successor struct {
	models string
	// hash is its own, and from that of the model that it continues, or "".
	hash, from string
	began      time.Time
	job, model ledgerEntry
	// name is the one that it has in the store already, or "". repeated says that it has been the current model.
	name     string
	repeated bool
	// spent are the models with its hash whose names it cannot take.
	spent []string
	// label is put on the model instead of making it the current one, or "".
	label string
	// keep and force are as for New.
	keep  int
	force bool
}

// newSuccessor reads what a store knows of a job that is done.
func newSuccessor(ctx context.Context, models string, m *finish.Model, began time.Time) (s *successor, err error) {
	j := m.Job
	s = &successor{models: models, hash: m.Result.ModelHash, job: jobEntry(models, follower.IdentityOf(ctx))}
	s.model = modelEntry(models, s.hash, j.Spec.Budget)
	if j.Spec.From != nil {
		s.from = j.Spec.From.StateHash
	}
	if s.began, err = s.job.began(ctx); err != nil {
		return nil, err
	}
	if s.began.IsZero() {
		s.began = began
	}
	all, err := artifact.ReadLineage(ctx, models)
	if err != nil {
		return nil, err
	}
	if err := s.findName(ctx, all, j); err != nil {
		return nil, err
	}
	claimed, err := s.model.read(ctx, claimedFile)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		if e.Manifest != nil && e.Manifest.StateHash == s.hash && (e.Name != cmp.Or(claimed, s.name) || e.Instead != "") {
			s.spent = append(s.spent, e.Name)
		}
	}
	return s, nil
}

// findName looks for the model in the store.
func (s *successor) findName(ctx context.Context, all artifact.Lineage, j *job.Job) (err error) {
	// A job that continues from the store has another hash each time, so it is known by its identity too.
	for _, entry := range []ledgerEntry{s.model, s.job} {
		if s.name, err = entry.read(ctx, publishedFile); err != nil || s.name != "" {
			s.repeated = true
			return err
		}
	}
	if s.name, err = s.model.read(ctx, claimedFile); err != nil || s.name != "" {
		return err
	}
	known, err := hashEntry(s.models, s.hash).began(ctx)
	own := all.WithHash(s.hash)
	if err != nil || !known.IsZero() || own == nil || own.Manifest.Compact() != j.Spec.Budget.Serves() {
		return err
	}
	current, err := s.current(ctx)
	s.name = own.Name
	s.repeated = current != "" && artifact.CompareModels(s.models, own.Name, current) < 0
	return err
}

// takeName numbers the model. One that is to get a label keeps the number under which the store has it already.
func (s *successor) takeName(ctx context.Context, r *report.Result) (err error) {
	if s.label != "" && s.name != "" && !slices.Contains(s.spent, s.name) {
		if _, err := artifact.ModelAt(ctx, s.models, s.name); err == nil {
			return nil
		}
	}
	if s.name, err = claim(ctx, s.models, r, s.spent); err != nil {
		return err
	}
	s.repeated = false
	if err := s.model.write(ctx, claimedFile, s.name); err != nil {
		return err
	}
	if s.label != "" {
		if err := artifact.Stage(ctx, s.models, s.name); err != nil {
			return err
		}
		if err := (artifact.Line{Store: s.models, Label: s.label}).Add(ctx, s.name); err != nil {
			return err
		}
	}
	return hashEntry(s.models, s.hash).begin(ctx)
}

// current returns the name of the store's current model, or "".
func (s *successor) current(ctx context.Context) (string, error) {
	name, err := trained.Current(ctx, s.models)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return name, err
}

// check returns follower.HeldBack unless the model may replace the current one. was is its name if it has been published
// already, so that the pointer must not move.
func (s *successor) check(ctx context.Context, current string) (was string, err error) {
	all, err := artifact.ReadLineage(ctx, s.models)
	if err != nil {
		return "", err
	}
	labels, err := artifact.Labels(ctx, s.models)
	if err != nil {
		return "", err
	}
	instead, err := artifact.Replacement(ctx, s.models, s.name)
	if err != nil {
		return "", err
	}
	now, parent := all.Named(current), all.WithHash(s.from)
	// A follower publishes all the time, and has all data, so its challengers need not keep up with it.
	challenges := false
	if now != nil && s.label != "" {
		if challenges, err = now.Line.Followed(ctx); err != nil {
			return "", err
		}
	}
	switch gone := parent.Withdrawn(); {
	case gone != nil:
		return "", follower.HeldBack{"it continues from model " + gone.Name + ", which is withdrawn"}
	case instead != "":
		return "", follower.HeldBack{"the store has it already as model " + s.name + ", which is withdrawn"}
	case now == nil:
		return "", nil
	case s.repeated, current != s.name && now.Descends(s.name):
		return s.name, nil
	case challenges, now.Manifest != nil && (now.Manifest.StateHash == s.from || now.Manifest.StateHash == s.hash):
		return "", nil
	case parent != nil && !slices.Contains(slices.Collect(maps.Values(labels)), parent.Name):
		return "", follower.HeldBack{"it continues from model " + parent.Name + ", and would lose the data of the current model " + current + ": train it again from the store"}
	}
	at, err := artifact.PublishedAt(ctx, checkpoint.Join(s.models, current))
	if err == nil && at.After(s.began) {
		return "", follower.HeldBack{"another job has published model " + current + " since this one began"}
	}
	return "", err
}

// record puts the label on the model, tells the store if the model has been its current one, and returns its location.
func (s *successor) record(ctx context.Context) (string, error) {
	if s.label != "" {
		if _, err := artifact.ModelAt(ctx, s.models, s.name); err != nil {
			return "", follower.HeldBack{"the store had it as model " + s.name + ", which has been deleted"}
		}
		if err := artifact.SetLabel(ctx, s.models, s.label, s.name); err != nil {
			return "", err
		}
		if current, err := s.current(ctx); err != nil || current != s.name {
			return checkpoint.Join(s.models, s.name), err
		}
	}
	err := artifact.JoinMainLine(ctx, s.models, s.name)
	if err == nil {
		err = s.job.write(ctx, publishedFile, s.name)
	}
	if err == nil {
		err = s.model.write(ctx, publishedFile, s.name)
	}
	return checkpoint.Join(s.models, s.name), err
}

// discard withdraws what was exported of a job's model if that is held back, so that no rollback leads to it. It returns why.
func (s *successor) discard(ctx context.Context, why error) error {
	if s.repeated || !errors.As(why, new(follower.HeldBack)) {
		return why
	}
	current, err := s.current(ctx)
	if err != nil {
		return err
	}
	all, err := artifact.ReadLineage(ctx, s.models)
	if own := all.Named(s.name); own != nil && own.Instead == "" && !all.Named(current).Descends(own.Name) {
		err = artifact.Withdraw(ctx, s.models, own.Name, current)
	}
	return cmp.Or(err, why)
}
