package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
)

// reopenPause is between two attempts to open the data.
const reopenPause = 5 * time.Second

// persist does the task, and begins it again for as long as the data are away. The coordinator ends the wait.
func (s *assignment) persist(ctx context.Context) error {
	if s.order.GetTask() == proto.Task_TASK_IDLE {
		return nil
	}
	spec, err := s.agent.ordered.parse(s.order.GetSpec())
	if err != nil {
		return fmt.Errorf("read the ordered job: %w", err)
	}
	a, begun := s.agent, s.order.GetDataDigest() != ""
	ctx = bucket.Confine(a.snapshot.Pin(ctx), s.order.GetFence())
	ctx = discovery.WithListing(ctx, s.order.GetFiles())
	folders := foldersOf(a.dataOf(spec).Root, spec.Spec.Data.Train)
	for {
		if s.data == nil && s.order.GetTakeSnapshot() {
			if err = a.reportSnapshot(ctx, spec); err == nil {
				return nil
			}
		} else if err = s.openOwn(ctx, spec); err == nil {
			a.reportOutage("", nil)
			err = s.run(ctx, spec)
		}
		// Data that other workers have opened are sound, whatever this one finds in their place.
		unmounted := s.data == nil && (begun || slices.ContainsFunc(folders, a.lost))
		if ctx.Err() != nil || discovery.Expired(err) || !unmounted && !bucket.Passing(err, begun) {
			return err
		}
		if d := s.release(); d != nil { // its files may be of a mount that is gone
			err = errors.Join(err, d.close())
		}
		why := fmt.Sprintf("cannot open the data, which is tried again every %s: %v", reopenPause, err)
		a.log.Warn(why)
		a.reportOutage(why, err)
		if !ctxtime.Sleep(ctx, reopenPause) {
			return ctx.Err()
		}
	}
}

// foldersOf lists the places at which a volume with the files may be mounted.
func foldersOf(root string, files []string) []string {
	folders := []string{root}
	for _, f := range files {
		if !filepath.IsAbs(f) {
			f = filepath.Join(root, f)
		}
		folders = append(folders, filepath.Dir(f))
	}
	return slices.Compact(folders)
}

// lost reports whether a folder had the data of the last job, and now looks like a volume that is not mounted.
func (a *Agent) lost(folder string) bool { return slices.Contains(a.folders, folder) && vacant(folder) }

// vacant reports whether a folder is missing, unreadable or empty.
func vacant(folder string) bool {
	f, err := os.Open(folder)
	if err == nil {
		defer f.Close() // read only
		_, err = f.Readdirnames(1)
	}
	return err != nil
}

func (a *Agent) reportOutage(why string, cause error) {
	var other *otherData
	a.mu.Lock()
	defer a.mu.Unlock()
	a.report.Outage = why
	a.report.OtherData = errors.As(cause, &other)
	a.report.SameFiles = other != nil && other.difference == ""
}

// orderedJob is the job of the last order. Every epoch brings two orders with the same text, and checking it takes longer than the
// steps of a small epoch.
type orderedJob struct {
	text []byte
	job  *job.Job
}

// parse returns the job of an order's text. The caller must not change it.
func (o *orderedJob) parse(text []byte) (*job.Job, error) {
	if o.job != nil && bytes.Equal(text, o.text) {
		return o.job, nil
	}
	parsed, err := job.FromJSON(text)
	if err != nil {
		return nil, err
	}
	o.text, o.job = text, parsed
	return parsed, nil
}
