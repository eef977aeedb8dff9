package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto/job"
)

// A job reads one snapshot of its files. Its first order asks the workers only to list them. The first list that arrives is
// stored, and goes to every worker before that opens the data, and into every checkpoint. The coordinator does not look into it.

// awaitsSnapshot reports whether the workers are to list the job's files. One that an earlier release has begun goes on without.
func (r *run) awaitsSnapshot() bool {
	d := &r.job.Spec.Data
	prepared := d.Events != nil && d.Events.Digest != "" // its records are built, so the log need not be there
	return r.snapshot == nil && r.position.Digest == "" && d.Format != job.FormatSynthetic && !prepared
}

// storeSnapshot is the write that makes a worker's list of files the job's, or nil.
func (l *leader) storeSnapshot(r *run, now time.Time) *write {
	if !r.awaitsSnapshot() {
		return nil
	}
	for _, n := range l.live(roleWorker, now) {
		if snapshot := n.worker(r.id()).GetSnapshot(); len(snapshot) > 0 {
			return &write{of: r.entry, ops: []store.Op{store.Put(l.keys.files(r.number), snapshot)}, apply: func() { r.snapshot = snapshot }}
		}
	}
	return nil
}

// difference is for the end of a sentence. It says how the files of the first of some workers that has others differ from the snapshot.
func (r *run) difference(workers ...*node) string {
	for _, n := range workers {
		if difference := n.worker(r.id()).GetData().GetDifference(); difference != "" {
			return " (on " + n.name + ", " + difference + ")"
		}
	}
	return ""
}

// checkOtherData fails a job whose data have changed for all workers, unless it is to wait for them as in an outage. A follower does
// better to try again with the files as they are now. And no wait helps if another version reads the same files differently.
func (l *leader) checkOtherData(r *run, now time.Time) {
	if !r.starving {
		return
	}
	workers := l.live(roleWorker, now)
	all := func(holds func(n *node) bool) bool {
		return len(workers) > 0 && !slices.ContainsFunc(workers, func(n *node) bool { return !holds(n) })
	}
	readsDifferently := func(n *node) bool {
		return n.worker(r.id()).GetSameFiles() && n.report.GetBuild() != r.position.ReadBy
	}
	switch {
	case r.snapshot != nil && all(readsDifferently):
		r.fail(false, "its files are unchanged, but fathom %s reads other records from them than %s, with which the job began: submit it again to train it with this version",
			workers[0].report.GetBuild(), cmp.Or(r.position.ReadBy, "the earlier version"))
	case r.submitted.Follows && all(func(n *node) bool { return n.worker(r.id()).GetOtherData() }):
		r.fail(false, "%s", r.outage.why)
	}
}
