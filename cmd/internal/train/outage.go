package train

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// outagePause is between two attempts, and bounds the check of an endpoint.
const outagePause = 10 * time.Second

// CheckEndpoint fails if nothing listens at the object store of the training data. A cluster would wait for that
// store, but in a command that was just typed, a wrong address is the likelier cause. The workers report all other faults.
func CheckEndpoint(ctx context.Context, d job.Data) error {
	names := append(slices.Clip(d.Train), d.Root)
	i := slices.IndexFunc(names, bucket.IsURL)
	if i < 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, outagePause)
	defer cancel()
	var store *bucket.Store
	at, _, err := bucket.Locate("", names[i])
	if err == nil {
		store, err = bucket.Connect(ctx, at, slog.New(slog.DiscardHandler))
	}
	if err == nil {
		for _, err = range store.List(ctx, at.Path) {
			break
		}
	}
	if ctx.Err() == nil && bucket.Passing(err, false) {
		return fmt.Errorf("%w; check the endpoint, or run the command again when the store is up", err)
	}
	return nil
}

// CheckCatalogs is CheckEndpoint for the catalogs of a new job's Iceberg tables.
func CheckCatalogs(ctx context.Context, d job.Data) error {
	ctx, cancel := context.WithTimeout(ctx, outagePause)
	defer cancel()
	asked := map[string]bool{}
	for _, name := range d.Files() {
		at, _, err := bucket.Locate(d.Root, name)
		if err != nil || at.Scheme != bucket.Catalog || asked[at.Bucket] {
			continue
		}
		asked[at.Bucket] = true
		if err := discovery.PingCatalog(ctx, at); ctx.Err() == nil && bucket.Passing(err, false) {
			return fmt.Errorf("%w, or run the command again when the catalog is up", err)
		}
	}
	return nil
}

// persist repeats a step that follows the training for as long as the job may wait for its storage. tell may be nil.
func persist(ctx context.Context, j *job.Job, tell func(string, ...any), step func() error) error {
	err := step()
	for end := time.Now().Add(j.Spec.Cluster.OutageLimit()); bucket.Passing(err, false) && time.Now().Before(end); err = step() {
		if tell != nil {
			tell("%s: waits for its storage: %s", j.Metadata.Name, text.Line(err.Error()))
		}
		if !ctxtime.Sleep(ctx, outagePause) {
			return context.Cause(ctx)
		}
	}
	return err
}
