package gate

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/report"
)

// Findings is Stored, and also returns the statistics of the recent records whose labels have matured, oldest first.
func Findings(ctx context.Context, model string) (_ *report.Verdict, matured []report.FileStats, _ error) {
	r, err := load(ctx, model)
	if r == nil {
		return nil, nil, err
	}
	return r.Verdict, r.Matured, nil
}
