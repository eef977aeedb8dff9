// Package chaos trains a job while the processes of its cluster are killed and stopped, as a
// seed has it, and finds out whether the model is the same to the last bit.
package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Options say which faults are made.
type Options struct {
	Seed    uint64
	Faults  int
	Leaders bool // no other fault than killing the server that leads shard 0
	// Hang, unless it is zero, is how long that server is stopped instead of being killed.
	Hang time.Duration
	// Slow names a process that runs only for the share Speed of the time; empty: none.
	Slow  string
	Speed float64
	Hash  string // of the model, if known: then the job is not trained undisturbed first
	Dir   string // of the clusters' files
	Log   io.Writer
	// Train trains the job on a cluster of its own, with its files in dir, and returns the
	// last status, nil when it was not trained, and how often which process was started
	// again. An error beside a status is of the cluster's stop. The faults are made
	// meanwhile, unless m is nil.
	Train func(ctx context.Context, dir string, m *Maker) (s *proto.JobStatus, restarts map[string]int, err error)
}

// The directories of the two clusters within Options.Dir.
const (
	Undisturbed = "undisturbed"
	Disturbed   = "disturbed"
)

// Run trains the job twice and compares. An error beside a report is of a cluster that
// did not stop in order when all was done.
func Run(ctx context.Context, j *job.Job, o Options) (*Report, error) {
	r := &Report{Job: j.Metadata.Name, Seed: o.Seed, Expected: o.Hash}
	var stopErr error
	if o.Hash == "" {
		fmt.Fprintf(o.Log, "%s: trains undisturbed, in %s\n", r.Job, o.Dir)
		s, _, err := o.Train(ctx, filepath.Join(o.Dir, Undisturbed), nil)
		if s == nil {
			return nil, err
		}
		stopErr = err
		r.Expected, r.UndisturbedSeconds = s.GetModelHash(), wallSeconds(s)
	}
	fmt.Fprintf(o.Log, "%s: trains with %d faults of seed %d\n", r.Job, o.Faults, o.Seed)
	m := &Maker{plan: draw(o.Seed, o.Faults, o.Leaders || o.Hang > 0, j.Spec.Cluster), told: func(f Outcome) { fmt.Fprintf(o.Log, "  %s\n", f) }}
	m.dir = filepath.Join(o.Dir, Disturbed)
	if o.Slow != "" {
		m.slow = &Slowed{Process: o.Slow, Speed: o.Speed}
		r.Slowed = m.slow
	}
	for i := 0; i < len(m.plan) && o.Hang > 0; i++ {
		m.plan[i].hangs, m.plan[i].lasts = true, o.Hang
	}
	s, restarts, err := o.Train(ctx, filepath.Join(o.Dir, Disturbed), m)
	if s == nil {
		return nil, err
	}
	r.Faults, r.Restarts, r.Got, r.DisturbedSeconds = m.outcomes(), restarts, s.GetModelHash(), wallSeconds(s)
	r.finish()
	return r, errors.Join(stopErr, err)
}

func wallSeconds(s *proto.JobStatus) float64 {
	return time.Duration(s.GetEndedUnixNano() - s.GetCreatedUnixNano()).Seconds()
}
