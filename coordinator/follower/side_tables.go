package follower

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
)

// tableFiles is what a look has found of the side tables and the catalog. A day that has given no model is tried again when they change.
type tableFiles struct {
	settling chain.Settling
	// digest stands for the files' names and versions, and is empty if the job has no such tables.
	digest string
	// growing says that somebody may still write to a file.
	growing bool
}

// settledDigest is empty while a file grows, because most of a table could pass for all of it.
func (t tableFiles) settledDigest() string {
	if t.growing {
		return ""
	}
	return t.digest
}

func (m *Manager) lookAtTables(ctx context.Context, f *follower) (tableFiles, error) {
	d := f.job.Spec.Data
	if len(d.SideTables)+len(d.Catalog) == 0 {
		return tableFiles{}, nil
	}
	found, err := m.Storage.TableFiles(ctx, d)
	if err != nil {
		return tableFiles{}, err
	}
	sum := sha256.New()
	for _, file := range found {
		fmt.Fprintln(sum, file.Name, file.Size, file.Version)
	}
	t := tableFiles{settling: f.arrivals.tables.settling, digest: fmt.Sprintf("%.8x", sum.Sum(nil))}
	t.settling.Time = settlingTime
	t.growing = len(t.settling.Still(found, time.Now())) < len(found)
	return t, nil
}
