package train

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/publish"
	"github.com/fathom-train/fathom/worker/report"
)

// publicationFile has the Publication of a run until the store has taken or refused the model, so that --resume publishes it.
const publicationFile = "publish.json"

// Publication says where the model of a local run is to be published.
type Publication struct {
	Store string `json:"store"`
	// Label is put on the model, which then does not become the current one.
	Label string `json:"label,omitempty"`
	// Keep is the number of models that stay in the store; 0: all.
	Keep uint `json:"keep,omitempty"`
	// Force overrules the publishing gate.
	Force bool `json:"force,omitempty"`
	// Began is when the training began, or zero if the run was finished when somebody asked for it to be published.
	Began time.Time `json:"began,omitzero"`
}

// Check makes the store's location absolute, and refuses a store or a label that cannot take the model.
func (p *Publication) Check(ctx context.Context) (err error) {
	if p.Label != "" {
		if err := artifact.CheckLabel(p.Label); err != nil {
			return fault.Input(err)
		}
	}
	if p.Store == "" {
		return fault.Input(errors.New("the name of the model store is empty: give a directory or a URL"))
	}
	if line := artifact.LineAt(p.Store); line.Label != "" {
		p.Store, p.Label = line.Store, cmp.Or(p.Label, line.Label)
	}
	if p.Store, err = bucket.Absolute(p.Store); err == nil {
		err = follower.CheckModels(ctx, artifact.Line{Store: p.Store, Label: p.Label}.Location())
	}
	if err != nil && !bucket.Passing(err, false) {
		return fault.Input(err)
	}
	return err
}

// Save notes the publication in a working directory.
func (p *Publication) Save(dir string) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return WriteFile(filepath.Join(dir, publicationFile), text)
}

// PendingPublication returns what Save has noted in a working directory, or nil.
func PendingPublication(ctx context.Context, dir string) (p *Publication, err error) {
	text, err := checkpoint.ReadFile(ctx, dir, publicationFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, publicationFile), err)
	}
	return p, nil
}

// Publish publishes the model of the finished run in dir, and returns the run's result with the store's verdict. That is nil
// only if the run or the store is wrong. The error is a follower.HeldBack if the store has refused the model.
func (p *Publication) Publish(ctx context.Context, dir string, tell func(string, ...any)) (*report.Result, error) {
	m, err := finish.Load(ctx, dir)
	if err != nil {
		return nil, err
	}
	if p.Began.IsZero() { // else the run has checked it
		if err := p.Check(ctx); err != nil {
			return nil, err
		}
	}
	err = persist(ctx, m.Job, tell, func() (err error) {
		m.Result.Published, err = publish.New(int(p.Keep), p.Force).PublishRun(ctx, p.Store, p.Label, m, p.Began)
		return err
	})
	if !p.Began.IsZero() && (err == nil || errors.As(err, new(follower.HeldBack))) {
		err = errors.Join(err, os.Remove(filepath.Join(dir, publicationFile)))
	}
	return m.Result, err
}
