package models

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/fathom-train/fathom/cmd/internal/predict"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// complete implements predict.Options.Complete. It gives records the histories and the items' columns that the model of an event log
// has for their ids.
func complete(ctx context.Context, model string, d job.Data, copies *tempDirs) (_ job.Data, warning string, err error) {
	m, release, err := openKept(ctx, engine.Open, model)
	if err != nil {
		return d, "", err
	}
	defer release() // read only
	if err := useOwnCatalog(ctx, m); err != nil {
		return d, "", err
	}
	dir, err := copies.add()
	if err != nil {
		return d, "", err
	}
	r := &predict.Retrieval{Model: m, Data: d}
	d, err = r.Complete(ctx, filepath.Join(dir, "records.parquet"))
	return d, r.Unfilled.Warning(m), err
}

// useOwnCatalog gives the model of an event log its own items again, which an earlier command may have replaced.
func useOwnCatalog(ctx context.Context, m *engine.Model) error {
	if m.Data.Events == nil {
		return nil
	}
	return cmp.Or(residentOf(ctx), &resident{}).loadCatalog(ctx, m, "", nil, engine.CatalogText{})
}
