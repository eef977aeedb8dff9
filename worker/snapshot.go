package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// reportSnapshot lists the files of a job for the coordinator, whose next order has the list that counts.
func (a *Agent) reportSnapshot(ctx context.Context, j *job.Job) error {
	snapshot, err := discovery.TakeSnapshot(ctx, a.dataOf(j), a.log)
	if err != nil {
		return err
	}
	a.mu.Lock()
	a.report.Snapshot, a.report.Outage = snapshot, ""
	a.mu.Unlock()
	a.session.Poke()
	return nil
}

// otherData is the error of data that can be read, but are not those that the job began with.
type otherData struct {
	difference string
	// state is discovery.StateOfFiles from before they were read, or empty.
	state string
}

func (o *otherData) Error() string {
	return "they differ from those that the job began with: " + cmp.Or(o.difference, "the files have other records")
}

// openOwn opens the data unless they are open, and makes sure that they are the job's. The digest of the records decides that,
// since a copy of the data may have other names. Files that were refused are read again only after they have changed.
func (s *assignment) openOwn(ctx context.Context, spec *job.Job) error {
	a := s.agent
	want := s.order.GetDataDigest()
	state := ""
	if s.data == nil {
		d := a.dataOf(spec)
		var err error
		if s.refused != nil {
			if state, err = discovery.StateOfFiles(ctx, d); err != nil {
				return err
			}
			if state == s.refused.state {
				return s.refused
			}
		}
		if s.data, err = a.open(ctx, s.order.GetJob(), spec); err != nil {
			return err
		}
		s.data.difference = discovery.Difference(ctx)
		a.folders = slices.DeleteFunc(foldersOf(d.Root, d.Train), vacant)
	}
	if want == "" || want == s.data.Digest() {
		return nil
	}
	s.refused = &otherData{s.data.difference, state}
	return errors.Join(s.refused, s.release().close())
}
