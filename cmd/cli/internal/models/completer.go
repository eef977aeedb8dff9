package models

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// completer gives the records of fathom predict the histories and the items' columns that the model of an event log has for their ids.
type completer struct {
	model string
	// dirs are its temporary folders.
	dirs []string
}

// complete implements predict.Options.Complete.
func (c *completer) complete(ctx context.Context, d job.Data) (_ job.Data, warning string, err error) {
	m, release, err := openKept(ctx, engine.Open, c.model)
	if err != nil {
		return d, "", err
	}
	defer release() // read only
	if err := useOwnCatalog(ctx, m); err != nil {
		return d, "", err
	}
	dir, err := os.MkdirTemp("", "fathom-")
	if err != nil {
		return d, "", err
	}
	c.dirs = append(c.dirs, dir)
	r := &predict.Retrieval{Model: m, Data: d}
	d, err = r.Complete(ctx, filepath.Join(dir, "records.parquet"))
	return d, r.Unfilled.Warning(m), err
}

func (c *completer) close() (err error) {
	for _, dir := range c.dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// useOwnCatalog gives the model of an event log its own items again, which an earlier command may have replaced.
func useOwnCatalog(ctx context.Context, m *engine.Model) error {
	if m.Data.Events == nil {
		return nil
	}
	return cmp.Or(residentOf(ctx), &resident{}).loadCatalog(ctx, m, "", nil, engine.CatalogText{})
}
