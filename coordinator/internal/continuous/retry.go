package continuous

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
)

// unreachable are the words in which workers report a file that they cannot get at.
var unreachable = []string{"no such file", "no such bucket", "the store refuses", "the store answers", "no file", "does not exist", "not found", "not a directory", "denied", "has no room"}

// faultsContent reports whether a job has failed because of what is in one of its files. Bad input may also be a
// setting, a validation file or the earlier model, and a worker without its volume finds no file at all.
// Only the text of the error is stored.
func faultsContent(e *Job, files []chain.File) bool {
	return e.GetErrorIsInput() && !lostFiles(e) && slices.ContainsFunc(files, func(f chain.File) bool { return e.says(f.Base()) })
}

// lostFiles reports whether a job has failed because it could not get at a file.
func lostFiles(e *Job) bool { return slices.ContainsFunc(unreachable, e.says) }

func (j *Job) says(words string) bool {
	return strings.Contains(strings.ToLower(j.GetError()), strings.ToLower(words))
}

// retries is what paces the further tries of files.
type retries struct {
	// lastFailure is when a job last came to no model, or when this leader took over.
	lastFailure time.Time
}

// retry brings back a file that was set aside through no fault of its own, when that is due.
func (m *Manager) retry(ctx context.Context, f *follower) error {
	return m.commit(ctx, func(Jobs) (*Write, error) {
		if f != m.follower || !f.arrivals.unhandled {
			return nil, nil
		}
		return m.setLinks(f, f.chain.Due(f.arrivals.settled, time.Since(f.retries.lastFailure))), nil
	})
}
