package dataset

import (
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// IDs gives all spellings of a user's or an item's id one key. It is safe for concurrent use.
type IDs = source.IDs

// IDsOf returns those of a job.
func IDsOf(d job.Data) IDs { return IDs{Normal: normal.New(d.Missing, d.Rules)} }
