package trained

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// CompareTables compares the side tables of a trained job, or the catalog of its event log, with those of the model in service.
func CompareTables(ctx context.Context, inService Member, next *job.Job) (dataset.TableFaults, error) {
	was, now := inService.Job.Spec.Data, next.Spec.Data
	check := dataset.Replacement{Gate: next.Spec.Gate, Readers: []job.Data{now}}
	if was.Events != nil && now.Events != nil && len(was.Catalog) > 0 && len(now.Catalog) > 0 {
		before, err := dataset.ListCatalog(ctx, was.Records(inService.Manifest.AttachedAt))
		if err != nil {
			return nil, err
		}
		after, err := dataset.ListCatalog(ctx, now.Records(events.Location(next, "")))
		if err != nil {
			return nil, err
		}
		return check.OfCatalog(now.Catalog[0], before, after), nil
	}
	if len(now.TablesOtherThan(was)) == 0 {
		return nil, nil
	}
	return check.OfData(ctx, was, now)
}
