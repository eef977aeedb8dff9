package publish

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// Arrivals returns the files that the training split names now.
func (p *Publisher) Arrivals(ctx context.Context, d job.Data) (files []chain.File, err error) {
	found, err := discovery.TakeSurvey(ctx, d)
	for _, f := range found.Files {
		files = append(files, chain.File{Name: f.Name, Size: f.Size, Version: f.Version, Whole: f.Whole,
			Uncommitted: f.Uncommitted, Rewritten: f.Rewritten != ""})
	}
	for _, folder := range found.Writing {
		files = append(files, chain.File{Name: folder, Uncommitted: true})
	}
	p.noteAbandoned(found.Abandoned)
	if err == nil && len(files) == 0 {
		err = missing(d)
	}
	return files, err
}

// TableFiles implements follower.Storage.
func (p *Publisher) TableFiles(ctx context.Context, d job.Data) (files []chain.File, err error) {
	d.Train, d.Valid, d.Test = nil, nil, nil
	found, err := discovery.Arrivals(ctx, job.Data{Root: d.Root, Rules: d.Rules, Train: d.Files()})
	for _, f := range found {
		files = append(files, chain.File{Name: f.Name, Size: f.Size, Version: f.Version, Whole: f.Whole, Uncommitted: f.Uncommitted})
	}
	return files, err
}

// noteAbandoned warns once of each job that has died while it wrote to the table.
func (p *Publisher) noteAbandoned(folders []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, folder := range folders {
		if !slices.Contains(p.abandoned, folder) {
			slog.Warn("a job has written nothing for a day, and has not committed: its files count as they are", "folder", folder)
		}
	}
	p.abandoned = folders
}

// missing is an error when a directory of this machine is not there in which files are to arrive.
func missing(d job.Data) error {
	for _, p := range d.Train {
		if bucket.IsURL(d.Root) || bucket.IsURL(p) {
			continue
		}
		if !filepath.IsAbs(p) {
			p = filepath.Join(d.Root, p)
		}
		dir := filepath.Dir(p)
		for strings.ContainsAny(dir, `*?[\`) {
			dir = filepath.Dir(dir)
		}
		if _, err := os.Stat(dir); err != nil {
			return fmt.Errorf("spec.data.train: %w", err)
		}
	}
	return nil
}
