package follower

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A follower copies its chain to the place of its models, so that a cluster with an empty store can
// continue from there. The copy is written before a model is published or deleted, and before a
// correction is confirmed. It may therefore be ahead of the models, but is never behind them.

const (
	// ListName is the file of that copy; docs/formats/models.md describes it.
	ListName = artifact.FileListName
	// listFormat is the version that is written. chain.Link.Check completes the links of earlier ones.
	listFormat = 3
)

// fileList is the content of that file.
type fileList struct {
	Format int    `json:"format"`
	Job    string `json:"job"`
	// Cluster is the identity of the store whose chain this is.
	Cluster string       `json:"cluster"`
	Links   []chain.Link `json:"links"`
	// digest is that of the file, as it was read.
	digest string
}

// readList reads the list at a place of models; nil: there is none.
func readList(ctx context.Context, models string) (*fileList, error) {
	text, err := checkpoint.ReadFile(ctx, models, ListName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	list := &fileList{digest: fmt.Sprintf("%x", sha256.Sum256(text))}
	if err := list.decode(text, models); err != nil {
		return nil, fmt.Errorf("%s cannot be read: %w. Put a sound copy back, or publish to another place", checkpoint.Join(models, ListName), err)
	}
	return list, nil
}

// LastLink returns the number of the last link in the list at a place of models, or 0.
func LastLink(ctx context.Context, models string) (uint64, error) {
	list, err := readList(ctx, models)
	if list == nil || len(list.Links) == 0 {
		return 0, err
	}
	return list.Links[len(list.Links)-1].Number, nil
}

func (list *fileList) decode(text []byte, models string) error {
	if err := json.Unmarshal(text, list); err != nil {
		return err
	}
	if list.Format < 1 || list.Format > listFormat {
		return fmt.Errorf("it has format %d, and this version of fathom reads up to format %d", list.Format, listFormat)
	}
	for i := range list.Links {
		link := &list.Links[i]
		if err := link.Check(); err != nil {
			return err
		}
		relocate(link, func(name string) string {
			if filepath.IsLocal(name) && stored.CheckLocation(name) != nil {
				return checkpoint.Join(models, name)
			}
			return name
		})
	}
	list.Links = chain.Chain{}.Apply(list.Links)
	return nil
}

// listOf is the list of a follower. Checkpoints at the place of the models are named relative to it, so
// that a copy of the place does not refer to the original.
func (m *Manager) listOf(f *follower) *fileList {
	list := &fileList{Format: listFormat, Job: f.job.Metadata.Name, Cluster: m.Identity, Links: append([]chain.Link{}, f.chain...)}
	for i := range list.Links {
		relocate(&list.Links[i], func(location string) string {
			if _, name := checkpoint.Split(location, 3); checkpoint.Join(f.record.Models, name) == location {
				return name
			}
			return location
		})
	}
	return list
}

// relocate renames a link's checkpoints, and drops the numbers of its jobs, which would name other jobs in another cluster.
func relocate(link *chain.Link, rename func(string) string) {
	link.JobNumber = 0
	link.Checkpoint = rename(link.Checkpoint)
	if link.Fresh != nil {
		link.Fresh = new(*link.Fresh)
		link.Fresh.JobNumber = 0
		link.Fresh.Checkpoint = rename(link.Fresh.Checkpoint)
	}
}

// saveList brings the list at the place of the models up to date.
func (m *Manager) saveList(ctx context.Context) error {
	m.listing.Lock()
	defer m.listing.Unlock()
	m.mu.Lock()
	f := m.follower
	if f == nil || f.aside != nil || f.listed {
		m.mu.Unlock()
		return nil
	}
	list, version := m.listOf(f), f.version
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	// The conditional write lets only one of two followers take a number. A rollback must not wait for it.
	var taken error
	err := checkpoint.UpdateApart(ctx, f.record.Models, ListName, func(write func([]byte) error) error {
		if _, taken = m.ownList(ctx, f); taken != nil {
			return taken
		}
		return write(append(encode(list), '\n'))
	})
	if taken != nil {
		return taken
	}
	if err != nil {
		return fmt.Errorf("store the list of files beside the models: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f.listed = f.version == version
	return nil
}

// ownList reads the list beside the models, and fails if another cluster has taken them over.
func (m *Manager) ownList(ctx context.Context, f *follower) (*fileList, error) {
	there, err := readList(ctx, f.record.Models)
	if err != nil {
		return nil, err
	}
	if there != nil && there.Cluster != m.Identity && there.digest != f.record.Adopted {
		return nil, fmt.Errorf("another cluster has published the models of %s to %s since this one did. Only one may: to continue here, stop the other one, "+
			"run fathom follow stop on this one, and start it with --follow again", there.Job, f.record.Models)
	}
	return there, nil
}

type ownerKey struct{}

// StillOwner is for Storage, with the context of Publish. It fails if another cluster has taken the models over.
func StillOwner(ctx context.Context) error {
	if check, ok := ctx.Value(ownerKey{}).(func() error); ok {
		return check()
	}
	return nil
}

// asOwner returns the context for StillOwner.
func (m *Manager) asOwner(ctx context.Context, f *follower) context.Context {
	return context.WithValue(ctx, ownerKey{}, func() error {
		_, err := m.ownList(ctx, f)
		return err
	})
}

// adopt gives a new follower the chain that the place of its models has. It refuses a place whose models
// it would replace with one that has forgotten what they have learned. With newOnly, the files that are
// there when a new chain begins are set aside.
func (m *Manager) adopt(ctx context.Context, f *follower, newOnly bool) error {
	models, line := f.record.Models, f.line()
	if err := checkLine(ctx, line, f.job); err != nil {
		return err
	}
	list, err := readList(ctx, models)
	if err != nil {
		return err
	}
	last, err := m.Storage.Last(ctx, models)
	if err != nil {
		return err
	}
	if last == 0 {
		if err := checkpoint.With(ctx, line.Store, func(b checkpoint.Bucket) error { return checkPointer(ctx, b, line.Store) }); err != nil {
			return err
		}
	}
	warnOfConditions(ctx, line.Store, m.Log)
	replaces, err := replacesCurrent(ctx, line)
	if err != nil {
		return err
	}
	var obstacle error
	switch {
	case list == nil && !replaces:
		last = 0 // it takes the label over from single runs
	case list == nil && last > 0:
		obstacle = fmt.Errorf("it has models, but no list of the files that they were trained on (%s)", ListName)
	case list == nil:
	case list.Job != f.job.Metadata.Name:
		return fmt.Errorf("%s has the models of job %s, not of %s: publish to another place, or use that name (--set metadata.name=%[2]s)", models, list.Job, f.job.Metadata.Name)
	default:
		f.record.Adopted = list.digest
		if obstacle, err = list.obstacle(ctx, last); err != nil {
			return err
		}
		if obstacle == nil && len(list.Links) > 0 {
			f.chain = list.Links
			return nil
		}
		if n := len(list.Links); n > 0 {
			last = max(last, list.Links[n-1].Number)
		}
	}
	if obstacle != nil && !(newOnly && m.beginsWithNewest(ctx, f)) {
		return fmt.Errorf("training cannot continue from %s: %w. To continue from its newest model with the files that arrive from now on, "+
			"add --new-only and --from with that same place. To train from scratch, publish to another place", models, obstacle)
	}
	if last > 0 { // no number names two models
		f.chain = chain.Chain{{Number: last, State: chain.Aside, Cause: chain.Skipped}}
	}
	if !newOnly {
		return nil
	}
	present, err := m.Storage.Arrivals(ctx, f.job.Spec.Data)
	for part := range slices.Chunk(present, chain.FilesMax) {
		last++
		f.chain = append(f.chain, chain.Link{Number: last, State: chain.Aside, Cause: chain.Skipped, Files: part, Why: "it was there before files were followed"})
	}
	return err
}

// obstacle is why the chain of a list cannot be continued at a place whose last model has the given
// number; nil: it can. err is why that is not known.
func (list *fileList) obstacle(ctx context.Context, last uint64) (obstacle, err error) {
	if last > 0 && !slices.ContainsFunc(list.Links, func(l chain.Link) bool { return l.Number >= last }) {
		return fmt.Errorf("its list of files (%s) is older than model %06d", ListName, last), nil
	}
	head := chain.Chain(list.Links).Head()
	if head == nil {
		return nil, nil
	}
	err = checkpoint.ErrNone
	if head.Checkpoint != "" {
		// Damaged files are no obstacle: see origin.
		_, _, err = checkpoint.OpenManifest(ctx, head.Checkpoint)
	}
	if checkpoint.Lost(err) {
		return fmt.Errorf("the checkpoint of model %s is gone or damaged (%s: %w)", head.Name(), head.Checkpoint, err), nil
	}
	return nil, err
}

// beginsWithNewest reports whether a follower's first job continues from the newest model at its place.
func (m *Manager) beginsWithNewest(ctx context.Context, f *follower) bool {
	if f.job.Spec.From == nil {
		return false
	}
	from, err := m.Cluster.ReadModel(ctx, f.job.Spec.From.Model)
	if err != nil {
		return false // the refusal says what to name instead
	}
	newest, err := m.Cluster.ReadModel(ctx, f.record.Models)
	return err == nil && from.StateHash == newest.StateHash
}
